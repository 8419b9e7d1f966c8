//! Connection of a client that runs jobs.

use covey_host::JobStream;
use covey_node::control::{JobReply, JobRequest, RunJobs, from_message, to_json};
use covey_state::balancer::JobView;
use futures::{SinkExt as _, StreamExt as _};
use tokio::net::TcpStream;
use tokio_tungstenite::{WebSocketStream, tungstenite::Message};

use crate::{CliError, CliResult, client::Client, out::Out};

/// Connection that runs jobs. The node cancels them when the connection closes.
#[derive(Debug)]
pub(super) struct JobSocket(WebSocketStream<TcpStream>);

/// Message of the node.
#[derive(Debug)]
pub(super) enum JobMessage {
    /// Numbers of the jobs of a submission, in order.
    Accepted(Vec<u64>),
    /// Jobs that have ended.
    Ended(Vec<JobView>),
    /// Cancellation of the whole map.
    Cancelled,
    /// Piece of the requested output.
    Output(JobStream, Vec<u8>),
    /// End of the requested output.
    OutputEnd,
}

impl JobSocket {
    pub(super) async fn open(client: &Client) -> CliResult<Self> {
        Ok(Self(client.socket("jobs").await?))
    }

    /// Submits jobs; the node answers with [`JobMessage::Accepted`].
    pub(super) async fn run(&mut self, jobs: RunJobs) -> CliResult<()> {
        self.send(&JobRequest::Run(jobs)).await
    }

    /// Requests the output of a job. With `follows`, the output continues until the job has ended.
    pub(super) async fn read(&mut self, job: u64, follows: bool) -> CliResult<()> {
        self.send(&JobRequest::Read { job, follows }).await
    }

    async fn send(&mut self, request: &JobRequest) -> CliResult<()> {
        let result = self.0.send(Message::text(to_json(request).to_string())).await;
        result.map_err(|_lost| CliError::Lost)
    }

    /// Returns the next message.
    pub(super) async fn next(&mut self) -> CliResult<JobMessage> {
        loop {
            match self.0.next().await {
                Some(Ok(Message::Text(text))) => {
                    let reply = serde_json::from_str::<JobReply>(text.as_str());
                    return match reply.map_err(CliError::malformed)? {
                        JobReply::Accepted(jobs) => Ok(JobMessage::Accepted(jobs)),
                        JobReply::Ended(jobs) => Ok(JobMessage::Ended(jobs)),
                        JobReply::Cancelled => Ok(JobMessage::Cancelled),
                        JobReply::Error(error) => Err(error.into()),
                    };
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

    /// Prints the output of a job. Returns the other messages that have arrived meanwhile.
    pub(super) async fn print(
        &mut self,
        out: &Out,
        job: u64,
        follows: bool,
    ) -> CliResult<Vec<JobMessage>> {
        self.read(job, follows).await?;
        let mut other_messages = Vec::new();
        while !out.closed() {
            match self.next().await? {
                JobMessage::Output(stream, bytes) => out.job_output(stream, &bytes),
                JobMessage::OutputEnd => break,
                message @ (JobMessage::Accepted(_)
                | JobMessage::Ended(_)
                | JobMessage::Cancelled) => {
                    other_messages.push(message);
                }
            }
        }
        Ok(other_messages)
    }
}
