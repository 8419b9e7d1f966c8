//! Repair of the routes that a reverse proxy has dropped during the pause for a snapshot.
//!
//! Traefik reads all containers whenever one starts, ends or changes its health, and leaves out the
//! paused ones. The end of a pause is no such event, so the route would stay away.

use covey_os::clock;
use covey_types::{NodeId, Wall, agent::ProjectService};
use hyper::Method;
use serde_json::{Deserializer, Value, json};

use crate::runtime::container::{
    engine::{Engine, EngineError, NODE_LABEL},
    proxy::EMPTY_IMAGE,
};

/// Time after an event in which a proxy may read the containers, in milliseconds. It covers the
/// start of the proxy itself on a small computer.
const REACTION_MS: u64 = 30_000;
/// The same time after the event of a repair. It is shorter than the interval of snapshots, so that
/// one repair does not cause the next.
const REPAIR_REACTION_MS: u64 = 1_000;
/// Beginning of the name of the container whose start is the repair.
const NAME: &str = "covey-refresh";

/// Returns `true` if a proxy may find the service through the engine.
pub(super) fn is_routed(service: &ProjectService) -> bool {
    service.labels.keys().any(|label| label.starts_with("traefik.") || label.starts_with("caddy"))
}

/// Makes proxies read the containers again, if they may have done so since `paused_at`.
pub(super) async fn refresh(engine: Engine, node: NodeId, paused_at: Wall) {
    if let Err(error) = try_refresh(&engine, node, paused_at).await {
        tracing::debug!(%error, "cannot make proxies read the containers again");
    }
}

async fn try_refresh(engine: &Engine, node: NodeId, paused_at: Wall) -> Result<(), EngineError> {
    let since = paused_at.0.saturating_sub(REACTION_MS) / 1_000;
    let Wall(now) = clock::wall();
    let path = format!("/events?since={since}&until={}.{:03}", now / 1_000, now % 1_000);
    let events = engine.call(Method::GET, &path, None).await?;
    let mut events = Deserializer::from_slice(&events).into_iter::<Value>().map_while(Result::ok);
    if !events.any(|event| may_cause_reading(&event, paused_at)) {
        return Ok(());
    }

    // The engine's init starts, misses its program, and ends.
    let request = json!({
        "Image": EMPTY_IMAGE,
        "Entrypoint": ["/none"],
        "Labels": { NODE_LABEL: node, "traefik.enable": "false" },
        "HostConfig": { "Init": true, "NetworkMode": "none", "CapDrop": ["ALL"] },
    });
    let name = format!("{NAME}-{now}");
    engine.ensure_empty_image().await?;
    engine.create(&name, &request).await?;
    let result = engine.start(&name).await;
    engine.clear(&name).await.and(result)
}

/// Returns `true` if a proxy may have read the containers after `paused_at` because of an event.
fn may_cause_reading(event: &Value, paused_at: Wall) -> bool {
    let text = |pointer: &str| event.pointer(pointer).and_then(Value::as_str).unwrap_or_default();
    let action = text("/Action");
    let at_ms = event.get("timeNano").and_then(Value::as_u64).unwrap_or(0) / 1_000_000;
    let is_repair = text("/Actor/Attributes/name").starts_with(NAME);

    (matches!(action, "start" | "die") || action.starts_with("health_status"))
        && (!is_repair || at_ms + REPAIR_REACTION_MS >= paused_at.0)
}
