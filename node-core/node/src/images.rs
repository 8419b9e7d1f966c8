//! Container images of projects: pinning, fetching, updating and removing them.
//!
//! A *project* is an agent made of containers. A *pin* records which exact image a tag stood for,
//! so that every node runs the same image. The owner's node writes the pins into the project's
//! specification, but the images are in the container engine of the node that runs the project.
//! The owner's node therefore asks that node with an `ImageQuery`.

mod copies;
mod query;
mod updates;
mod upkeep;

use std::time::Duration;

#[cfg(any(test, feature = "fuzz"))]
pub(crate) use self::copies::ImageCopyRequest;
pub use self::copies::open_copy;
pub(crate) use self::query::{ImageAction, ImageQuery, ask_host};
use crate::{base::Base, rpc::NodeRpc};

/// Interval at which each task checks for work. The check reads only the state of the node.
const ROUND_INTERVAL: Duration = Duration::from_secs(5);
/// Time until a failed request to a registry is repeated. Registries limit anonymous users to some
/// dozens of requests an hour.
const RETRY_INTERVAL: Duration = Duration::from_hours(1);

/// Starts the work on images, and answers the requests of members.
pub(crate) fn start(base: &Base, rpc: &NodeRpc) {
    let images = copies::NodeImages::new(base);

    let for_queries = images.clone();
    rpc.register(move |from, query| query::answer(for_queries.clone(), from, query));
    let for_tunnels = images.clone();
    base.tunnels
        .register(move |from, request, tunnel| for_tunnels.clone().send(from, request, tunnel));

    base.supervise_with("pins of images", rpc.clone(), updates::pin_images);
    base.supervise_with("automatic updates", rpc.clone(), updates::update_at_night);
    base.supervise_with("presence of images", images.clone(), upkeep::keep_present);
    base.supervise_with("checks for new images", images, upkeep::check_daily);
    base.supervise("removal of images", upkeep::remove_unused);
}
