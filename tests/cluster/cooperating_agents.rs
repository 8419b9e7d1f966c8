//! The tutorial for programmers, followed by the letter on the three nodes of the demo.
//!
//! Files, commands and expected output all come from the page. Its `covey demo off attic` kills a
//! node while an agent of that node holds a lock.

use std::{
    env, fs,
    io::{BufRead, BufReader},
    path::Path,
    process::{Child, Command, Stdio},
    sync::Arc,
};

use covey_cluster::{Lan, TIMEOUT, eventually, executable};
use tempfile::TempDir;

use crate::documents::markdown::{self, Exchange};

const PAGE: &str = "../../docs/tutorials/cooperating-agents.md";
/// Comment on a command that the reader may repeat. All others must succeed at the first attempt.
const REPEAT_MARK: &str = "# repeat until";
/// Stands for any one word in the output that the page shows.
const WILDCARD: &str = "…";

#[test]
fn agents_of_the_tutorial_cooperate_and_survive_a_lost_node() {
    let Some(lan) = Lan::new(1) else { return };
    let page = fs::read_to_string(PAGE).unwrap();
    let demo = Demo::start(lan);

    let mut has_lost_node = false;
    for block in markdown::blocks(&page) {
        if let Some(name) = &block.file_name {
            fs::write(demo.folder.path().join(name), block.text()).unwrap();
        }

        for exchange in block.exchanges() {
            if exchange.command.contains(REPEAT_MARK) {
                eventually(exchange.command, TIMEOUT, || demo.check(&exchange));
            } else if let Err(failure) = demo.check(&exchange) {
                panic!("{PAGE}:{}: {failure}", block.line);
            }
            has_lost_node |= exchange.command.starts_with("covey demo off ");
        }
    }

    assert!(has_lost_node, "the tutorial switches no computer off");
}

/// A running `covey demo`, with the working folder of the reader.
struct Demo {
    process: Child,
    lan: Arc<Lan>,
    folder: TempDir,
}

impl Demo {
    /// Starts the demo, and waits until it is ready.
    fn start(lan: Arc<Lan>) -> Self {
        let folder = tempfile::tempdir().unwrap();
        let mut command = shell(folder.path(), "exec covey demo --json");
        let process = lan.inside(1, || command.stdout(Stdio::piped()).spawn()).unwrap();
        let mut demo = Self { process, lan, folder };

        let mut greeting = String::new();
        BufReader::new(demo.process.stdout.as_mut().unwrap())
            .read_line(&mut greeting)
            .unwrap();
        assert!(greeting.contains("\"url\""), "the demo did not start: {greeting}");
        demo
    }

    /// Runs a command, and compares its standard output with the page, word by word.
    fn check(&self, exchange: &Exchange<'_>) -> Result<(), String> {
        let mut command = shell(self.folder.path(), exchange.command);
        let output = self.lan.inside(1, || command.output()).unwrap();

        let stdout = String::from_utf8_lossy(&output.stdout);
        let printed: Vec<_> = stdout.split_whitespace().collect();
        let shown: Vec<_> = exchange.output.split_whitespace().collect();
        let is_as_shown = shown.len() == printed.len()
            && shown.iter().zip(&printed).all(|(a, b)| a == b || *a == WILDCARD);

        if output.status.success() && is_as_shown {
            return Ok(());
        }
        Err(format!("the page has {exchange:#?}, but the result is {output:#?}"))
    }
}

impl Drop for Demo {
    fn drop(&mut self) {
        // The nodes exit with the demo. After the last command of the page, it has ended already.
        drop(self.process.kill());
        drop(self.process.wait());
    }
}

/// Returns a shell that runs `script` in `folder`, with `covey` on its path.
fn shell(folder: &Path, script: &str) -> Command {
    let covey = executable();
    let path = format!("{}:{}", covey.parent().unwrap().display(), env::var("PATH").unwrap());

    let mut command = Command::new("bash");
    command
        .args(["-c", script])
        .current_dir(folder)
        .stdin(Stdio::null())
        .env("PATH", path);
    // Commands find the demo in the temporary folder, so this keeps it apart from other demos.
    command.env("TMPDIR", folder);
    command
}
