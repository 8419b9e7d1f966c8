//! Repair of the routes that a reverse proxy has dropped during the pause for a snapshot.
//!
//! Traefik reads all containers whenever one starts, ends or changes its health, and leaves out the
//! paused containers. The end of a pause is no such event, so the route would stay missing.
//!
//! A *repair* causes such an event by starting an empty container. If another stack were paused at
//! that moment, it would lose its routes and need a repair in turn. Pauses and repairs therefore
//! wait for each other.

use std::time::Duration;

use covey_os::clock;
use covey_types::{
    NodeId, Wall,
    agent::{Project, ProjectService},
};
use hyper::Method;
use parking_lot::Mutex;
use serde_json::{Deserializer, Value, json};
use tokio::{
    sync::{RwLock, RwLockReadGuard},
    time::{Instant, sleep, timeout},
};

use crate::runtime::container::{
    engine::{Engine, EngineError, NODE_LABEL},
    proxy::EMPTY_IMAGE,
};

/// Time after an event in which a proxy may read the containers, in milliseconds. It covers the
/// start of the proxy itself on a small computer.
const REACTION_MS: u64 = 30_000;
/// Time in which a proxy reacts to the event of a repair. Pauses wait for at least that long.
const REPAIR_REACTION_MS: u64 = 1_000;
/// Prefix of the name of the empty container that a repair starts.
const REPAIR_NAME_PREFIX: &str = "covey-refresh";
/// Longest time that pauses and repairs wait for each other, so that no stack can block the others.
const WAIT_TIMEOUT: Duration = Duration::from_secs(10);

/// Start of the latest repair. Pauses lock it for reading, and a repair for writing.
static LAST_REPAIR: RwLock<Option<Instant>> = RwLock::const_new(None);

/// What the events have shown so far. Docker remembers only 256 events, and frequent pauses push
/// the others out within seconds.
static SEEN_EVENTS: Mutex<SeenEvents> =
    Mutex::new(SeenEvents { checked_until: Wall(0), reads_until: Wall(0) });

#[derive(Debug)]
struct SeenEvents {
    checked_until: Wall,
    /// Time until which a proxy may read the containers because of these events.
    reads_until: Wall,
}

/// Holds repairs back while it lives.
pub(super) type PausePermit = RwLockReadGuard<'static, Option<Instant>>;

/// Waits until proxies have read the containers after a repair; `None` if that takes too long.
pub(super) async fn permit_pause() -> Option<PausePermit> {
    timeout(WAIT_TIMEOUT, LAST_REPAIR.read()).await.ok()
}

/// Returns `true` if any service of a project [is routed](is_routed).
pub(super) fn has_routes(project: &Project) -> bool {
    project.services.values().any(is_routed)
}

/// Returns `true` if a proxy may find the service through the engine.
pub(super) fn is_routed(service: &ProjectService) -> bool {
    service
        .labels
        .keys()
        .any(|label| label.starts_with("traefik.") || label.starts_with("caddy"))
}

/// Makes proxies read the containers again, if they may have done so since `paused_at`.
pub(super) async fn refresh(engine: Engine, node: NodeId, paused_at: Wall) {
    if let Err(error) = try_refresh(&engine, node, paused_at).await {
        tracing::debug!(%error, "cannot make proxies read the containers again");
    }
}

async fn try_refresh(engine: &Engine, node: NodeId, paused_at: Wall) -> Result<(), EngineError> {
    let resumed_at = Instant::now();

    // A route can only be missing if some event has made a proxy read during the pause.
    if !may_have_read(engine, paused_at).await? {
        return Ok(());
    }

    // If another stack's pause lasts too long, repair anyway rather than leave the routes missing.
    let Ok(mut last_repair) = timeout(WAIT_TIMEOUT, LAST_REPAIR.write()).await else {
        return cause_event(engine, node).await;
    };

    // A repair for another stack that began after this pause has restored these routes too.
    if last_repair.is_some_and(|repaired_at| repaired_at > resumed_at) {
        return Ok(());
    }

    let start = Instant::now();
    cause_event(engine, node).await?;
    *last_repair = Some(start);

    // The lock is still held, so no pause begins while the proxies read.
    await_reading(engine).await
}

/// Returns `true` if an event may have made a proxy read the containers since `paused_at`.
async fn may_have_read(engine: &Engine, paused_at: Wall) -> Result<bool, EngineError> {
    let Wall(checked_until) = SEEN_EVENTS.lock().checked_until;
    let since = checked_until.clamp(paused_at.0.saturating_sub(REACTION_MS), paused_at.0) / 1_000;
    let Wall(now) = clock::wall();
    let path = format!("/events?since={since}&until={}.{:03}", now / 1_000, now % 1_000);
    let events = engine.call(Method::GET, &path, None).await?;

    let mut seen = SEEN_EVENTS.lock();
    let reads_until = Deserializer::from_slice(&events)
        .into_iter::<Value>()
        .map_while(Result::ok)
        .filter_map(|event| end_of_reading(&event, Wall(now)))
        .fold(seen.reads_until, Wall::max);

    // The bound matters after the clock was set back.
    seen.reads_until = reads_until.min(Wall(now + REACTION_MS));
    seen.checked_until = Wall(now);
    Ok(seen.reads_until >= paused_at)
}

/// Waits as long as a proxy needs to read all containers twice: after the start of the repair's
/// container, and after its end.
async fn await_reading(engine: &Engine) -> Result<(), EngineError> {
    // The node reads them once itself, only to measure how long that takes.
    let start = Instant::now();
    for container in engine.containers::<Value>(None).await? {
        if let Some(id) = container.get("Id").and_then(Value::as_str) {
            let _ = engine.find_container(id).await;
        }
    }

    sleep(start.elapsed() + Duration::from_millis(REPAIR_REACTION_MS)).await;
    Ok(())
}

/// Starts and removes a container that does nothing.
async fn cause_event(engine: &Engine, node: NodeId) -> Result<(), EngineError> {
    // With `Init`, the container starts even though its program does not exist, and then exits.
    let request = json!({
        "Image": EMPTY_IMAGE,
        "Entrypoint": ["/none"],
        "Labels": { NODE_LABEL: node, "traefik.enable": "false" },
        "HostConfig": { "Init": true, "NetworkMode": "none", "CapDrop": ["ALL"] },
    });

    let name = format!("{REPAIR_NAME_PREFIX}-{}", clock::wall().0);
    engine.ensure_empty_image().await?;
    engine.create(&name, &request).await?;

    // The container is removed even if its start has failed.
    let result = engine.start(&name).await;
    engine.clear(&name).await?;
    result
}

/// Returns the time until which a proxy may read the containers because of an event; `None` if
/// proxies ignore the event.
fn end_of_reading(event: &Value, now: Wall) -> Option<Wall> {
    let action = event.get("Action").and_then(Value::as_str).unwrap_or_default();
    let is_trigger = matches!(action, "start" | "die") || action.starts_with("health_status");
    if !is_trigger {
        return None;
    }

    // The event of an earlier repair counts for a shorter time than other events.
    let container = event.pointer("/Actor/Attributes/name").and_then(Value::as_str);
    let is_repair = container.is_some_and(|name| name.starts_with(REPAIR_NAME_PREFIX));
    let at_ms = event.get("timeNano").and_then(Value::as_u64).map(|at| at / 1_000_000);
    if is_repair {
        Some(Wall(at_ms? + REPAIR_REACTION_MS))
    } else {
        Some(Wall(at_ms.unwrap_or(now.0) + REACTION_MS))
    }
}
