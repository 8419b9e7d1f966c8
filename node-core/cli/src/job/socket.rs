//! WebSocket connection over which `covey run` and `covey map` talk to the node.
//!
//! Requests and replies are JSON in text messages. The output of jobs comes in binary messages.

use std::{
    collections::VecDeque,
    io::{self, IsTerminal as _},
};

use covey_node::control::{JobReply, JobRequest, from_message, to_json};
use covey_runner::JobStream;
use futures::{SinkExt as _, StreamExt as _};
use tokio::net::TcpStream;
use tokio_tungstenite::{WebSocketStream, tungstenite::Message};

use crate::{CliError, CliResult, client::Client, out::Out};

/// Connection that runs jobs. The node cancels them when the connection closes.
#[derive(Debug)]
pub(super) struct JobSocket {
    stream: WebSocketStream<TcpStream>,
    /// Replies that arrived during `print`, kept for `next` to return.
    backlog: VecDeque<JobReply>,
}

/// Message from the node.
#[derive(Debug)]
enum JobMessage {
    Reply(JobReply),
    /// Piece of the requested output.
    Output(JobStream, Vec<u8>),
    /// End of the requested output.
    OutputEnd,
}

impl JobSocket {
    pub(super) async fn open(client: &Client) -> CliResult<Self> {
        Ok(Self { stream: client.socket("jobs").await?, backlog: VecDeque::new() })
    }

    pub(super) async fn send(&mut self, request: &JobRequest) -> CliResult<()> {
        let message = Message::text(to_json(request).to_string());
        self.stream.send(message).await.map_err(|_| CliError::Lost)
    }

    /// Returns the next reply; a [`JobReply::Error`] becomes `Err`. This is cancel safe.
    pub(super) async fn next(&mut self) -> CliResult<JobReply> {
        if let Some(reply) = self.backlog.pop_front() {
            return Ok(reply);
        }

        loop {
            if let JobMessage::Reply(reply) = self.receive().await? {
                return Ok(reply);
            }
        }
    }

    async fn receive(&mut self) -> CliResult<JobMessage> {
        loop {
            match self.stream.next().await {
                Some(Ok(Message::Text(text))) => {
                    let reply = serde_json::from_str(text.as_str()).map_err(CliError::malformed)?;
                    if let JobReply::Error(error) = reply {
                        return Err(error.into());
                    }
                    return Ok(JobMessage::Reply(reply));
                }
                Some(Ok(Message::Binary(message))) => {
                    return Ok(match from_message(&message) {
                        Some((stream, bytes)) => JobMessage::Output(stream, bytes.to_vec()),
                        None => JobMessage::OutputEnd,
                    });
                }
                Some(Ok(Message::Ping(_) | Message::Pong(_))) => {}
                Some(Ok(Message::Close(_) | Message::Frame(_)) | Err(_)) | None => {
                    return Err(CliError::Lost);
                }
            }
        }
    }

    /// Prints the output of a job. With `follows`, the output continues until the job has ended.
    pub(super) async fn print(&mut self, out: &Out, job: u64, follows: bool) -> CliResult<()> {
        // Redirected output may be binary, such as a database dump, so ask for the exact bytes.
        let is_exact = !io::stdout().is_terminal();
        self.send(&JobRequest::Read { job, follows, is_exact }).await?;

        while !out.closed() {
            match self.receive().await? {
                JobMessage::Output(stream, bytes) => out.job_output(stream, &bytes),
                JobMessage::OutputEnd => break,
                JobMessage::Reply(reply) => self.backlog.push_back(reply),
            }
        }

        Ok(())
    }
}
