//! Panel of a node in a browser on the same machine.

use std::{
    collections::BTreeMap,
    io::{BufRead as _, BufReader, Write as _},
    path::Path,
    process::{Child, ChildStdin, ChildStdout, Command, Stdio},
};

use serde::Deserialize;

use crate::Node;

/// Browser with the first page of a node's panel; closed on drop.
#[derive(Debug)]
pub struct Panel {
    browser: Child,
    requests: Option<ChildStdin>,
    responses: BufReader<ChildStdout>,
}

/// Texts on the first page of a panel.
#[derive(Debug, Deserialize)]
pub struct PanelPage {
    /// State of the connection to the node.
    pub link: String,
    /// Number of problems in the navigation.
    pub badge: String,
    pub headline: String,
    pub problems: Vec<String>,
    /// State of each node, by name.
    pub nodes: BTreeMap<String, String>,
}

impl Panel {
    /// Opens the panel of a running node.
    ///
    /// # Panics
    ///
    /// If Node.js, which drives the browser, is missing.
    #[must_use]
    pub fn open(node: &Node) -> Self {
        let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("../panel/support/reading.mjs");
        let mut command = Command::new("node");
        command
            .arg(script)
            .arg(node.panel())
            .stdin(Stdio::piped())
            .stdout(Stdio::piped());
        let browser = node.lan().inside(node.host(), || command.spawn());
        let mut browser = browser.unwrap_or_else(|error| panic!("cannot run Node.js: {error}"));
        let requests = browser.stdin.take();
        let responses = browser.stdout.take();
        let responses = responses.unwrap_or_else(|| panic!("the browser has no output"));
        Self { browser, requests, responses: BufReader::new(responses) }
    }

    /// Returns the content of the page.
    ///
    /// # Panics
    ///
    /// If the browser has ended; the reason is on standard error.
    pub fn read(&mut self) -> PanelPage {
        let mut line = String::new();
        let write_result = self.requests.as_mut().map(|requests| requests.write_all(b"\n"));
        let read_result = self.responses.read_line(&mut line);
        let page = serde_json::from_str(&line);
        page.unwrap_or_else(|error| {
            panic!("no panel is read: {write_result:?}, {read_result:?}, {error}")
        })
    }
}

impl Drop for Panel {
    fn drop(&mut self) {
        // The browser ends at the end of its input.
        self.requests = None;
        let _ended = self.browser.wait();
    }
}
