//! Images that were built or loaded by hand. A new computer cannot pull them, and their sources may
//! be gone, so their archives are part of the backup.

use std::{
    io::{self, Read},
    time::Duration,
};

use covey_node::{NodeHandle, images::open_copy};
use covey_os::task::spawn_blocking;
use covey_restic::Content;
use covey_types::{Name, NodeId, agent::image::PinnedImage};
use futures::{StreamExt as _, stream};
use tokio::{io::AsyncRead, runtime::Handle, time::timeout};
use tokio_util::io::{ReaderStream, StreamReader, SyncIoBridge};

use crate::manifest::SavedAgent;

/// Bytes of an archive that may wait between the engine and the repository.
const BUFFER_LEN: usize = 1 << 20;
/// Longest silence of an export. Docker copies the whole image before it sends the first byte.
const STALL_TIMEOUT: Duration = Duration::from_mins(15);
/// Maximum number of bytes that are read of an archive's manifest.
const MAX_MANIFEST_LEN: u64 = 64 << 10;

type Archive = Box<dyn AsyncRead + Send + Unpin>;

/// Image of an agent, with the place to get it from.
struct ImageExport {
    node: NodeHandle,
    agent: Name,
    image: PinnedImage,
    /// Only other member to ask. An unpinned name may mean a different image on each computer.
    host: Option<NodeId>,
}

/// Returns the archive of an image of `instance`, as `docker save` writes it. Fails with `NotFound`
/// if no engine offers it.
pub(super) async fn archive(
    node: &NodeHandle,
    instance: &Name,
    agent: &SavedAgent,
    image: &PinnedImage,
) -> io::Result<Content> {
    let (name, pin) = (instance.clone(), agent.pin);
    let host = node.read(move |node| {
        let host = node.agent(&name).and_then(|it| it.node).or(pin)?;
        node.nodes()
            .iter()
            .any(|it| it.id == host && !it.this)
            .then_some(host)
    });
    let host = host.await.map_err(io::Error::other)?.filter(|_| image.id.is_none());
    let export = ImageExport {
        node: node.clone(),
        agent: agent.spec.name.clone(),
        image: image.clone(),
        host,
    };

    // The repository needs the size in advance. Reading twice takes no room on this computer.
    let first_pass = SyncIoBridge::new(open(&export).await?);
    let (size, fingerprint) = spawn_blocking(move || measure(first_pass)).await??;

    let runtime = Handle::current();
    Ok(Content {
        size,
        fingerprint,
        link_id: None,
        live: false,
        open: Box::new(move || {
            let archive = runtime.block_on(open(&export))?;
            Ok(Box::new(SyncIoBridge::new_with_handle(archive, runtime)))
        }),
    })
}

/// Returns the size of a tar archive, and its manifest, which has the hash of the image. Fails
/// unless the archive is complete, because a sender that fails just closes its stream.
fn measure(stream: impl Read) -> io::Result<(u64, Vec<u8>)> {
    let mut archive = tar::Archive::new(stream.take(u64::MAX));
    let mut manifest = Vec::new();
    for entry in archive.entries()? {
        let entry = entry?;
        if entry.path()?.ends_with("manifest.json") {
            entry.take(MAX_MANIFEST_LEN).read_to_end(&mut manifest)?;
        }
    }

    // An archive ends with two empty blocks, of which the loop has read the first.
    let mut rest = archive.into_inner();
    if io::copy(&mut rest, &mut io::sink())? < 512 {
        return Err(io::Error::other("Docker did not send the whole image"));
    }
    Ok((u64::MAX - rest.limit(), manifest))
}

async fn open(export: &ImageExport) -> io::Result<Archive> {
    let archive = unless_stalled(Box::pin(find(export))).await??;
    Ok(with_stall_timeout(archive))
}

fn with_stall_timeout(archive: Archive) -> Archive {
    let chunks = ReaderStream::with_capacity(archive, BUFFER_LEN);
    let chunks = stream::try_unfold(chunks, |mut chunks| async move {
        let chunk = unless_stalled(chunks.next()).await?.transpose()?;
        Ok::<_, io::Error>(chunk.map(|chunk| (chunk, chunks)))
    });
    Box::new(StreamReader::new(chunks.boxed()))
}

async fn unless_stalled<F: Future>(step: F) -> io::Result<F::Output> {
    let result = timeout(STALL_TIMEOUT, step).await.ok();
    result.ok_or_else(|| io::Error::other("Docker has stopped sending it; restart Docker"))
}

/// Opens an archive in this node's engine, or else on a member that keeps the agent's images.
async fn find(export: &ImageExport) -> io::Result<Archive> {
    let ImageExport { node, agent, image, host } = export;
    if let Some(host) = host {
        return Ok(Box::new(open_copy(node.net(), *host, agent, image).await?));
    }

    if let Ok(store) = node.host().images(None).await
        && Box::pin(store.offers(image)).await == Ok(true)
    {
        // The export runs as part of the stream, so it ends when the reader is dropped.
        let (sender, receiver) = tokio::io::duplex(BUFFER_LEN);
        let image = image.clone();
        let export = stream::once(async move { store.save(&image, sender).await })
            .filter_map(|result| async { Some(Err(io::Error::other(result.err()?))) });
        let chunks = stream::select(ReaderStream::with_capacity(receiver, BUFFER_LEN), export);
        return Ok(Box::new(StreamReader::new(chunks.boxed())));
    }

    let name = agent.clone();
    let peers = node
        .read(move |node| node.image_keepers(&name))
        .await
        .map_err(io::Error::other)?;
    for peer in peers {
        if let Ok(tunnel) = open_copy(node.net(), peer, agent, image).await {
            return Ok(Box::new(tunnel));
        }
    }
    Err(io::Error::new(io::ErrorKind::NotFound, "no computer that is switched on has it"))
}

/// Loads an archive into this node's engine, unless the engine has the image.
pub(crate) async fn load_image(
    node: &NodeHandle,
    image: &PinnedImage,
    archive: impl Read + Send + 'static,
) -> Result<(), String> {
    let result = Box::pin(load(node, image, archive)).await;
    result.map_err(|error| format!("The image {} was not restored: {error}.", image.name))
}

async fn load(
    node: &NodeHandle,
    image: &PinnedImage,
    mut archive: impl Read + Send + 'static,
) -> io::Result<()> {
    let store = node.host().images(None).await.map_err(io::Error::other)?;
    if store.has(image).await == Ok(true) {
        return Ok(());
    }

    let (sender, receiver) = tokio::io::duplex(BUFFER_LEN);
    let mut sender = SyncIoBridge::new(sender);
    let copy = spawn_blocking(move || io::copy(&mut archive, &mut sender));
    let loaded = store.load(image, receiver).await;

    // A failed read explains why the engine refuses the archive, but a broken pipe does not.
    match copy.await? {
        Err(error) if error.kind() != io::ErrorKind::BrokenPipe => Err(error),
        _ => loaded.map_err(io::Error::other),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn silent_export_fails() {
        let (_sender, receiver) = tokio::io::duplex(1);
        let mut archive = with_stall_timeout(Box::new(receiver));

        let error = tokio::io::copy(&mut archive, &mut tokio::io::sink())
            .await
            .unwrap_err();

        assert!(error.to_string().contains("stopped sending"), "{error}");
    }

    #[test]
    fn archive_that_breaks_off_is_refused() {
        let mut header = tar::Header::new_gnu();
        header.set_size(600);
        let mut builder = tar::Builder::new(Vec::new());
        builder
            .append_data(&mut header, "manifest.json", [0_u8; 600].as_slice())
            .unwrap();
        let bytes = builder.into_inner().unwrap();

        assert_eq!(measure(bytes.as_slice()).unwrap(), (bytes.len() as u64, vec![0; 600]));
        for length in (0..bytes.len()).step_by(256) {
            assert!(measure(&bytes[..length]).is_err(), "{length}");
        }
    }
}
