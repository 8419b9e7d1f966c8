//! Node that runs for the duration of one `covey release`.
//!
//! It is a child process with the rights of the data folder's owner. It stops when its standard
//! input closes, so it does not outlive a command that is killed.

use std::{env, io, process::Stdio, time::Duration};

use serde_json::Value;
use tokio::{
    io::{AsyncBufReadExt as _, BufReader},
    process::Child,
    time::timeout,
};

use super::owner::Owner;
use crate::{client::Client, out::Out};

/// Time for the start or the stop: a check of the database on an SD card, or the move of the stacks
/// that belong to other computers.
const TIMEOUT: Duration = Duration::from_mins(3);

/// Running temporary node.
#[derive(Debug)]
pub(super) struct TemporaryNode {
    pub(super) client: Client,
    process: Child,
}

impl TemporaryNode {
    /// Starts the node, and waits for its control endpoint.
    ///
    /// # Errors
    ///
    /// The reason why it did not start, as a phrase.
    pub(super) async fn start(owner: &Owner) -> Result<Self, String> {
        let mut process = spawn(owner).map_err(|error| format!("Covey did not start: {error}"))?;

        // The node prints one line: its address, or its error.
        let mut line = String::new();
        if let Some(output) = process.stdout.take() {
            let _empty_line = timeout(TIMEOUT, BufReader::new(output).read_line(&mut line)).await;
        }
        let report: Value = serde_json::from_str(&line).unwrap_or_default();
        if report.get("url").is_none() {
            let message = report.pointer("/error/message").and_then(Value::as_str);
            return Err(message.unwrap_or("Covey did not start").to_owned());
        }

        let client = Client::find(&owner.folder).map_err(|error| error.to_string())?;
        Ok(Self { client, process })
    }

    /// Stops the node with a graceful leave, and waits until the data folder is free.
    pub(super) async fn stop(mut self, out: &Out) {
        drop(self.process.stdin.take());
        if timeout(TIMEOUT, self.process.wait()).await.is_err() {
            out.note("Covey is still moving stacks to other computers, and then stops by itself");
        }
    }
}

fn spawn(owner: &Owner) -> io::Result<Child> {
    let mut command = owner.command(&env::current_exe()?);
    command
        .arg("--json")
        .arg("--data")
        .arg(&owner.folder)
        .args(["node", "--temporary"]);

    let log = if env::var_os("COVEY_LOG").is_some() {
        Stdio::inherit()
    } else {
        Stdio::null()
    };
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(log);
    owner.spawn(&mut command)
}
