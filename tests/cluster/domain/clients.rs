//! Clients that look names up at the DNS provider, and trust the root of the test's authority.

use std::{
    io::{self, BufRead as _, BufReader, Write as _},
    process::{Child, ChildStdout},
};

use covey_cluster::{DomainServers, await_ok, await_state};
use serde::Deserialize;

/// Start of a command that connects to the service `photos`, and fails on a bad certificate.
const TLS_CLIENT: &str = "openssl s_client -connect photos.home.example.org:443 -CAfile root.pem \
    -verify_hostname photos.home.example.org -verify_return_error -verify_quiet";

/// Returns the serial number of the certificate that a new connection gets.
pub(super) fn served_serial(servers: &DomainServers) -> String {
    let script =
        format!("timeout 30 {TLS_CLIENT} > served.pem; openssl x509 -in served.pem -noout -serial");
    await_ok("a valid certificate is served", || servers.try_run(&script))
}

/// Chromium with a new profile. The authority's root is in its NSS database.
pub(super) struct Browser(Dialogue);

#[derive(Debug, Deserialize)]
struct Page {
    url: String,
    /// Text of the page, or the browser's error.
    text: String,
    is_loaded: bool,
}

impl Browser {
    pub(super) fn start(servers: &DomainServers) -> Self {
        servers.run(
            "mkdir -p .pki/nssdb
             certutil -d sql:.pki/nssdb -N --empty-password
             certutil -d sql:.pki/nssdb -A -n pebble -t C,, -i root.pem",
        );

        let script = concat!(env!("CARGO_MANIFEST_DIR"), "/../panel/support/browsing.mjs");
        Self(Dialogue::start(servers, &format!("exec node '{script}'")))
    }

    /// Opens `url` as soon as it loads, and waits for `text`. Returns the URL in the address bar.
    pub(super) fn open(&mut self, url: &str, text: &str) -> String {
        await_state(&format!("{url} loads"), || self.read(url), |page| page.is_loaded);
        self.await_text(text)
    }

    /// Waits until the current page shows `text`. Returns the URL in the address bar.
    pub(super) fn await_text(&mut self, text: &str) -> String {
        let shows_text = |page: &Page| page.is_loaded && page.text.contains(text);
        await_state(&format!("the page shows {text}"), || self.read(""), shows_text).url
    }

    fn read(&mut self, url: &str) -> Page {
        serde_json::from_str(&self.0.exchange(url).unwrap()).unwrap()
    }
}

/// One TLS connection to the service `photos`, upgraded as for a WebSocket.
pub(super) struct EchoConnection(Dialogue);

impl EchoConnection {
    pub(super) fn open(servers: &DomainServers) -> io::Result<Self> {
        // The timeout ends a test whose connection hangs.
        let script = format!("exec timeout 600 {TLS_CLIENT} -quiet -no_ign_eof -nocommands");
        let mut dialogue = Dialogue::start(servers, &script);

        let status = dialogue.exchange(
            "GET / HTTP/1.1\r\nHost: photos.home.example.org\r\n\
             Connection: upgrade\r\nUpgrade: echo\r\n\r",
        )?;
        if !status.contains(" 101 ") {
            return Err(io::Error::other(status));
        }

        // The headers end with an empty line.
        while !dialogue.read_line()?.is_empty() {}
        Ok(Self(dialogue))
    }

    pub(super) fn assert_open(&mut self) {
        assert_eq!(self.0.exchange("ping").expect("the connection was dropped"), "ping");
    }
}

/// A program that answers lines of input, and ends with its input.
struct Dialogue {
    process: Child,
    output: BufReader<ChildStdout>,
}

impl Dialogue {
    fn start(servers: &DomainServers, script: &str) -> Self {
        let mut process = servers.spawn(script).unwrap();
        let output = BufReader::new(process.stdout.take().unwrap());
        Self { process, output }
    }

    fn exchange(&mut self, line: &str) -> io::Result<String> {
        writeln!(self.process.stdin.as_mut().unwrap(), "{line}")?;
        self.read_line()
    }

    fn read_line(&mut self) -> io::Result<String> {
        let mut line = String::new();
        if self.output.read_line(&mut line)? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        Ok(line.trim_end().to_owned())
    }
}

impl Drop for Dialogue {
    fn drop(&mut self) {
        // Waiting closes the input first.
        drop(self.process.wait());
    }
}
