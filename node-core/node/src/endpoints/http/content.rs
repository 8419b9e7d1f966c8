//! Upload and download of stored files, as tar archives.
//!
//! Clients use these routes to send the input files of jobs and to get the result files. The blob
//! store reads and writes archives with blocking calls, so each transfer runs on a blocking thread
//! that is bridged to the HTTP body. A guard protects the files from eviction during the transfer.

use std::{
    io::{self, Write},
    time::Duration,
};

use axum::{
    Extension, Json,
    body::{Body, Bytes},
    extract::Path,
    http::{Uri, header},
    response::{IntoResponse as _, Response},
};
use covey_os::task::spawn_blocking;
use covey_types::{ContentId, NodeId, certificate::Role};
use futures::{Stream, StreamExt as _, stream};
use serde::{Deserialize, Serialize};
use tokio::{
    io::{AsyncWriteExt as _, DuplexStream},
    runtime::Handle,
    time::{sleep, timeout},
};
use tokio_util::io::{ReaderStream, StreamReader, SyncIoBridge};

use crate::control::{ApiResult, Control, ErrorCode};

/// Minimum role for exchanging files. The role is high because the content includes the data
/// folders of agents.
const REQUIRED_ROLE: Role = Role::Admin;
/// Size in bytes of the buffer for a slow reader; equals the average size of a chunk.
const PIPE_LEN: usize = 64 << 10;
/// Time for which uploaded files are protected from eviction although no job refers to them yet.
/// Within it, the client submits its jobs, and the node's periodic check for files that open jobs
/// need runs twice.
const UNOWNED_TTL: Duration = Duration::from_secs(10);
/// Timeout of a transfer without progress. An open transfer blocks the eviction of its content, and
/// a person may have suspended the client for hours.
const STALL_TIMEOUT: Duration = Duration::from_secs(30);

/// Files that a client has sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredTree {
    pub id: ContentId,
    /// Size of all files, in bytes.
    pub size: u64,
}

/// Blocking writer to a client, which fails if the client stalls.
struct ClientPipe {
    pipe: DuplexStream,
    runtime: Handle,
}

impl Write for ClientPipe {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        let Self { pipe, runtime } = self;
        let write = async { timeout(STALL_TIMEOUT, pipe.write(bytes)).await };
        runtime.block_on(write).map_err(|_late| stall_error())?
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Stores the files of an archive, and announces them to the members.
pub(super) async fn put(
    Extension(control): Extension<Control>,
    body: Body,
) -> ApiResult<Json<StoredTree>> {
    authorise(&control).await?;

    let content = &control.node.parts.content;
    let archive = StreamReader::new(Box::pin(with_stall_timeout(body.into_data_stream())));
    let mut archive = SyncIoBridge::new(archive);

    let guard = content.store().guard();
    let upload = content.run(move |store| {
        let result = store.put_archive(&mut archive);
        if result.is_err() {
            // Drain the upload, because the client reads the error only after it has sent
            // everything. A failure to drain does not matter then.
            drop(io::copy(&mut archive, &mut io::sink()));
        }

        let id = result?;
        Ok(StoredTree { id, size: store.summary(id)?.size })
    });
    let tree = upload.await?;

    content.provide(tree.id);

    // Nothing refers to the files until the client submits its jobs, so the guard must outlive
    // this request.
    control.node.parts.tasks.spawn(async move {
        sleep(UNOWNED_TTL).await;
        drop(guard);
    });

    Ok(Json(tree))
}

/// Sends stored files as an archive, after fetching missing ones from other members. The query
/// `from=NODE` names a member that has them.
pub(super) async fn get(
    Extension(control): Extension<Control>,
    Path(id): Path<String>,
    uri: Uri,
) -> ApiResult<Response> {
    authorise(&control).await?;

    let id: ContentId = id.parse().map_err(|_| ErrorCode::BadArguments {
        reason: "an id has 64 hexadecimal digits".to_owned(),
    })?;
    let provider: Option<NodeId> = uri
        .query()
        .and_then(|query| query.strip_prefix("from=")?.parse().ok());

    let content = &control.node.parts.content;
    let guard = content.store().guard();
    content.fetch(id, provider.as_slice()).await?;

    let store = content.store().clone();
    let runtime = Handle::current();
    let body = streamed(move |pipe| {
        let pipe = ClientPipe { pipe: pipe.into_inner(), runtime };
        // The guard moves into the writer, because the body is sent after this handler returns.
        let _guard = guard;
        store.write_archive(id, pipe).map_err(io::Error::other)
    });

    Ok(([(header::CONTENT_TYPE, "application/x-tar")], body).into_response())
}

/// Checks that the caller may exchange files. An agent or job needs files only to run jobs of its
/// own, so we require the same permission as for `job.run`.
async fn authorise(control: &Control) -> ApiResult<()> {
    control.check_command("job.run").await?;
    control.authorise(REQUIRED_ROLE).await
}

/// Passes on the parts of an archive, and yields an error if the transfer stalls.
fn with_stall_timeout<E: Into<axum::BoxError>>(
    parts: impl Stream<Item = Result<Bytes, E>> + Unpin,
) -> impl Stream<Item = io::Result<Bytes>> {
    stream::try_unfold(parts, |mut parts| async move {
        let next = timeout(STALL_TIMEOUT, parts.next())
            .await
            .map_err(|_late| stall_error())?;
        let next = next.transpose().map_err(io::Error::other)?;
        Ok::<_, io::Error>(next.map(|part| (part, parts)))
    })
}

fn stall_error() -> io::Error {
    io::Error::new(io::ErrorKind::TimedOut, "the transfer stalled for 30 seconds")
}

/// Returns a response body that `write` produces on a thread that may block. An error breaks the
/// connection, so that the client does not mistake a truncated body for a complete one.
pub fn streamed(
    write: impl FnOnce(SyncIoBridge<DuplexStream>) -> io::Result<()> + Send + 'static,
) -> Body {
    let (write_end, read_end) = tokio::io::duplex(PIPE_LEN);
    let pipe = SyncIoBridge::new(write_end);
    let writer = spawn_blocking(move || write(pipe));

    // The pipe ends in the same way after a success and a failure, so a last item of the stream
    // carries the result of the writer.
    let end = stream::once(async move {
        writer.await.map_err(io::Error::other)??;
        Ok::<_, io::Error>(Bytes::new())
    });

    Body::from_stream(ReaderStream::with_capacity(read_end, PIPE_LEN).chain(end))
}

#[cfg(test)]
mod tests {
    use std::pin::pin;

    use super::*;

    /// The client is suspended after the first part.
    #[tokio::test(start_paused = true)]
    async fn stalled_transfer_times_out() {
        let first = stream::iter([Ok::<_, io::Error>(Bytes::from("first"))]);
        let mut parts = pin!(with_stall_timeout(first.chain(stream::pending())));

        assert_eq!(parts.next().await.unwrap().unwrap(), "first");
        assert_eq!(parts.next().await.unwrap().unwrap_err().kind(), io::ErrorKind::TimedOut);
        assert!(parts.next().await.is_none());
    }
}
