//! Images of projects: the nodes that need them, newer ones, and the way back after an update.
//!
//! Each node that runs a project, or would take it over, publishes an
//! [`ImageReport`](crate::records::ImageReport). All else is derived from these reports and from the
//! versions of the specification.

mod standby;
mod updates;
mod view;

pub use standby::WatchedImages;
pub use view::{ImageState, ImagesView, ServiceImageView, UndoView};
