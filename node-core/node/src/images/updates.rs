//! Changes that a node makes to specifications by itself: first pins, and updates at night.
//!
//! A pin records which exact image a tag stood for. Once a new project runs, its images are pinned
//! to those that its host has pulled. If the project has automatic updates, newer images are pulled
//! at night, and their pins are written as a new version of the specification.

use std::{collections::BTreeMap, ops::Range, time::Duration};

use chrono::{DateTime, Timelike as _};
use chrono_tz::Tz;
use covey_node_logic::{Command, Input, Node, node::SpecVersionState};
use covey_os::clock;
use covey_runner::StartOccasion;
use covey_types::{
    Name, NodeId, Wall,
    agent::{AgentSpec, image::ServiceImages},
};

use super::{ImageAction, RETRY_INTERVAL, ROUND_INTERVAL, ask_host, upkeep::has_passed};
use crate::{
    base::{Base, ticks::Ticks},
    preflight::PreflightQuery,
    rpc::NodeRpc,
};

/// Local hours in which an automatic update may begin. There are two, because the change to
/// daylight saving time may skip one.
const NIGHT_HOURS: Range<u32> = 3..5;
/// Time until the pull of an automatic update is repeated: four attempts in a night.
const ATTEMPT_INTERVAL: Duration = Duration::from_mins(30);

/// Adds the missing pins to the agents of this node's user, until the node stops.
pub(super) async fn pin_images(base: Base, rpc: NodeRpc) {
    let Base { id: me, requests, inputs, .. } = base;
    // Some images cannot be pinned, such as the local image of a single container. We remember
    // these, so as not to ask their host again in every round. The key is the agent and the time at
    // which its specification was written; the value is the time at which we last asked.
    let mut without_pins: BTreeMap<(Name, Wall), Wall> = BTreeMap::new();
    let mut ticks = Ticks::new(ROUND_INTERVAL, &inputs);

    while ticks.next().await {
        let Ok(mut versions) = requests.read(move |node| unpinned(node, me)).await else {
            return;
        };
        without_pins.retain(|_, asked| !has_passed(*asked, RETRY_INTERVAL));
        versions.retain(|version| !without_pins.contains_key(version));

        for (name, written) in versions {
            let Ok(images) = ask_host(&requests, &rpc, &name, ImageAction::Pin).await else {
                continue;
            };

            if images.values().any(|image| image.id.is_none()) {
                without_pins.insert((name.clone(), written), clock::wall());
            }
            if let Err(error) = requests.command(me, Command::FixImages { name, images }).await {
                tracing::debug!(%error, "pins of images are not recorded");
            }
        }
    }
}

/// Returns the running agents of `me` that have an unpinned image, each with the time at which its
/// current version was written.
fn unpinned(node: &Node, me: NodeId) -> Vec<(Name, Wall)> {
    let mut versions = Vec::new();
    for spec in node.specs() {
        let lacks_pin = spec.runtime.images().values().any(|image| image.id.is_none());
        if !lacks_pin || node.running_instance(spec).is_none() {
            continue;
        }

        let Some(latest) = node.spec_versions(&spec.name).into_iter().next() else {
            continue;
        };
        if latest.author == me && latest.state == SpecVersionState::Current {
            versions.push((spec.name.clone(), latest.at));
        }
    }

    versions
}

/// Installs the automatic updates that are due, one at a time, until the node stops.
pub(super) async fn update_at_night(base: Base, rpc: NodeRpc) {
    let mut attempts: BTreeMap<Name, Wall> = BTreeMap::new();
    let mut ticks = Ticks::new(ROUND_INTERVAL, &base.inputs);
    let mut was_night = None;

    while ticks.next().await {
        // Stacks return to their home in the same hours.
        let is_night = is_night(clock::wall(), local_zone());
        if was_night.replace(is_night) != Some(is_night)
            && base.inputs.send(Input::Night(is_night)).await.is_err()
        {
            return;
        }

        let Ok(mut due) = base.requests.read(Node::automatic_updates).await else {
            return;
        };
        attempts.retain(|_, at| !has_passed(*at, ATTEMPT_INTERVAL));
        due.retain(|name, _| !attempts.contains_key(name));

        let Some((name, services)) = due.pop_first() else {
            continue;
        };
        if !is_night {
            continue;
        }

        attempts.insert(name.clone(), clock::wall());
        if let Err(error) = update(&base, &rpc, name.clone(), services).await {
            tracing::warn!(agent = %name, %error, "the automatic update has not begun");
        }
    }
}

/// Has the agent's host pull the newest images of `services`, and updates the agent to them.
async fn update(
    base: &Base,
    rpc: &NodeRpc,
    name: Name,
    services: Vec<String>,
) -> Result<(), String> {
    let pins = ask_host(&base.requests, rpc, &name, ImageAction::Pull(services)).await?;
    let spec = base.requests.read(move |node| updated_spec(node, &name, pins)).await;
    let Ok(Some(spec)) = spec else { return Ok(()) };

    // A stack makes the same checks before it replaces a container, and then reports a failed
    // update, which reaches a person. A single container would be stopped first.
    if !spec.outlives_node() {
        let query = PreflightQuery::of_draft(&spec, StartOccasion::Update);
        query
            .ask(&base.requests, rpc, None)
            .await
            .map_err(|refusal| refusal.to_string())?;
    }

    let command = Command::UpdateAgent { spec: Box::new(spec) };
    base.requests
        .command(base.id, command)
        .await
        .map_err(|error| error.to_string())?;
    Ok(())
}

/// Returns the specification with `pins`; `None` if that changes nothing.
fn updated_spec(node: &Node, name: &Name, mut pins: ServiceImages) -> Option<AgentSpec> {
    let current = node.spec(name)?;

    // A pull takes minutes, in which a person may have turned updates off or skipped an image.
    if !node.automatic_updates().contains_key(name) {
        return None;
    }
    pins.retain(|service, pin| {
        pin.hash()
            .is_some_and(|hash| !node.skips_image(current, service, hash))
    });

    let mut spec = AgentSpec::clone(current);
    spec.runtime.replace_pins(&pins);
    if spec == **current { None } else { Some(spec) }
}

/// Returns the time zone from the variable `TZ`, or else from the system, or else UTC.
fn local_zone() -> Tz {
    if let Ok(name) = std::env::var("TZ")
        && let Ok(zone) = name.parse::<Tz>()
    {
        return zone;
    }

    let Ok(name) = iana_time_zone::get_timezone() else {
        return Tz::UTC;
    };
    name.parse().unwrap_or(Tz::UTC)
}

fn is_night(now: Wall, zone: Tz) -> bool {
    let time = i64::try_from(now.0).ok().and_then(DateTime::from_timestamp_millis);
    time.is_some_and(|time| NIGHT_HOURS.contains(&time.with_timezone(&zone).hour()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn night_is_that_of_the_local_zone() {
        let hours = (0..24).filter(|hour| is_night(Wall(hour * 3_600_000), Tz::Asia__Tokyo));

        assert_eq!(Vec::from_iter(hours), [18, 19]);
    }
}
