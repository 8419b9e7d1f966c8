//! Copies of images between the engines of two members, like `docker save` and `docker load`.
//!
//! The archive is streamed out of one engine and into the other, so neither node writes it to a
//! file.

use std::io;

use bytes::Bytes;
use covey_types::agent::image::{PinnedImage, is_digest};
use futures::stream;
use http_body_util::{BodyExt as _, StreamBody};
use hyper::{Method, Request, body::Frame, header::CONTENT_TYPE};
use tokio::{
    io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _},
    time::timeout,
};

use super::{ImageError, ImageStore, local::copy_alias, pull::STALL_TIMEOUT};
use crate::runtime::container::engine::{no_response, read, stream_error};

/// Size of one read from a member, in bytes.
const CHUNK_LEN: usize = 64 << 10;

impl ImageStore {
    /// Writes an image as an archive without tags.
    ///
    /// # Errors
    ///
    /// The engine lacks the image, or either side breaks off.
    pub async fn save(
        &self,
        image: &PinnedImage,
        mut archive: impl AsyncWrite + Unpin + Send,
    ) -> Result<(), ImageError> {
        let Some(local) = self.engine.find_image(image).await? else {
            return Err(ImageError::missing(image));
        };
        let path = format!("/images/{}/get", local.id);

        let mut body = self.engine.request(Method::GET, &path, None).await?.into_body();
        while let Some(frame) = body.frame().await {
            let Ok(bytes) = frame.map_err(no_response)?.into_data() else {
                continue;
            };
            archive.write_all(&bytes).await.map_err(ImageError::new)?;
        }

        archive.shutdown().await.map_err(ImageError::new)
    }

    /// Loads the archive that [`Self::save`] has written for `image`.
    ///
    /// # Errors
    ///
    /// The archive is incomplete, or the engine refuses it.
    pub async fn load(
        &self,
        image: &PinnedImage,
        archive: impl AsyncRead + Unpin + Send + 'static,
    ) -> Result<(), ImageError> {
        let earlier_images = self.engine.all_images().await?;

        let request =
            Request::post("/images/load?quiet=1").header(CONTENT_TYPE, "application/x-tar");
        let body = StreamBody::new(Box::pin(stream::try_unfold(archive, read_frame)));
        let report = read(self.engine.exchange(request, body).await?).await?;

        let report = String::from_utf8_lossy(&report);
        let id = loaded_id(&report).ok_or_else(|| ImageError::new(load_error(&report)))?;

        // The mark allows the node to remove the image later, so only a new image gets it.
        if earlier_images.iter().all(|earlier| earlier.id != id) {
            self.mark(id, &image.name).await;
        }

        // Only its name leads to an unpinned image. A name that is taken may serve other containers.
        if image.hash().is_none() && !self.has(image).await? {
            self.engine.add_tag(id, &image.name).await?;
        }

        // Engines compute ids in different ways. The alias links the pinned id to the local one.
        let has_other_id = image.id.as_deref() != Some(id);
        if has_other_id && let Some(alias) = copy_alias(image) {
            self.engine.add_tag(id, &alias).await?;
        }
        Ok(())
    }
}

/// Reads the next chunk of `archive`, and hands the reader back; `None` at the end of the archive.
async fn read_frame<R: AsyncRead + Unpin>(mut archive: R) -> io::Result<Option<(Frame<Bytes>, R)>> {
    let mut chunk = Vec::with_capacity(CHUNK_LEN);
    let length = timeout(STALL_TIMEOUT, archive.read_buf(&mut chunk)).await??;
    if length == 0 {
        return Ok(None);
    }

    Ok(Some((Frame::data(chunk.into()), archive)))
}

/// Returns the error in the report of a failed load, or else the whole report.
fn load_error(report: &str) -> String {
    report
        .lines()
        .find_map(|line| stream_error(&serde_json::from_str(line).ok()?).map(str::to_owned))
        .unwrap_or_else(|| report.trim().to_owned())
}

/// Returns the id in `Loaded image ID: sha256:…` of Docker, or `Loaded image: sha256:…` of Podman.
fn loaded_id(report: &str) -> Option<&str> {
    let (_, rest) = report.split_once("Loaded image")?;
    rest.split([' ', '"', '\\']).find(|word| is_digest(word))
}
