//! Images of a project, as people see them.

use covey_types::{
    agent::{UnprotectedLocation, image::UpdateMode},
    ids::NodeId,
    time::Wall,
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

/// Images of an agent, and their updates.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct ImagesView {
    pub services: Vec<ServiceImageView>,
    pub mode: UpdateMode,
    /// Time of the latest check for newer images; `None` if the current images were never checked.
    pub checked: Option<Wall>,
    /// Reason why that check failed for a service.
    pub error: Option<String>,
    /// Computer that would install an automatic update now.
    pub updater: Option<NodeId>,
    /// Storage that snapshots do not cover, so that a rollback cannot restore it.
    pub unprotected: Vec<UnprotectedLocation>,
    /// The part of `unprotected` that blocks automatic updates until a person accepts the risk.
    pub obstacles: Vec<UnprotectedLocation>,
    /// Rollback that undoes the latest change of images; available for a week.
    pub undo: Option<UndoView>,
}

/// Image of one service.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct ServiceImageView {
    pub service: String,
    /// Name of the image, such as `postgres:16`.
    pub image: String,
    pub state: ImageState,
}

/// Relation of an image to the newest one under its tag.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum ImageState {
    /// Nothing is known about the tag.
    Unchecked,
    /// The name has a digest, so there is no newer image.
    Fixed,
    /// The tag stands for this image.
    Newest,
    /// The tag stands for a newer image.
    Available,
    /// The newer image has failed or was undone. Only a person installs it.
    Skipped,
    /// The image was just installed, and has yet to prove that it starts and keeps running.
    Updating,
}

/// Rollback that undoes an update of images.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct UndoView {
    /// Number of the version to return to.
    pub version: u32,
    /// Services whose images the update changed.
    pub services: Vec<String>,
    /// Time of the update. A rollback with data sets aside all later writes.
    pub at: Wall,
    /// `true` if the agent has data, which is rolled back too.
    pub with_data: bool,
    /// `true` if the agent was also changed in other ways, which are undone too.
    pub undoes_edits: bool,
}
