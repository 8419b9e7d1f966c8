//! Images of the agents on this node.

use covey_types::{Name, agent::image::ImageDigests};

use super::Host;

impl Host {
    /// Returns the digests of those `images` that a registry has. With `pulls`, pulls the images
    /// first, and shows the progress in the log of the agent `name`.
    ///
    /// # Errors
    ///
    /// There is no engine, it lacks an image, or a pull fails.
    pub async fn image_digests(
        &self,
        name: &Name,
        images: &[String],
        pulls: bool,
    ) -> Result<ImageDigests, String> {
        let log = pulls.then(|| self.inner.logs.open(name));
        crate::runtime::container::digest::image_digests(images, log.as_ref()).await
    }
}
