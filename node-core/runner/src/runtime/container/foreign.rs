//! Usage of *foreign* containers: those that this node does not run.
//!
//! An engine needs far more CPU time to report the usage of a container than the kernel does. So
//! the engine is asked for its list only after an event, and the counters are read from the
//! containers' control groups. The engine reports them only where those are out of reach, as on
//! macOS, where it runs in a virtual machine.

mod cgroup;

use std::{collections::BTreeMap, path::Path, time::Duration};

use covey_os::{
    clock,
    task::{Task, propagate_panic, spawn_blocking},
};
use covey_types::{NodeId, agent::Project};
use http_body_util::BodyExt as _;
use hyper::Method;
use serde::Deserialize;
use tokio::time::{Instant, sleep, timeout};

use self::cgroup::Cgroup;
use super::{
    compose::{ONE_OFF_LABEL, PARKED_LABEL},
    engine::{Engine, NODE_LABEL},
};

/// Events that change the list. Podman 4 has its own names for two of them: `died` and `remove`.
const EVENTS: [&str; 7] = ["create", "start", "die", "died", "destroy", "remove", "rename"];
/// Longest time between two listings, for an engine that loses events.
const LIST_INTERVAL: Duration = Duration::from_mins(5);
/// Time until the next listing after the engine has refused a request.
const RETRY_INTERVAL: Duration = Duration::from_secs(30);
/// Interval between two readings of a container's memory. They cost more than those of its CPU
/// time, and the memory changes slowly.
const MEMORY_INTERVAL: Duration = Duration::from_secs(15);
/// Shortest interval between two requests for the usage of one container.
const REQUEST_INTERVAL: Duration = Duration::from_secs(30);
/// Maximum number of such requests per measurement.
const MAX_REQUESTS: usize = 8;

/// Measures the foreign containers of this computer.
#[derive(Debug)]
pub struct ForeignMeter {
    node: NodeId,
    engine: Option<Engine>,
    /// Task that ends when the list is out of date; `None` without an engine.
    list_expiry: Option<Task<()>>,
    /// Containers by id.
    containers: BTreeMap<String, MeteredContainer>,
}

/// Container that this node does not run.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ForeignContainer {
    pub name: String,
    /// Name of its Compose project.
    pub project: Option<String>,
    pub is_running: bool,
    /// Percent of one CPU between the last two readings; `None` before the second.
    pub cpu_percent: Option<f32>,
    /// Memory in KiB, without the part that only caches files; `None` if not measured.
    pub memory_kib: Option<u64>,
}

#[derive(Debug, Default)]
struct MeteredContainer {
    latest: ForeignContainer,
    cgroup: Option<Cgroup>,
    /// Total CPU time at the latest reading, and the time of that reading.
    cpu_time: Option<(Duration, Instant)>,
    /// Time of the latest attempt to read the memory.
    memory_read_at: Option<Instant>,
}

/// Entry of the engine's list of containers.
#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "PascalCase")]
struct ListedForeigner {
    id: String,
    names: Vec<String>,
    state: String,
    labels: Option<BTreeMap<String, String>>,
}

impl ForeignMeter {
    /// Creates a meter that leaves out the containers of `node`, which count for its agents.
    #[must_use]
    pub fn new(node: NodeId) -> Self {
        Self { node, engine: None, list_expiry: None, containers: BTreeMap::new() }
    }

    /// Returns all foreign containers, stopped ones included; none if no engine answers.
    pub async fn measure(&mut self) -> Vec<ForeignContainer> {
        let is_list_due = self.list_expiry.as_ref().is_none_or(Task::is_finished);
        if is_list_due {
            self.list().await;
        }
        if self.containers.is_empty() {
            return Vec::new();
        }

        let mut containers = std::mem::take(&mut self.containers);
        let reading = spawn_blocking(move || {
            if is_list_due {
                find_cgroups(&mut containers);
            }
            for container in containers.values_mut() {
                container.read_cgroup(Instant::now());
            }
            containers
        });
        self.containers = propagate_panic(reading.await).unwrap_or_default();
        self.request_usage().await;

        self.containers
            .values()
            .map(|container| container.latest.clone())
            .collect()
    }

    /// Reads the engine's list, and starts to wait for its next change.
    async fn list(&mut self) {
        self.engine = Engine::find().await.ok();
        let Some(engine) = self.engine.clone() else {
            self.containers.clear();
            self.list_expiry = None;
            return;
        };

        // Docker reports the end of a container before its list shows it. Events from just before
        // the listing therefore count as later ones.
        let since_s = (clock::wall().0 / 1_000).saturating_sub(1);
        match engine.containers(None).await {
            Ok(entries) => {
                self.update(entries);
                self.list_expiry = Some(Task::spawn(next_change(engine, since_s)));
            }
            Err(error) => {
                tracing::debug!(%error, "cannot list the containers");
                self.containers.clear();
                self.list_expiry = Some(Task::spawn(sleep(RETRY_INTERVAL)));
            }
        }
    }

    /// Replaces the containers by `entries`. Those that still run keep their readings.
    fn update(&mut self, entries: Vec<ListedForeigner>) {
        let node = self.node.to_string();
        let mut previous = std::mem::take(&mut self.containers);

        for entry in entries {
            let is_running = ["running", "paused", "restarting"].contains(&entry.state.as_str());
            // A parked container is only the backup of one that an agent has replaced.
            let is_parked = entry.label(PARKED_LABEL).is_some() && !is_running;
            if is_parked || entry.label(NODE_LABEL) == Some(node.as_str()) {
                continue;
            }

            let mut container =
                previous.remove(&entry.id).filter(|_| is_running).unwrap_or_default();
            container.latest.name = entry.name().to_owned();
            container.latest.project = entry.project().map(str::to_owned);
            container.latest.is_running = is_running;
            self.containers.insert(entry.id, container);
        }
    }

    /// Asks the engine about the containers without a control group that have waited longest.
    async fn request_usage(&mut self) {
        let Some(engine) = &self.engine else { return };

        let mut due: Vec<_> = self
            .containers
            .iter_mut()
            .filter(|(_, container)| container.latest.is_running && container.cgroup.is_none())
            .filter(|(_, container)| {
                container
                    .memory_read_at
                    .is_none_or(|at| at.elapsed() >= REQUEST_INTERVAL)
            })
            .collect();
        due.sort_by_key(|(_, container)| container.memory_read_at);

        for (id, container) in due.into_iter().take(MAX_REQUESTS) {
            let usage = engine.usage(id).await.ok();
            let now = Instant::now();
            container.record_cpu_time(usage.and_then(|usage| usage.cpu), now);
            container.latest.memory_kib = usage.map(|usage| usage.kib);
            container.memory_read_at = Some(now);
        }
    }
}

impl MeteredContainer {
    /// Reads the counters of the control group, if there is one. Blocks.
    fn read_cgroup(&mut self, now: Instant) {
        let Some(cgroup) = &self.cgroup else { return };

        let cpu_time = cgroup.cpu_time();
        let is_memory_due = self.memory_read_at.is_none_or(|at| now - at >= MEMORY_INTERVAL);
        if is_memory_due {
            self.latest.memory_kib = cgroup.memory_kib();
            self.memory_read_at = Some(now);
        }
        self.record_cpu_time(cpu_time, now);
    }

    fn record_cpu_time(&mut self, total: Option<Duration>, now: Instant) {
        let previous = std::mem::replace(&mut self.cpu_time, total.map(|total| (total, now)));

        self.latest.cpu_percent = total.zip(previous).map(|(total, (old_total, old_at))| {
            // The CPU time of a container begins at zero after each restart.
            let increase = total.checked_sub(old_total).unwrap_or(total);
            100.0 * increase.as_secs_f32() / (now - old_at).as_secs_f32().max(0.001)
        });
    }
}

impl ListedForeigner {
    fn label(&self, name: &str) -> Option<&str> {
        self.labels.as_ref()?.get(name).map(String::as_str)
    }

    fn name(&self) -> &str {
        self.names
            .first()
            .map_or(&self.id, |name| name.trim_start_matches('/'))
    }

    /// Returns the project, unless this is a container of `docker compose run`.
    fn project(&self) -> Option<&str> {
        self.label(Project::COMPOSE_LABEL)
            .filter(|name| !name.is_empty() && self.label(ONE_OFF_LABEL) != Some("True"))
    }
}

/// Looks for the control groups of the running containers that have none yet. Blocks.
fn find_cgroups(containers: &mut BTreeMap<String, MeteredContainer>) {
    let root = Path::new("/sys/fs/cgroup");
    let mut cgroups = None;
    for (id, container) in containers {
        if container.latest.is_running && container.cgroup.is_none() {
            container.cgroup = cgroups.get_or_insert_with(|| Cgroup::find_all(root)).remove(id);
        }
    }
}

/// Waits until the list of containers may differ from that at the Unix time `since_s`.
async fn next_change(engine: Engine, since_s: u64) {
    // The filter is `{"event":["create",…]}`, URL-encoded.
    let names = EVENTS.join("%22%2C%22");
    let path = format!("/events?since={since_s}&filters=%7B%22event%22%3A%5B%22{names}%22%5D%7D");

    let event = async {
        match engine.request(Method::GET, &path, None).await {
            // The end of the stream counts too: the engine has stopped.
            Ok(response) => drop(response.into_body().frame().await),
            Err(_) => sleep(RETRY_INTERVAL).await,
        }
    };
    let _without_an_event = timeout(LIST_INTERVAL, event).await;
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    const NODE: NodeId = NodeId([1; 32]);

    #[test]
    fn containers_of_agents_and_their_parked_originals_are_left_out() {
        let entries = json!([
            { "Id": "a", "Names": ["/agent"], "State": "running", "Labels": { NODE_LABEL: NODE } },
            { "Id": "b", "Names": ["/parked"], "State": "created", "Labels": { PARKED_LABEL: "" } },
            {
                "Id": "c", "Names": ["/wiki-db-1"], "State": "running",
                "Labels": { Project::COMPOSE_LABEL: "wiki" },
            },
            { "Id": "d", "Names": ["/pihole"], "State": "exited", "Labels": null },
        ]);
        let mut meter = ForeignMeter::new(NODE);

        meter.update(serde_json::from_value(entries).unwrap());

        let listed: Vec<_> = meter
            .containers
            .values()
            .map(|MeteredContainer { latest, .. }| {
                (latest.name.as_str(), latest.project.as_deref(), latest.is_running)
            })
            .collect();
        assert_eq!(listed, [("wiki-db-1", Some("wiki"), true), ("pihole", None, false)]);
    }

    #[test]
    fn stopped_container_loses_its_readings() {
        let list = |state: &str| {
            serde_json::from_value(json!([{ "Id": "a", "Names": ["/a"], "State": state }])).unwrap()
        };
        let mut meter = ForeignMeter::new(NODE);
        meter.update(list("running"));
        meter.containers.get_mut("a").unwrap().latest.memory_kib = Some(7);

        meter.update(list("running"));
        assert_eq!(meter.containers["a"].latest.memory_kib, Some(7));

        meter.update(list("exited"));
        assert_eq!(meter.containers["a"].latest.memory_kib, None);
    }

    #[test]
    fn cpu_usage_needs_two_readings_and_survives_a_restart() {
        let mut container = MeteredContainer::default();
        let start = Instant::now();

        let percents = [(0, 60), (4, 62), (8, 1)].map(|(after_s, total_s)| {
            let now = start + Duration::from_secs(after_s);
            container.record_cpu_time(Some(Duration::from_secs(total_s)), now);
            container.latest.cpu_percent
        });

        assert_eq!(percents, [None, Some(50.0), Some(25.0)]);
    }
}
