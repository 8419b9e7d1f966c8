//! Access to the container images on this node.

use covey_types::Name;

use super::Host;
use crate::runtime::container::image::{ImageError, ImageStore};

impl Host {
    /// Returns the images of the engine. With `agent`, the log of that agent shows each pull.
    ///
    /// # Errors
    ///
    /// No container engine is available.
    pub async fn images(&self, agent: Option<&Name>) -> Result<ImageStore, ImageError> {
        let log = agent.map(|name| self.inner.logs.open(name));
        ImageStore::connect(&self.inner.programs, log).await
    }
}
