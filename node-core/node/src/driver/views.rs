//! Snapshots of the node for user interfaces, refreshed on demand and at a limited rate.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use covey_cluster_logic::{cluster_state::ClusterState, questions::OpenQuestionView};
use covey_node_logic::{
    Node,
    node::{AgentView, StatusView},
};
use covey_raft::ConsensusHandle;
use covey_types::{Name, event::EventRecord, hlc::Stamp};
use tokio::{sync::watch, time::Instant};

use super::takeovers::TakeoverCache;
use crate::{
    base::views::{TrafficView, Views},
    observe::traffic::AgentLoad,
    rpc::MessageCounts,
};

/// Extent of the changes since the last refresh.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum ViewChange {
    /// No change.
    Nothing,
    /// Only metrics, such as silences and round trips.
    Metrics,
    /// Changes of state.
    State,
}

/// Creates and publishes the views.
#[derive(Debug)]
pub(crate) struct ViewPublisher {
    views: watch::Sender<Arc<Views>>,
    /// Number of the latest name change.
    names: watch::Sender<u64>,
    events: BTreeMap<Stamp, Arc<EventRecord>>,
    traffic: Vec<TrafficView>,
    /// Load of the services that had traffic in the last minute.
    loads: BTreeMap<Name, AgentLoad>,
    /// Number of tools of each MCP server.
    tools: BTreeMap<Name, u32>,
    /// Time of the last `update_counts`, with the number of handled calls and the message counts at
    /// that time.
    counts: (Instant, u64, MessageCounts),
    change: ViewChange,
    takeovers: TakeoverCache,
    /// Source of the questions to people.
    consensus: ConsensusHandle,
    refreshed_at: Instant,
    /// Duration of the last refresh.
    cost: Duration,
}

impl ViewPublisher {
    /// Maximum number of recent events in the views.
    const MAX_EVENTS: usize = 500;
    /// Minimum time between two refreshes: faster than a person reads a screen.
    const INTERVAL: Duration = Duration::from_millis(50);
    /// Minimum time between two refreshes if only metrics changed.
    const METRICS_INTERVAL: Duration = Duration::from_millis(500);
    /// Limits refreshes to a tenth of the event loop's time: the pause after a refresh is at least
    /// this multiple of its duration.
    const TIME_SHARE_DIVISOR: u32 = 10;

    pub(crate) fn new(
        node: &Node,
        events: &[Arc<EventRecord>],
        consensus: ConsensusHandle,
    ) -> Self {
        let mut views = Self {
            views: watch::Sender::new(Arc::new(Views {
                status: node.status(),
                nodes: Vec::new(),
                agents: Vec::new(),
                pairing: node.pairing(),
                events: Vec::new(),
                traffic: Vec::new(),
            })),
            names: watch::Sender::new(node.registry().changes().head()),
            events: BTreeMap::new(),
            traffic: Vec::new(),
            loads: BTreeMap::new(),
            tools: BTreeMap::new(),
            counts: (Instant::now(), 0, MessageCounts::new()),
            change: ViewChange::State,
            takeovers: TakeoverCache::default(),
            consensus,
            refreshed_at: Instant::now(),
            cost: Duration::ZERO,
        };
        for event in events {
            views.add_event(event);
        }
        views.current_views(node);
        views
    }

    /// Returns the channel of the views.
    pub(crate) fn views(&self) -> &watch::Sender<Arc<Views>> {
        &self.views
    }

    /// Returns the channel of the latest name change's number.
    pub(crate) fn names(&self) -> watch::Receiver<u64> {
        self.names.subscribe()
    }

    /// Notifies watchers of names if `head` is new.
    pub(super) fn names_changed(&self, head: u64) {
        self.names.send_if_modified(|last_head| std::mem::replace(last_head, head) != head);
    }

    /// Records a change for the next refresh.
    pub(super) fn changed(&mut self, change: ViewChange) {
        self.change = self.change.max(change);
    }

    /// Returns the status of the node and its cluster, with the questions, which only the shell knows.
    fn status(&self, node: &Node) -> StatusView {
        let mut status = node.status();
        status.questions = self.open_questions(&status);
        status
    }

    /// Returns the agents with their traffic, which only the shell knows.
    fn agents(&self, node: &Node) -> Vec<AgentView> {
        let mut agents = node.agents();
        for agent in &mut agents {
            let tools = self.tools.get(agent.replica_of.as_ref().unwrap_or(&agent.id)).copied();
            let load = self.loads.get(&agent.id).copied().unwrap_or_default();
            agent.traffic = load.view(agent.kind, tools);
            if let Some((traffic, spec)) = agent.traffic.as_mut().zip(node.spec(&agent.id)) {
                traffic.is_partial = spec.compose_project().is_some();
            }
        }
        agents
    }

    /// Updates the traffic of services, about once a second.
    pub(super) fn set_traffic(
        &mut self,
        loads: BTreeMap<Name, AgentLoad>,
        tools: BTreeMap<Name, u32>,
    ) {
        if loads != self.loads || tools != self.tools {
            self.loads = loads;
            self.tools = tools;
            self.changed(ViewChange::Metrics);
        }
    }

    /// Returns the open questions that the user of this node may answer.
    fn open_questions(&self, status: &StatusView) -> Vec<OpenQuestionView> {
        let Some(group) = self.consensus.group() else { return Vec::new() };
        let questions = |state: &ClusterState| {
            let open = state.questions().iter_open();
            let answerable = open.filter(|question| question.plan.is_for(status.node, status.role));
            answerable.map(OpenQuestionView::from).collect()
        };
        group.read_local(questions).0
    }

    /// Adds an event to the views.
    pub(super) fn add_event(&mut self, event: &Arc<EventRecord>) {
        self.events.insert(event.stamp, Arc::clone(event));
        if self.events.len() > Self::MAX_EVENTS {
            self.events.pop_first();
        }
    }

    /// Updates the message counters, about once a second. Returns the calls per second that were
    /// answered here since the last update.
    pub(super) fn update_counts(&mut self, handled: u64, counts: MessageCounts) -> u32 {
        let now = Instant::now();
        let (since, handled_before, before) =
            std::mem::replace(&mut self.counts, (now, handled, counts));
        let (_, _, counts) = &self.counts;
        let elapsed_ms = now.duration_since(since).as_millis().max(1);
        let per_s = |count: u64, before: u64| {
            let increase = u128::from(count.saturating_sub(before));
            u32::try_from(increase * 1_000 / elapsed_ms).unwrap_or(u32::MAX)
        };
        let traffic: Vec<TrafficView> = counts
            .iter()
            .map(|(peer, (sent, received))| {
                let before = before.get(peer).copied().unwrap_or_default();
                TrafficView {
                    id: *peer,
                    sent_per_s: per_s(*sent, before.0),
                    received_per_s: per_s(*received, before.1),
                }
            })
            .filter(|traffic| traffic.sent_per_s > 0 || traffic.received_per_s > 0)
            .collect();
        if traffic != self.traffic {
            self.traffic = traffic;
            self.changed(ViewChange::Metrics);
        }
        per_s(handled, handled_before)
    }

    /// Returns the time of the next refresh; `None` without subscribers or changes.
    pub(super) fn due(&self) -> Option<Instant> {
        if self.views.receiver_count() == 0 {
            return None;
        }
        let min_interval = match self.change {
            ViewChange::Nothing => return None,
            ViewChange::Metrics => Self::METRICS_INTERVAL,
            ViewChange::State => Self::INTERVAL,
        };
        Some(self.refreshed_at + min_interval.max(self.cost * Self::TIME_SHARE_DIVISOR))
    }

    /// Refreshes the views if they have subscribers and a refresh is cheap, so that a requester
    /// sees the change by the time the response arrives.
    pub(super) fn refresh(&mut self, node: &Node) {
        if self.views.receiver_count() > 0
            && self.refreshed_at.elapsed() >= self.cost * Self::TIME_SHARE_DIVISOR
        {
            self.current_views(node);
        }
    }

    /// Refreshes the views if anything changed, and returns them.
    pub(super) fn current_views(&mut self, node: &Node) -> Arc<Views> {
        if self.change == ViewChange::Nothing {
            return Arc::clone(&self.views.borrow());
        }
        let started_at = Instant::now();
        let nodes = node.nodes();
        let mut agents = self.agents(node);
        self.takeovers.fill(node, &nodes, &mut agents);
        let views = Arc::new(Views {
            status: self.status(node),
            nodes,
            agents,
            pairing: node.pairing(),
            events: self.events.values().cloned().collect(),
            traffic: self.traffic.clone(),
        });
        drop(self.views.send_replace(Arc::clone(&views)));
        self.change = ViewChange::Nothing;
        self.refreshed_at = Instant::now();
        self.cost = self.refreshed_at.duration_since(started_at);
        views
    }
}
