//! Images that were built or loaded by hand. A new computer cannot pull them, and their sources may
//! be gone, so their archives are part of the backup.

use std::io::{self, Read};

use covey_restic::Content;
use covey_types::{Name, agent::image::PinnedImage};
use futures::{StreamExt as _, stream};
use tokio::{io::AsyncRead, runtime::Handle, task::spawn_blocking};
use tokio_util::io::{ReaderStream, StreamReader, SyncIoBridge};

use crate::{NodeHandle, work::images::open_copy};

/// Bytes of an archive that may wait between the engine and the repository.
const BUFFER_LEN: usize = 1 << 20;

type Archive = Box<dyn AsyncRead + Send + Unpin>;

/// Returns the archive of an image of `agent`, as `docker save` writes it.
pub(super) async fn archive(
    node: &NodeHandle,
    agent: &Name,
    image: &PinnedImage,
) -> io::Result<Content> {
    // The repository needs the size in advance. Reading twice takes no room on this computer.
    let first_pass = SyncIoBridge::new(open(node, agent, image).await?);
    let size = spawn_blocking(move || measure(first_pass)).await??;
    let fingerprint = image.id.clone().unwrap_or_default().into_bytes();

    let runtime = Handle::current();
    let (node, agent, image) = (node.clone(), agent.clone(), image.clone());
    Ok(Content {
        size,
        fingerprint,
        live: false,
        open: Box::new(move || {
            let archive = runtime.block_on(open(&node, &agent, &image))?;
            Ok(Box::new(SyncIoBridge::new_with_handle(archive, runtime)))
        }),
    })
}

/// Returns the size of a tar archive. Fails unless it is complete, because a sender that fails just
/// closes its stream.
fn measure(stream: impl Read) -> io::Result<u64> {
    let mut archive = tar::Archive::new(stream.take(u64::MAX));
    for entry in archive.entries()? {
        entry?;
    }

    // An archive ends with two empty blocks, of which the loop has read the first.
    let mut rest = archive.into_inner();
    if io::copy(&mut rest, &mut io::sink())? < 512 {
        return Err(io::Error::other("Docker did not send the whole image"));
    }
    Ok(u64::MAX - rest.limit())
}

/// Opens an archive in this node's engine, or else on a member that keeps the agent's images.
async fn open(node: &NodeHandle, agent: &Name, image: &PinnedImage) -> io::Result<Archive> {
    if let Ok(store) = node.parts.host.images(None).await
        && store.has(image).await == Ok(true)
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
        if let Ok(tunnel) = open_copy(&node.parts.net, peer, agent, image).await {
            return Ok(Box::new(tunnel));
        }
    }
    Err(io::Error::other("no computer that is switched on has it"))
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
    let store = node.parts.host.images(None).await.map_err(io::Error::other)?;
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

    #[test]
    fn archive_that_breaks_off_is_refused() {
        let mut header = tar::Header::new_gnu();
        header.set_size(600);
        let mut builder = tar::Builder::new(Vec::new());
        builder
            .append_data(&mut header, "layer", [0_u8; 600].as_slice())
            .unwrap();
        let bytes = builder.into_inner().unwrap();

        assert_eq!(measure(bytes.as_slice()).unwrap(), bytes.len() as u64);
        for length in (0..bytes.len()).step_by(256) {
            assert!(measure(&bytes[..length]).is_err(), "{length}");
        }
    }
}
