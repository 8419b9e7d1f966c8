//! Report of a node about the container images of a compose project.
//!
//! The report tells the other members whether the node has the images that it needs to run the
//! project, and whether it has found newer ones.

use std::collections::BTreeMap;

use covey_types::{agent::image::ServiceImages, event::Excerpt, time::Wall, wire};
use serde::{Deserialize, Serialize};

/// State of the images of one project on a node that runs it, or would take it over.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ImageReport {
    /// Hash of the images that the report is about. A report about other images is ignored.
    pub fingerprint: [u8; 32],
    pub presence: ImagePresence,
    /// Latest check for newer images.
    pub check: Option<ImageCheck>,
}

/// Presence of all images of a project in the engine of a node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum ImagePresence {
    /// The node is getting the images, or has not looked yet.
    #[default]
    Pending,
    /// The engine has all images.
    Present,
    /// The node cannot get an image, for this reason.
    Missing(Excerpt),
}

/// Result of a check for newer images.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ImageCheck {
    pub at: Wall,
    /// Hash of the newer image, by service.
    pub newer: BTreeMap<String, String>,
    /// Services whose images could not be checked.
    pub unchecked: Vec<String>,
    /// Reason why the first service in `unchecked` could not be checked.
    pub error: Option<Excerpt>,
}

/// Change to the [`ImageReport`] of this node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ImageFinding {
    /// These images are, or are not, in the engine.
    Presence(ServiceImages, ImagePresence),
    /// The tags of these images were looked up.
    Check(ServiceImages, ImageCheck),
    /// The node no longer watches the images.
    Unwatched,
}

impl ImageReport {
    pub(crate) fn fingerprint_of(images: &ServiceImages) -> [u8; 32] {
        blake3::hash(&wire::to_bytes(images).unwrap_or_default()).into()
    }
}
