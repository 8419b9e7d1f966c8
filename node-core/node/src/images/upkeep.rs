//! Recurring work on the container engine of this node.
//!
//! The node watches the images of the projects that it runs, or may have to take over. Three tasks
//! fetch the watched images that are missing, ask the registries for newer images, and remove the
//! images that are no longer needed.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use covey_node_logic::{
    Node,
    node::WatchedImages,
    records::{ImageCheck, ImageFinding, ImagePresence},
};
use covey_os::clock;
use covey_runner::ImageStore;
use covey_types::{Name, Wall, agent::image::ServiceImages, event::Excerpt};
use tokio::time::Instant;

use super::{RETRY_INTERVAL, ROUND_INTERVAL, copies::NodeImages};
use crate::base::{Base, ticks::Ticks};

/// Interval at which we check that the images still exist, as a person may have removed them.
const PRESENCE_INTERVAL: Duration = Duration::from_mins(1);
/// Longest delay after a failed fetch: four requests an hour.
const MAX_FETCH_DELAY: Duration = Duration::from_mins(15);
/// Interval of the checks for newer images.
const CHECK_INTERVAL: Duration = Duration::from_hours(24);
/// Interval between two searches for unused images. A freshly pulled image looks unused until a
/// specification names it, so the interval must be longer than any pull.
const REMOVAL_INTERVAL: Duration = Duration::from_hours(1);

/// Schedule of the next check that the images of an agent are present.
struct PresenceCheck {
    at: Instant,
    /// Number of fetches that have failed in a row.
    failures: u32,
}

/// Keeps the watched images in the engine, and reports their presence, until the node stops.
pub(super) async fn keep_present(base: Base, node: NodeImages) {
    let mut next_checks: BTreeMap<Name, PresenceCheck> = BTreeMap::new();
    let mut ticks = Ticks::new(ROUND_INTERVAL, &base.inputs);

    while ticks.next().await {
        let Ok(mut watched) = base.requests.read(Node::watched_images).await else {
            return;
        };

        let dropped: Vec<Name> = next_checks
            .keys()
            .filter(|name| watched.iter().all(|each| each.agent != **name))
            .cloned()
            .collect();
        for agent in dropped {
            next_checks.remove(&agent);
            node.report(&agent, ImageFinding::Unwatched).await;
        }

        // Handle only the agents whose images are pending, or whose next check is due.
        watched.retain(|each| {
            each.report.presence == ImagePresence::Pending
                || next_checks
                    .get(&each.agent)
                    .is_none_or(|next| next.at <= Instant::now())
        });

        for WatchedImages { agent, images, report, .. } in watched {
            // A fetch may take long, and the images must not count as present meanwhile.
            if report.presence == ImagePresence::Present && !node.has_all(&images).await {
                let finding = ImageFinding::Presence(images.clone(), ImagePresence::Pending);
                node.report(&agent, finding).await;
            }

            let (presence, failures) = match Box::pin(node.fetch(&agent, &images)).await {
                Ok(()) => (ImagePresence::Present, 0),
                Err(reason) => {
                    let failures = next_checks.get(&agent).map_or(0, |next| next.failures);
                    (ImagePresence::Missing(Excerpt::new(&reason)), failures.saturating_add(1))
                }
            };
            node.report(&agent, ImageFinding::Presence(images, presence)).await;
            next_checks.insert(agent, PresenceCheck::after(failures));
        }
    }
}

impl PresenceCheck {
    /// Schedules the next check, with exponential backoff after failed fetches.
    fn after(failures: u32) -> Self {
        let backoff = ROUND_INTERVAL.saturating_mul(2_u32.saturating_pow(failures));
        let delay = if failures == 0 {
            PRESENCE_INTERVAL
        } else {
            backoff.min(MAX_FETCH_DELAY)
        };
        Self { at: Instant::now() + delay, failures }
    }
}

/// Looks for newer images of the projects that run here, until the node stops.
pub(super) async fn check_daily(base: Base, node: NodeImages) {
    let mut ticks = Ticks::new(ROUND_INTERVAL, &base.inputs);
    while ticks.next().await {
        let Ok(watched) = base.requests.read(Node::watched_images).await else {
            return;
        };

        for WatchedImages { agent, images, checks_updates, report } in watched {
            let is_due = report.check.is_none_or(|check| {
                let interval = if check.error.is_some() {
                    RETRY_INTERVAL
                } else {
                    CHECK_INTERVAL
                };
                has_passed(check.at, interval)
            });
            if !checks_updates || !is_due {
                continue;
            }

            if let Ok(store) = base.host.images(None).await {
                Box::pin(check(&node, &store, &agent, images)).await;
            }
        }
    }
}

/// Looks for newer `images` of an agent, and reports the result.
pub(super) async fn check(
    node: &NodeImages,
    store: &ImageStore,
    agent: &Name,
    images: ServiceImages,
) {
    let mut check = ImageCheck {
        at: clock::wall(),
        newer: BTreeMap::new(),
        unchecked: Vec::new(),
        error: None,
    };

    for (service, image) in &images {
        if !image.has_tag() {
            continue;
        }

        match store.newer(image).await {
            Ok(Some(hash)) => {
                check.newer.insert(service.clone(), hash);
            }
            Ok(None) => {}
            Err(error) => {
                check.unchecked.push(service.clone());
                check.error.get_or_insert_with(|| Excerpt::new(&error.to_string()));
            }
        }
    }

    node.report(agent, ImageFinding::Check(images, check)).await;
}

/// Removes the images that two checks in a row find unused, until the node stops.
pub(super) async fn remove_unused(base: Base) {
    let mut unused_before = BTreeSet::new();
    let mut last_search = clock::wall();
    let mut ticks = Ticks::new(ROUND_INTERVAL, &base.inputs);

    while ticks.next().await {
        if !has_passed(last_search, REMOVAL_INTERVAL) {
            continue;
        }
        last_search = clock::wall();

        let Ok(kept) = base.requests.read(Node::kept_images).await else {
            return;
        };
        let Ok(store) = base.host.images(None).await else {
            continue;
        };

        let unused = store.unused(&kept).await.unwrap_or_default();
        let unused_twice = &unused & &unused_before;
        for id in unused_twice {
            match store.remove(&id).await {
                Ok(()) => tracing::info!(image = id, "removed an unused image"),
                Err(error) => tracing::debug!(image = id, %error, "an unused image stays"),
            }
        }
        unused_before = unused;
    }
}

/// Whether `span` has passed since `then`, or the clock was set back by as much. The wall clock is
/// used because it keeps running while the computer sleeps.
pub(super) fn has_passed(then: Wall, span: Duration) -> bool {
    Duration::from_millis(clock::wall().0.abs_diff(then.0)) >= span
}
