//! Reading the output of a job, from any node.
//!
//! While a job runs, its output goes to a *spool*, a file on the job's node, which that node
//! streams to readers through tunnels. Once the job has ended, the output is part of its result,
//! either inline or as stored files. A reader switches from the spool to the result automatically.
//! Secrets in the output are encrypted (see `sealed`), and are masked or decrypted just before they
//! reach the reader.

use std::{collections::BTreeMap, mem, path::PathBuf, sync::Arc, time::Duration};

use covey_blobs::{ContentError, ContentStore, FileChunk, ObjectId};
use covey_cluster_logic::{
    cluster_state::StatePart,
    tasks::{Task, TaskPhase},
};
use covey_net::{Net, Tunnel};
use covey_node_logic::secrets::Envelope;
use covey_os::task::TaskSet;
use covey_raft::{ConsensusHandle, ProposeError};
use covey_runner::{JobSpool, JobStream, OutputFrame};
use covey_types::{ContentId, NodeId, certificate::Role, job::JobResult};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _, duplex, split},
    sync::mpsc,
    time::timeout,
};

use super::sealed::{self, OutputSegment, SegmentParser};
use crate::{
    base::{
        Base,
        requests::RequestQueue,
        tunnel::{self, TunnelRequest},
    },
    blob_transfer::{Content, ContentFetchError},
};

/// Output of the jobs of all nodes; cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct Jobs {
    net: Net,
    pub(super) consensus: ConsensusHandle,
    content: Content,
    requests: RequestQueue,
    /// Spools with the output of the jobs that run on this node.
    spools: Arc<Mutex<BTreeMap<u64, JobSpool>>>,
    /// Owner of the tasks that serve readers on this node.
    tasks: TaskSet,
}

/// Request for the output of a job at the node that runs the job.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub(crate) struct JobOutputRequest {
    job: u64,
    /// Position to start from.
    offset: u64,
    part: OutputPart,
}

impl TunnelRequest for JobOutputRequest {
    const NAME: &'static str = "job_output";
    const ROLE: Role = Role::Worker;
}

/// Part of the output of a job.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum OutputPart {
    /// All output so far.
    Written,
    /// All output until the end of the job.
    Whole,
    /// The tail of the output so far: at least its last [`JobSpool::END_LEN`] bytes.
    End,
}

/// Form in which a reader gets the secrets in the standard output of a job.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum OutputForm {
    /// As `***`, for a display.
    Masked,
    /// As the program wrote them, which works only on the node that submitted the job.
    Exact,
}

/// Reason why the output of a job was not read.
#[derive(Debug, thiserror::Error)]
pub(crate) enum JobOutputError {
    /// The cluster state cannot be read, or has no such job.
    #[error(transparent)]
    State(#[from] ProposeError),
    /// The stored output cannot be fetched.
    #[error(transparent)]
    Content(#[from] ContentFetchError),
    /// The output was sent with `***` in place of a secret that this node cannot decrypt.
    #[error("a secret in the output was masked")]
    Masked,
    /// No member sends the output of a job to an observer.
    #[error("an observer cannot read the output of a job")]
    Observer,
}

/// Position of a reader in the output of one node.
#[derive(Debug, Default)]
struct OutputPosition {
    /// Node whose spool was read; `None` before the first read.
    node: Option<NodeId>,
    /// Offset in the spool in bytes, including the headers of the frames.
    offset: u64,
    /// Bytes of standard output that were read so far.
    stdout_read: usize,
    /// Bytes of standard error that were read so far.
    stderr_read: usize,
}

/// Secret that a reader has tried to decrypt.
struct OpenedSecret {
    envelope: Envelope,
    /// `None` if this node cannot decrypt the envelope.
    value: Option<Vec<u8>>,
}

/// Pause before the next request to a node that has not begun the job yet.
const RETRY_INTERVAL: Duration = Duration::from_millis(50);
/// Number of chunks to read from the end of stored output, so as to get [`JobSpool::END_LEN`]
/// bytes. Every chunk except the last has at least 16 KiB.
const END_CHUNKS: usize = 5;
/// Buffer of a reader on the same node, in bytes.
const BUFFER_SIZE: usize = 64 << 10;
/// Number of decrypted secrets that a reader remembers, since a dump may have one on each line.
const MAX_OPENED_SECRETS: usize = 256;

impl Jobs {
    pub(super) fn new(base: &Base, content: Content) -> Self {
        let Base { net, consensus, requests, tasks, .. } = base.clone();
        Self { net, consensus, content, requests, spools: Arc::default(), tasks }
    }

    /// Returns the id of this node.
    pub(super) fn node(&self) -> NodeId {
        self.net.node()
    }

    pub(crate) fn content(&self) -> &Content {
        &self.content
    }

    /// Returns `true` while a job runs on this node.
    pub(crate) fn is_any_running(&self) -> bool {
        !self.spools.lock().is_empty()
    }

    /// Creates the output of a job that begins here.
    pub(super) fn open_spool(&self, job: u64, path: PathBuf) -> JobSpool {
        let spool = JobSpool::new(path);
        self.spools.lock().insert(job, spool.clone());
        spool
    }

    /// Removes the spool of a job that has ended on this node. If the attempt has no result, its
    /// readers continue with the next attempt.
    pub(super) fn close_spool(&self, job: u64) {
        let spool = self.spools.lock().remove(&job);
        if let Some(spool) = spool {
            spool.close();
        }
    }

    /// Sends the output of a job that runs here, until the reader closes the tunnel. Closes the
    /// tunnel at once if the job does not run here.
    pub(super) async fn serve(self, request: JobOutputRequest, tunnel: Tunnel) {
        let JobOutputRequest { job, offset, part } = request;
        let Some(spool) = self.spools.lock().get(&job).cloned() else {
            return;
        };
        let offset = if part == OutputPart::End {
            spool.end().await
        } else {
            offset
        };

        let (mut reader, mut writer) = split(tunnel);
        let copy = async {
            spool.copy(offset, part == OutputPart::Whole, &mut writer).await?;
            writer.shutdown().await
        };

        tokio::select! {
            result = copy => if let Err(error) = result {
                tracing::debug!(job, %error, "output of a job was not sent");
            },
            // The reader sends nothing, so this read ends only when it closes the tunnel.
            _ = reader.read_u8() => {}
        }
    }

    /// Sends a part of the output of a job to `sink`.
    pub(crate) async fn read(
        &self,
        job: u64,
        part: OutputPart,
        form: OutputForm,
        sink: &mpsc::Sender<OutputFrame>,
    ) -> Result<(), JobOutputError> {
        let role = self.requests.read(|node| node.role_of(node.id())).await;
        if matches!(role, Ok(Some(Role::Observer))) {
            return Err(JobOutputError::Observer);
        }

        // The sender moves into the future, so that `unseal` sees the end of the frames.
        let (sender, frames) = mpsc::channel(1);
        let read = Box::pin(async move { self.read_sealed(job, part, &sender).await });
        let (read_result, unseal_result) = tokio::join!(read, self.unseal(job, form, frames, sink));
        read_result.and(unseal_result)
    }

    /// Forwards `frames` to `sink`, with their secrets in the given `form`.
    async fn unseal(
        &self,
        job: u64,
        form: OutputForm,
        mut frames: mpsc::Receiver<OutputFrame>,
        sink: &mpsc::Sender<OutputFrame>,
    ) -> Result<(), JobOutputError> {
        let mut parser = SegmentParser::new(job);
        let mut opened = Vec::new();
        let mut is_masked = false;

        while let Some(mut frame) = frames.recv().await {
            if frame.stream == JobStream::Stdout {
                for segment in parser.push(&mem::take(&mut frame.bytes)) {
                    let bytes = match (segment, form) {
                        (OutputSegment::Plain(bytes), _) => Some(bytes),
                        (OutputSegment::Secret(_), OutputForm::Masked) => None,
                        (OutputSegment::Secret(envelope), OutputForm::Exact) => {
                            self.open_secret(job, envelope, &mut opened).await
                        }
                    };

                    if let Some(bytes) = bytes {
                        frame.bytes.extend_from_slice(&bytes);
                    } else {
                        is_masked = true;
                        frame.bytes.extend_from_slice(b"***");
                    }
                }
            }

            if !frame.bytes.is_empty() && sink.send(frame).await.is_err() {
                return Ok(());
            }
        }

        let bytes = parser.finish();
        if !bytes.is_empty() {
            // Fails only if the reader has gone.
            let _ = sink.send(OutputFrame { stream: JobStream::Stdout, bytes }).await;
        }

        if is_masked && form == OutputForm::Exact {
            Err(JobOutputError::Masked)
        } else {
            Ok(())
        }
    }

    /// Decrypts a secret in the output of `job`, unless the cache `opened` has the result.
    async fn open_secret(
        &self,
        job: u64,
        envelope: Envelope,
        opened: &mut Vec<OpenedSecret>,
    ) -> Option<Vec<u8>> {
        if let Some(known) = opened.iter().find(|known| known.envelope == envelope) {
            return known.value.clone();
        }

        let request = self.requests.read(move |node| {
            let value = node.open_envelope(&envelope, &sealed::marker(job));
            OpenedSecret { envelope, value }
        });
        let secret = request.await.ok()?;

        let value = secret.value.clone();
        if opened.len() < MAX_OPENED_SECRETS {
            opened.push(secret);
        }
        value
    }

    /// Sends a part of a job's output to `sink`, with its secrets still encrypted.
    async fn read_sealed(
        &self,
        job: u64,
        part: OutputPart,
        sink: &mpsc::Sender<OutputFrame>,
    ) -> Result<(), JobOutputError> {
        let should_follow = part == OutputPart::Whole;
        let group = self.consensus.wait_for_group().await?;
        group.follow_tasks(&[job]).await?;

        let mut changes = group.follow(StatePart::Tasks);
        let mut position = OutputPosition::default();

        loop {
            // Marked before the read, so that the wait below misses no change.
            changes.mark_unchanged();
            let (view, result) = group.read_tasks(|state| {
                let result = state.tasks().get(job).and_then(Task::job_result).cloned();
                (state.tasks().view(job, state.clock()), result)
            });
            let view = view.map_err(|error| ProposeError::Refused(error.into()))?;
            // For a job, the field `agent` holds the id of the assigned node.
            let node = view.agent.and_then(|agent| agent.as_str().parse::<NodeId>().ok());

            let wait_result = match (view.state, node) {
                (TaskPhase::Running, Some(node)) => {
                    let is_complete = self.read_spool(node, job, part, &mut position, sink).await;
                    if is_complete || !should_follow {
                        return Ok(());
                    }

                    // The job is assigned, but its program may not have started yet. The cluster
                    // state does not change when it starts, so we have to poll the node.
                    timeout(RETRY_INTERVAL, changes.changed()).await.unwrap_or(Ok(()))
                }
                (TaskPhase::Queued, _) if should_follow => changes.changed().await,
                (TaskPhase::Queued | TaskPhase::Running, _) => return Ok(()),
                (
                    TaskPhase::Done | TaskPhase::Failed | TaskPhase::Expired | TaskPhase::Cancelled,
                    _,
                ) => {
                    let Some(result) = result else { return Ok(()) };
                    return self.read_result(&result, part, &position, sink).await;
                }
            };

            if wait_result.is_err() {
                return Err(ProposeError::NoLeader.into());
            }
        }
    }

    /// Sends the output of a job that runs on `node` to `sink`. Returns `false` if the job has not
    /// begun there, or if the connection was lost.
    async fn read_spool(
        &self,
        node: NodeId,
        job: u64,
        part: OutputPart,
        position: &mut OutputPosition,
        sink: &mpsc::Sender<OutputFrame>,
    ) -> bool {
        // An attempt on another node has output of its own, which is read from the start.
        if position.node != Some(node) {
            *position = OutputPosition { node: Some(node), ..OutputPosition::default() };
        }

        let request = JobOutputRequest { job, offset: position.offset, part };
        let Some(mut tunnel) = self.open(node, request).await else {
            return false;
        };

        loop {
            match OutputFrame::read(&mut tunnel).await {
                Ok(Some(frame)) => {
                    position.add(&frame);
                    if sink.send(frame).await.is_err() {
                        // The reader has gone, so there is nothing left to do.
                        return true;
                    }
                }
                Ok(None) => return true,
                Err(_) => return false,
            }
        }
    }

    /// Opens a tunnel to the spool of a job on `node`, which may be this node.
    async fn open(&self, node: NodeId, request: JobOutputRequest) -> Option<Tunnel> {
        if node == self.node() {
            let (client, server) = duplex(BUFFER_SIZE);
            self.tasks.spawn(self.clone().serve(request, Box::new(server)));
            return Some(Box::new(client));
        }

        tunnel::open(&self.net, node, &request).await.ok()
    }

    /// Sends the output of a finished job from its result, and skips the bytes before `position`.
    async fn read_result(
        &self,
        result: &JobResult,
        part: OutputPart,
        position: &OutputPosition,
        sink: &mpsc::Sender<OutputFrame>,
    ) -> Result<(), JobOutputError> {
        // What the reader has seen of an attempt on another node is not part of this result.
        let is_same_node = position.node == Some(result.node);
        let (stdout_skip, stderr_skip) = if is_same_node {
            (position.stdout_read, position.stderr_read)
        } else {
            (0, 0)
        };

        if let Some(out) = result.out {
            if part == OutputPart::End {
                let missing = move |store: &ContentStore| missing_end_objects(store, out);
                self.content.fetch_objects(out, &[result.node], missing).await?;
            } else {
                self.content.fetch(out, &[result.node]).await?;
            }

            self.read_stored(out, part, JobStream::Stdout, stdout_skip, sink)
                .await?;
            return self
                .read_stored(out, part, JobStream::Stderr, stderr_skip, sink)
                .await;
        }

        for (stream, output, skip) in [
            (JobStream::Stdout, &result.stdout, stdout_skip),
            (JobStream::Stderr, &result.stderr, stderr_skip),
        ] {
            let bytes = output.as_bytes().get(skip..).unwrap_or_default().to_vec();
            if !bytes.is_empty() {
                // Fails only if the reader has gone.
                let _ = sink.send(OutputFrame { stream, bytes }).await;
            }
        }

        Ok(())
    }

    /// Sends one stream of stored output, without its first `skip` bytes.
    async fn read_stored(
        &self,
        out: ContentId,
        part: OutputPart,
        stream: JobStream,
        mut skip: usize,
        sink: &mpsc::Sender<OutputFrame>,
    ) -> Result<(), JobOutputError> {
        let all_chunks = self
            .content
            .run(move |store| store.file_chunks(out, stream.name().as_ref()))
            .await
            .map_err(ContentFetchError::from)?;
        let chunks = if part == OutputPart::End {
            last_chunks(&all_chunks)
        } else {
            &all_chunks
        };

        for chunk in chunks.iter().cloned() {
            let bytes = match chunk {
                FileChunk::Inline(bytes) => bytes,
                FileChunk::Object(id) => self
                    .content
                    .run(move |store| store.object(&id))
                    .await
                    .map_err(ContentFetchError::from)?
                    .ok_or(ContentFetchError::NoProvider(out))?,
            };

            let rest = bytes.get(skip..).unwrap_or_default().to_vec();
            skip = skip.saturating_sub(bytes.len());
            if !rest.is_empty() && sink.send(OutputFrame { stream, bytes: rest }).await.is_err() {
                break;
            }
        }

        Ok(())
    }
}

/// Returns the objects that `store` lacks for reading the last chunks of both output streams.
fn missing_end_objects(
    store: &ContentStore,
    files: ContentId,
) -> Result<Vec<ObjectId>, ContentError> {
    // The tree's pages are the index that lists its chunks, so they have to be fetched first.
    let mut missing = store.missing_pages(files)?;
    if !missing.is_empty() {
        return Ok(missing);
    }

    for stream in [JobStream::Stdout, JobStream::Stderr] {
        for chunk in last_chunks(&store.file_chunks(files, stream.name().as_ref())?) {
            if let FileChunk::Object(id) = chunk
                && store.object(id)?.is_none()
            {
                missing.push(*id);
            }
        }
    }

    Ok(missing)
}

fn last_chunks(chunks: &[FileChunk]) -> &[FileChunk] {
    chunks
        .get(chunks.len().saturating_sub(END_CHUNKS)..)
        .unwrap_or_default()
}

impl OutputPosition {
    fn add(&mut self, frame: &OutputFrame) {
        let length = frame.bytes.len();
        self.offset += OutputFrame::HEAD_LEN + length as u64;

        match frame.stream {
            JobStream::Stdout => self.stdout_read += length,
            JobStream::Stderr => self.stderr_read += length,
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::base::tunnel::check_corpus;

    #[test]
    fn requests_keep_their_encoding() {
        check_corpus::<super::JobOutputRequest>();
    }
}
