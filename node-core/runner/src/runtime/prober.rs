//! Probes of an instance, on its own computer.
//!
//! The node polls each prober once a second. A poll starts a *round* for each service that is due:
//! a task that looks at the service's sockets, and sends the requests. The requests go straight to
//! the server, so the gateway neither counts them nor takes them for clients.

mod tracker;

use std::{
    collections::BTreeMap,
    net::{Ipv4Addr, Ipv6Addr, SocketAddr},
    sync::{Arc, atomic::Ordering},
    time::{Duration, Instant},
};

use covey_node_logic::node::ProbeOrders;
use covey_os::{clock, task::Task};
use covey_types::agent::{
    AgentSpec, Port, Runtime, ServicePhase, ServiceStatus,
    probe::{
        AnswerKind, LearnedAnswer, PortUse, ProbeAnswer, ProbePlan, ProbeState, ProbeStatus,
        ProbeTarget,
    },
};
use futures::{FutureExt as _, future::join_all};
use tokio::net::TcpStream;
use tracing::Instrument as _;

use self::tracker::{PortTracker, ProbeResult, search_interval};
use super::{instance::Instance, workload::ServiceSockets};
use crate::{
    probe::{LatestResponses, await_close, get_within},
    span::agent_span,
};

/// Time after the start of a service in which the host looks for its web port.
const SEARCH_TIME: Duration = Duration::from_mins(15);
/// Delay of a timeout from which the node itself counts as stalled.
const MAX_LATENESS: Duration = Duration::from_secs(2);

/// Probes of all services of an instance.
#[derive(Debug)]
pub(crate) struct Prober {
    spec: Arc<AgentSpec>,
    /// Rules from which `plans` were made.
    rules: Vec<String>,
    plans: BTreeMap<String, ProbePlan>,
    /// State of each service, with its round in progress, which returns the next state.
    services: BTreeMap<String, (ServiceProbes, Option<Task<ServiceProbes>>)>,
}

/// Probes of one run of a service, or of one port of a program.
#[derive(Clone, Debug)]
struct ServiceProbes {
    spec: Arc<AgentSpec>,
    name: String,
    plan: ProbePlan,
    trackers: BTreeMap<Option<u16>, PortTracker>,
    /// Value of [`ServiceStatus::restarts`] in this run.
    restarts: u32,
    ready_at: Option<Instant>,
    /// Time of the next search for a web port; `None` if the plan has one, or the search is over.
    search_at: Option<Instant>,
}

impl Prober {
    /// Creates the prober of an instance; `None` if the agent has nothing to probe.
    pub(crate) fn new(spec: &AgentSpec) -> Option<Self> {
        let plans = spec.probe_plans(&[]);
        if plans.is_empty() {
            return None;
        }

        Some(Self {
            spec: Arc::new(spec.clone()),
            rules: Vec::new(),
            plans,
            services: BTreeMap::new(),
        })
    }

    /// Returns the status of each probed port.
    pub(crate) fn statuses(&self) -> Vec<ProbeStatus> {
        let trackers = self
            .services
            .values()
            .flat_map(|(service, _)| service.trackers.values());
        trackers.map(|tracker| tracker.status.clone()).collect()
    }

    /// Returns the addresses of each port whose latest probe got a page or a redirect. The port at
    /// which people open the agent comes first.
    pub(crate) fn web_servers(&self) -> Vec<Vec<SocketAddr>> {
        let served =
            Port::first_http(&self.spec.ports).map(|port| ProbeTarget::of_port(&self.spec, port));

        let mut trackers: Vec<&PortTracker> = self
            .services
            .values()
            .flat_map(|(service, _)| service.trackers.values())
            .filter(|it| it.status.answer.and_then(ProbeAnswer::kind) == Some(AnswerKind::Page))
            .collect();
        trackers.sort_by_key(|tracker| served.as_ref() != Some(&tracker.status.target));
        trackers.iter().map(|tracker| tracker.addresses.clone()).collect()
    }

    /// Collects the finished rounds, and starts those that are due.
    pub(crate) fn poll(
        &mut self,
        instance: &Arc<Instance>,
        orders: &ProbeOrders<'_>,
        clients: LatestResponses,
    ) {
        if self.rules != orders.rules {
            self.rules = orders.rules.to_vec();
            self.plans = self.spec.probe_plans(orders.rules);
            self.services
                .retain(|name, (service, _)| self.plans.get(name) == Some(&service.plan));
        }

        let statuses = instance
            .project()
            .map(|project| project.statuses())
            .unwrap_or_default();
        for (name, plan) in &self.plans {
            if is_halted(&self.spec, name, &statuses) {
                self.services.remove(name);
                continue;
            }

            // A service that an update has kept must be judged together with the new ones.
            let status = statuses.get(name);
            let is_ready = instance.is_ready.load(Ordering::Acquire)
                && status.is_none_or(|status| {
                    matches!(status.phase, ServicePhase::Running | ServicePhase::Unhealthy)
                });
            let restarts = status.map_or(0, |status| status.restarts);

            // Each run of a service gets the time for a start.
            let fresh =
                || (ServiceProbes::new(&self.spec, name, plan, restarts, orders.learned), None);
            let entry = self.services.entry(name.clone()).or_insert_with(fresh);
            if entry.0.restarts != restarts || (!is_ready && entry.0.ready_at.is_some()) {
                *entry = fresh();
            }

            let (service, round) = entry;
            if let Some(result) = round
                .as_mut()
                .filter(|task| task.is_finished())
                .and_then(|task| task.now_or_never())
            {
                *round = None;
                if let Ok(next) = result {
                    *service = next;
                }
            }
            if orders.is_kept {
                service.trackers.values_mut().for_each(PortTracker::relearn);
            }
            if is_ready && round.is_none() && !orders.is_suspended {
                *round = service.start_round(instance, clients);
            }
        }
    }
}

/// Returns `true` if a service has stayed at home or ended on purpose, or if one that serves at its
/// ports has ended so.
fn is_halted(spec: &AgentSpec, name: &str, statuses: &BTreeMap<String, ServiceStatus>) -> bool {
    let Runtime::Project(project) = &spec.runtime else {
        return false;
    };

    if project.home_services.contains(name) && !statuses.contains_key(name) {
        return true;
    }

    project.services.iter().any(|(other, service)| {
        match statuses.get(other).map(|status| status.phase) {
            Some(ServicePhase::Stopped) => other == name || service.network.owner() == Some(name),
            Some(ServicePhase::Finished) => other == name,
            _ => false,
        }
    })
}

impl ServiceProbes {
    fn new(
        spec: &Arc<AgentSpec>,
        name: &str,
        plan: &ProbePlan,
        restarts: u32,
        learned: &[LearnedAnswer],
    ) -> Self {
        let lacks_web_port = plan.ports.values().all(|usage| *usage == PortUse::Other);
        let mut service = Self {
            spec: Arc::clone(spec),
            name: name.to_owned(),
            plan: plan.clone(),
            trackers: BTreeMap::new(),
            restarts,
            ready_at: None,
            search_at: lacks_web_port.then(Instant::now),
        };
        for (port, usage) in &plan.ports {
            service.track(*port, *usage);
        }

        for answer in learned.iter().filter(|answer| answer.target.name == name) {
            let port = answer.target.port;

            // A web port that an earlier run had is missed even if this run never opens it.
            let was_web = answer.kind > AnswerKind::Listener && port.is_some();
            if lacks_web_port
                && was_web
                && !plan.ports.contains_key(&port)
                && service.found_port().is_none()
            {
                service.track(port, PortUse::LikelyWeb);
            }
            if let Some(tracker) = service.trackers.get_mut(&port)
                && answer
                    .path
                    .as_ref()
                    .is_none_or(|path| path == ProbeStatus::public_path(&plan.path))
            {
                tracker.status.expected = Some(answer.kind);
            }
        }
        service
    }

    fn track(&mut self, port: Option<u16>, usage: PortUse) {
        let status = ProbeStatus {
            target: ProbeTarget { name: self.name.clone(), port },
            path: (usage != PortUse::Other).then(|| self.plan.path.clone()),
            expected: None,
            answer: None,
            state: ProbeState::Pending,
            since: clock::wall(),
        };
        let start_timeout = Duration::from_millis(self.spec.limits.start_ms);
        self.trackers
            .insert(port, PortTracker::new(status, usage == PortUse::LikelyWeb, start_timeout));
    }

    /// Returns the web port that a search has added to those of the plan.
    fn found_port(&self) -> Option<u16> {
        *self
            .trackers
            .keys()
            .find(|port| !self.plan.ports.contains_key(*port))?
    }

    /// Starts a round, if one is due. `clients` have used the first HTTP port of the agent.
    fn start_round(
        &mut self,
        instance: &Arc<Instance>,
        clients: LatestResponses,
    ) -> Option<Task<Self>> {
        let now = Instant::now();
        let age = now - *self.ready_at.get_or_insert(now);
        let served =
            Port::first_http(&self.spec.ports).map(|port| ProbeTarget::of_port(&self.spec, port));

        let mut due = Vec::new();
        for (port, tracker) in &self.trackers {
            let is_served = served.as_ref() == Some(&tracker.status.target);
            if tracker.is_due(now, if is_served { clients } else { LatestResponses::default() }) {
                due.push(*port);
            }
        }

        let searches = self.search_at.is_some_and(|at| at <= now);
        if searches {
            self.search_at = (age < SEARCH_TIME).then(|| now + search_interval(age * 2));
        } else if due.is_empty() {
            return None;
        }

        let round = self.clone().run_round(Arc::clone(instance), due, searches);
        Some(Task::spawn(round.instrument(agent_span(&instance.name))))
    }

    async fn run_round(
        mut self,
        instance: Arc<Instance>,
        due: Vec<Option<u16>>,
        searches: bool,
    ) -> Self {
        let mut sockets = ServiceSockets::default();
        if let Some(project) = instance.project().filter(|_| !self.plan.ports.contains_key(&None)) {
            // An engine that does not answer, or a container that has ended, is reported elsewhere.
            let Some(found) = project.sockets(&self.name, searches).await else {
                return self;
            };
            sockets = found;
        }
        if searches {
            self.adopt_web_port(&sockets);
        }

        let mut probes = Vec::new();
        for (port, tracker) in &mut self.trackers {
            if due.contains(port) {
                probes.push(probe(tracker, &self.spec, &instance, &sockets));
            }
        }
        join_all(probes).await;
        self
    }

    /// Tracks the lowest web port of the service. A higher one replaces only a port that has never
    /// opened in this run, so that a port for metrics cannot stand in for an app that has died.
    fn adopt_web_port(&mut self, sockets: &ServiceSockets) {
        let mut candidates = sockets.web_ports.iter().copied();
        let Some(lowest) = candidates.find(|port| !self.plan.ports.contains_key(&Some(*port)))
        else {
            return;
        };

        if let Some(current) = self.found_port() {
            let has_passed = self
                .trackers
                .get(&Some(current))
                .is_some_and(|tracker| tracker.has_passed);
            if lowest >= current && (has_passed || sockets.is_listening(current) != Some(false)) {
                return;
            }
            self.trackers.remove(&Some(current));
        }

        tracing::debug!(service = %self.name, port = lowest, "found a web port to probe");
        self.track(Some(lowest), PortUse::LikelyWeb);
    }
}

/// Probes one port, and records the result unless Covey itself may have caused a failure.
async fn probe(
    tracker: &mut PortTracker,
    spec: &AgentSpec,
    instance: &Instance,
    sockets: &ServiceSockets,
) {
    let target = &tracker.status.target;
    let own_port = spec
        .ports
        .iter()
        .position(|port| ProbeTarget::of_port(spec, port) == *target);
    let is_listening = target.port.and_then(|port| sockets.is_listening(port));
    let addresses: Vec<SocketAddr> = match (target.port, &spec.runtime) {
        (Some(port), _) => sockets.address(port).into_iter().collect(),
        (None, Runtime::Endpoint { port, url: None }) => loopback(*port),
        (None, _) => own_port
            .and_then(|index| instance.ports().get(index))
            .map(|port| loopback(port.local.number))
            .unwrap_or_default(),
    };

    // A server that handles one request at a time declares its slowest one for the health check.
    let declared_ms = own_port.and_then(|index| spec.ports.get(index)?.health.timeout_ms);
    let limit = tracker.timeout().max(Duration::from_millis(declared_ms.unwrap_or(0)));

    let (at, wall, paused_before) = (Instant::now(), clock::wall(), instance.paused_time());
    let answer = match (&tracker.status.path, is_listening) {
        (_, Some(false)) => Some(ProbeAnswer::Closed),
        (Some(path), _) if !addresses.is_empty() => Some(
            get_within(limit, TcpStream::connect(addresses.as_slice()), "localhost", path).await,
        ),
        (None, _) if tracker.may_ban && !addresses.is_empty() => {
            Some(await_close(limit, TcpStream::connect(addresses.as_slice())).await)
        }
        (_, Some(true)) => Some(ProbeAnswer::Listening),
        (_, None) => None,
    };

    let paused = instance.paused_time().saturating_sub(paused_before);
    let has_failed = answer.is_some_and(|answer| answer.kind().is_none());
    if has_failed && is_disturbed(at.elapsed(), limit, paused) {
        tracing::debug!(port = %target, ?paused, "ignoring a probe that failed during a pause or a stall");
        return;
    }
    tracker.addresses = addresses;
    tracker.record(ProbeResult { answer, is_listening: is_listening == Some(true), at, wall });
}

/// Returns `true` if the node stalled during a probe, or snapshots took most of its time.
fn is_disturbed(elapsed: Duration, limit: Duration, paused: Duration) -> bool {
    elapsed > limit + MAX_LATENESS || paused > elapsed / 2
}

/// Returns both addresses at which a server of `localhost` may listen.
fn loopback(port: u16) -> Vec<SocketAddr> {
    vec![(Ipv4Addr::LOCALHOST, port).into(), (Ipv6Addr::LOCALHOST, port).into()]
}

#[cfg(test)]
mod tests {
    use covey_types::{
        Name,
        agent::{Project, ProjectService},
    };

    use super::*;

    #[test]
    fn long_pause_or_stall_excuses_a_failure_and_a_short_pause_does_not() {
        let [short, limit, late] = [1, 10, 15].map(Duration::from_secs);

        assert!(is_disturbed(limit, limit, limit));
        assert!(is_disturbed(late, limit, Duration::ZERO));
        assert!(!is_disturbed(limit, limit, short));
    }

    #[test]
    fn found_port_is_remembered_and_replaced_only_before_it_has_worked() {
        let project = Project {
            services: [("app".to_owned(), ProjectService::default())].into(),
            ..Project::default()
        };
        let spec = Arc::new(project.into_spec(Name::new("home").unwrap(), Vec::new()));
        let target = ProbeTarget { name: "app".to_owned(), port: Some(8123) };
        let learned =
            [LearnedAnswer { target, path: Some("/".to_owned()), kind: AnswerKind::Page }];
        let sockets = ServiceSockets {
            listeners: Some([9090].into()),
            web_ports: [9090].into(),
            ..ServiceSockets::default()
        };

        for (has_passed, port) in [(true, 8123), (false, 9090)] {
            let mut service =
                ServiceProbes::new(&spec, "app", &spec.probe_plans(&[])["app"], 0, &learned);
            let tracker = service.trackers.get_mut(&Some(8123)).unwrap();
            assert_eq!(tracker.status.expected, Some(AnswerKind::Page));
            tracker.has_passed = has_passed;

            service.adopt_web_port(&sockets);

            assert_eq!(service.found_port(), Some(port));
        }
    }
}
