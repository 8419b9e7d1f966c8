//! Container images of projects: which nodes need them, their updates, and rollbacks.
//!
//! A *project* is an agent that consists of containers. Each node that runs a project, or would
//! take it over, publishes an [`ImageReport`](crate::records::ImageReport). Everything else is
//! derived from these reports and from the versions of the specification.

mod databases;
mod standby;
mod updates;
mod view;

pub use standby::WatchedImages;
pub use view::{ImageState, ImagesView, ServiceImageView, UndoView};
