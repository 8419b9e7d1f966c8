//! TCP ports that the containers of this computer publish, including foreign containers.
//!
//! The node's gateway listens at the ports of agents that run on other computers. It must leave a
//! port free if a local container needs it, even while that container is stopped. A container is
//! *foreign* if Covey does not manage it.

use std::{
    collections::{BTreeMap, BTreeSet},
    env,
    ffi::OsStr,
    path::{Path, PathBuf},
    time::Duration,
};

use covey_os::timer;
use covey_types::agent::{Port, Project};
use http_body_util::BodyExt as _;
use hyper::Method;
use serde::Deserialize;
use serde_json::Value;
use tokio::{
    fs,
    sync::watch,
    time::{Instant, timeout},
};

use super::{
    compose::PARKED_LABEL,
    engine::{Engine, EngineError, NODE_LABEL, no_response},
};

/// Label with the ports at which the node listens for a container, separated by commas.
pub(super) const RELAYED_LABEL: &str = "covey.relayed-ports";

/// Time for which the port of a removed container stays free for its next `docker compose up`.
const RETENTION: Duration = Duration::from_hours(24);
/// Like [`RETENTION`], for the ports 80 and 443. A person who has removed a reverse proxy waits
/// this long for the names under the domain.
const WEB_RETENTION: Duration = Duration::from_mins(5);
/// Longest time between two scans, for an engine that loses events.
const SCAN_INTERVAL: Duration = Duration::from_mins(1);
/// Time from an event to a second scan. Docker reports the end of a container before its list shows
/// it. Each further scan waits four times as long, up to [`SCAN_INTERVAL`].
const RESCAN_DELAY: Duration = Duration::from_millis(250);
/// Interval between attempts to reach an engine.
const CONNECT_INTERVAL: Duration = Duration::from_secs(5);
/// Programs whose presence shows that an engine is installed, even if it does not run.
const ENGINE_PROGRAMS: [&str; 3] = ["docker", "dockerd", "podman"];
/// Path of the events that change ports: `{"event":["create","start","die","destroy"]}`.
const EVENTS: &str = "/events?filters=%7B%22event%22%3A%5B%22create%22%2C%22start%22%2C%22die%22%2C%22destroy%22%5D%7D";

/// Entry of the engine's list of containers.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "PascalCase")]
struct ListedPublisher {
    id: String,
    names: Vec<String>,
    state: String,
    labels: Option<BTreeMap<String, String>>,
    /// Open ports; none while the container is stopped.
    ports: Option<Vec<Value>>,
}

/// Ports that the gateway leaves to the containers of this computer.
#[derive(Debug, Default)]
struct ReservedPorts {
    /// File that keeps the foreign ports, because the node may start before the engine.
    file: PathBuf,
    /// Ports of foreign containers, each with the time at which it was last seen.
    foreign: BTreeMap<u16, Instant>,
    /// Ports that each foreign container publishes whenever it runs, by container id.
    configured: BTreeMap<String, Vec<u16>>,
}

/// Keeps `ports` up to date with the ports that containers have, or will want at their next start;
/// never returns. `ports` is `None` until the first result. `home` is the node's data folder.
pub(crate) async fn follow(home: &Path, ports: &watch::Sender<Option<BTreeSet<u16>>>) {
    let file = home.join("container-ports.json");
    let text = fs::read(&file).await.unwrap_or_default();
    let stored: Vec<u16> = serde_json::from_slice(&text).unwrap_or_default();
    let foreign = stored.into_iter().map(|number| (number, Instant::now())).collect();
    let mut reserved = ReservedPorts { file, foreign, ..ReservedPorts::default() };

    // Elsewhere, the search path of an app lacks the programs of Docker Desktop.
    let search_path = env::var_os("PATH").filter(|_| cfg!(target_os = "linux"));

    loop {
        if let Ok(engine) = Engine::find().await {
            if let Err(error) = reserved.follow_engine(&engine, ports).await {
                tracing::debug!(%error, "cannot follow the ports of containers");
            }
        } else if let Some(search_path) = &search_path
            && let Some(left) = reserved.expire_if_uninstalled(search_path, Instant::now()).await
        {
            ports.send_replace(Some(left));
        }

        // Until the first scan succeeds, the stored ports apply.
        ports.send_modify(|ports| {
            ports.get_or_insert_with(|| reserved.foreign.keys().copied().collect());
        });
        timer::pause(CONNECT_INTERVAL).await;
    }
}

/// Looks for a running container that uses one of the port `numbers`, and does not belong to the
/// compose project `project`. Returns a message about it.
pub(crate) async fn describe_conflict(project: &str, numbers: &[u16]) -> Option<String> {
    let engine = Engine::find().await.ok()?;
    let containers: Vec<ListedPublisher> = engine.get("/containers/json").await.ok()?;

    for container in &containers {
        if container.label(Project::COMPOSE_LABEL) != Some(project)
            && let Some(number) = container.open_ports().find(|number| numbers.contains(number))
            && let Some(name) = container.names.first()
        {
            let name = name.trim_start_matches('/');
            return Some(format!("the container {name} uses port {number}"));
        }
    }
    None
}

/// Returns the sorted names of the foreign containers that run; `None` without an engine.
pub(crate) async fn foreign_containers() -> Option<Vec<String>> {
    let engine = Engine::find().await.ok()?;
    let containers: Vec<ListedPublisher> = engine.get("/containers/json").await.ok()?;

    let mut names = Vec::new();
    for container in containers.iter().filter(|it| it.label(NODE_LABEL).is_none()) {
        names.extend(
            container
                .names
                .first()
                .map(|name| name.trim_start_matches('/').to_owned()),
        );
    }
    names.sort();
    Some(names)
}

impl ReservedPorts {
    /// Scans the containers after each event, until the engine fails.
    async fn follow_engine(
        &mut self,
        engine: &Engine,
        ports: &watch::Sender<Option<BTreeSet<u16>>>,
    ) -> Result<(), EngineError> {
        ports.send_replace(Some(self.scan(engine).await?));

        let response = timeout(SCAN_INTERVAL, engine.request(Method::GET, EVENTS, None)).await;
        let mut events = response.map_err(no_response)??.into_body();
        let mut delay = SCAN_INTERVAL;

        loop {
            ports.send_replace(Some(self.scan(engine).await?));

            // Both an event and a timeout lead to the next scan. Only the end of the stream stops.
            delay = match timeout(delay, events.frame()).await {
                Ok(None | Some(Err(_))) => return Ok(()),
                Ok(Some(Ok(_))) => RESCAN_DELAY,
                Err(_) => SCAN_INTERVAL.min(delay * 4),
            };
        }
    }

    /// Returns the ports of all containers, and stores the foreign ports if they have changed.
    async fn scan(&mut self, engine: &Engine) -> Result<BTreeSet<u16>, EngineError> {
        let containers: Vec<ListedPublisher> = engine.containers(None).await?;
        self.configured
            .retain(|id, _| containers.iter().any(|container| container.id == *id));

        let mut own = BTreeSet::new();
        for container in &containers {
            // A *parked* container is the stopped backup of one that Covey took over from Compose.
            // It has the same ports as Covey's stack. If it counted as foreign, the gateway could
            // not forward these ports while the stack runs on another computer.
            if container.label(NODE_LABEL).is_some() || container.label(PARKED_LABEL).is_some() {
                own.extend(container.open_ports());
            } else if !self.configured.contains_key(&container.id)
                && let Ok(found) = engine.get(&format!("/containers/{}/json", container.id)).await
            {
                self.configured.insert(container.id.clone(), configured_ports(&found));
            }
        }

        let foreign = self.update_and_store(&own, Instant::now()).await;
        Ok(foreign.union(&own).copied().collect())
    }

    /// Treats all containers as removed if `search_path` has no engine, and returns the ports that
    /// are still reserved. Returns `None` if nothing can expire: a stopped engine keeps its ports.
    async fn expire_if_uninstalled(
        &mut self,
        search_path: &OsStr,
        now: Instant,
    ) -> Option<BTreeSet<u16>> {
        if self.foreign.is_empty() || is_engine_installed(search_path) {
            return None;
        }

        // The retention of the containers that were seen last begins now.
        let foreign = self.update_and_store(&BTreeSet::new(), now).await;
        self.configured.clear();
        Some(foreign)
    }

    /// Like [`Self::update`], and stores the foreign ports if they have changed.
    async fn update_and_store(&mut self, own: &BTreeSet<u16>, now: Instant) -> BTreeSet<u16> {
        let before: BTreeSet<u16> = self.foreign.keys().copied().collect();
        let foreign = self.update(own, now);
        if foreign != before {
            let text = serde_json::to_vec(&foreign).unwrap_or_default();
            if let Err(error) = fs::write(&self.file, text).await {
                tracing::debug!(%error, "cannot store the ports of containers");
            }
        }

        foreign
    }

    /// Refreshes and returns the foreign ports. `own` has the ports of Covey's containers. These
    /// stop being foreign at once, as when Covey has taken over a project from Compose.
    fn update(&mut self, own: &BTreeSet<u16>, now: Instant) -> BTreeSet<u16> {
        self.foreign
            .extend(self.configured.values().flatten().map(|number| (*number, now)));
        self.foreign.retain(|number, seen| {
            let retention = if Port::WEB.contains(number) {
                WEB_RETENTION
            } else {
                RETENTION
            };
            !own.contains(number) && now < *seen + retention
        });
        self.foreign.keys().copied().collect()
    }
}

impl ListedPublisher {
    fn label(&self, name: &str) -> Option<&str> {
        self.labels.as_ref()?.get(name).map(String::as_str)
    }

    /// Iterates over the TCP ports of the computer that the container has open, also through its node.
    fn open_ports(&self) -> impl Iterator<Item = u16> {
        // Podman lists the ports of stopped containers too.
        let is_active = matches!(self.state.as_str(), "running" | "paused");
        let ports = match &self.ports {
            Some(ports) if is_active => ports.as_slice(),
            _ => &[],
        };
        let relayed = self.label(RELAYED_LABEL).filter(|_| is_active).unwrap_or_default();

        ports
            .iter()
            .filter(|port| port.get("Type").is_some_and(|kind| kind == "tcp"))
            .filter_map(|port| u16::try_from(port.get("PublicPort")?.as_u64()?).ok())
            .chain(relayed.split(',').filter_map(|number| number.parse::<u16>().ok()))
    }
}

fn is_engine_installed(search_path: &OsStr) -> bool {
    env::split_paths(search_path)
        .any(|folder| ENGINE_PROGRAMS.iter().any(|program| folder.join(program).is_file()))
}

/// Returns the fixed TCP ports in the description of a container.
fn configured_ports(description: &Value) -> Vec<u16> {
    let Some(Value::Object(ports)) = description.pointer("/HostConfig/PortBindings") else {
        return Vec::new();
    };

    ports
        .iter()
        .filter(|(port, _)| port.ends_with("/tcp"))
        .filter_map(|(_, bindings)| bindings.as_array())
        .flatten()
        .filter_map(|binding| binding.get("HostPort")?.as_str()?.parse().ok())
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn port_of_a_removed_container_is_kept_for_a_day_unless_it_is_adopted() {
        let configured = [("a".to_owned(), vec![81, 443, 8_080])].into();
        let mut ports = ReservedPorts { configured, ..ReservedPorts::default() };
        let (none, now) = (BTreeSet::new(), Instant::now());
        ports.update(&none, now);

        ports.configured.clear();

        assert_eq!(ports.update(&none, now + RETENTION / 2), [81, 8_080].into());
        assert_eq!(ports.update(&[81].into(), now + RETENTION / 2), [8_080].into());
        assert_eq!(ports.update(&none, now + RETENTION), none);
    }

    #[tokio::test]
    async fn stopped_engine_keeps_its_ports_and_an_uninstalled_one_loses_them() {
        let folder = tempfile::tempdir().unwrap();
        let search_path = folder.path().as_os_str();
        let docker = folder.path().join("docker");
        fs::write(&docker, "").await.unwrap();
        let mut ports = ReservedPorts {
            file: folder.path().join("ports.json"),
            configured: [("proxy".to_owned(), vec![443, 8_080])].into(),
            ..ReservedPorts::default()
        };
        ports.update(&BTreeSet::new(), Instant::now());

        let later = Instant::now() + RETENTION;
        assert_eq!(ports.expire_if_uninstalled(search_path, later).await, None);

        fs::remove_file(docker).await.unwrap();
        let at_once = ports.expire_if_uninstalled(search_path, later).await;
        let after_retention = ports.expire_if_uninstalled(search_path, later + WEB_RETENTION).await;

        assert_eq!(at_once, Some([443, 8_080].into()));
        assert_eq!(after_retention, Some([8_080].into()));
        assert_eq!(fs::read_to_string(&ports.file).await.unwrap(), "[8080]");
    }
}
