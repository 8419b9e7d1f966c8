//! Snapshots of the node for user interfaces, refreshed on demand and at a limited rate.
//!
//! These snapshots are called *views*. Building them blocks the event loop, so the loop only notes
//! that something has changed, and the views are rebuilt when a client asks for them or has
//! subscribed to them. This module also adds what the node's state machine doesn't know, such as
//! traffic and the questions that wait for a person's answer.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use covey_cluster_logic::questions::OpenQuestionView;
use covey_node_logic::{
    Node,
    node::{AgentView, NodeView, StatusView},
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
    /// Only measurements changed, such as round-trip times or the time since a peer was last heard.
    Metrics,
    /// Changes of state.
    State,
}

/// Counters at one moment; two samples yield rates.
#[derive(Debug)]
struct CounterSample {
    at: Instant,
    /// Number of calls that the agents of this node have handled.
    handled: u64,
    messages: MessageCounts,
}

/// Creates and publishes the views.
#[derive(Debug)]
pub(crate) struct ViewPublisher {
    views: watch::Sender<Arc<Views>>,
    /// Sequence number of the latest change in the name registry.
    names: watch::Sender<u64>,
    /// Most recent events, oldest first.
    events: BTreeMap<Stamp, Arc<EventRecord>>,
    /// Rates of the messages to and from each peer.
    traffic: Vec<TrafficView>,
    /// Load of the services that had traffic in the last minute.
    loads: BTreeMap<Name, AgentLoad>,
    /// Number of tools of each MCP server.
    tools: BTreeMap<Name, u32>,
    /// Counters at the last `update_counts`.
    last_sample: CounterSample,
    /// Largest change since the last refresh.
    change: ViewChange,
    takeovers: TakeoverCache,
    /// Access to the cluster state, from which the open questions are read.
    consensus: ConsensusHandle,
    refreshed_at: Instant,
    /// Duration of the last refresh.
    refresh_duration: Duration,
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
            last_sample: CounterSample {
                at: Instant::now(),
                handled: 0,
                messages: MessageCounts::new(),
            },
            change: ViewChange::State,
            takeovers: TakeoverCache::default(),
            consensus,
            refreshed_at: Instant::now(),
            refresh_duration: Duration::ZERO,
        };

        for event in events {
            views.add_event(event);
        }

        // Replace the incomplete views from above with real ones.
        views.current_views(node);
        views
    }

    /// Returns the channel of the views.
    pub(crate) fn views(&self) -> &watch::Sender<Arc<Views>> {
        &self.views
    }

    /// Subscribes to the sequence number of the latest change in the name registry.
    pub(crate) fn names(&self) -> watch::Receiver<u64> {
        self.names.subscribe()
    }

    /// Wakes the subscribers of `names` if `head`, the registry's latest sequence number, has
    /// changed.
    pub(super) fn names_changed(&self, head: u64) {
        self.names
            .send_if_modified(|last_head| std::mem::replace(last_head, head) != head);
    }

    /// Records a change for the next refresh.
    pub(super) fn changed(&mut self, change: ViewChange) {
        self.change = self.change.max(change);
    }

    /// Returns the status of the node and its cluster, and adds the open questions.
    fn status(&self, node: &Node, nodes: &[NodeView], agents: &[AgentView]) -> StatusView {
        let mut status = node.status_with(nodes, agents);
        status.questions = self.open_questions(&status);
        status.verdict = self.takeovers.verdict();
        status
    }

    /// Returns the views of the agents, and adds their traffic.
    fn agents(&self, node: &Node) -> Vec<AgentView> {
        let mut agents = node.agents();
        for agent in &mut agents {
            // All replicas of an MCP server share one entry in `tools`.
            let server = agent.replica_of.as_ref().unwrap_or(&agent.id);
            let tools = self.tools.get(server).copied();
            let load = self.loads.get(&agent.id).copied().unwrap_or_default();
            agent.traffic = load.view(agent.kind, tools);

            // Only traffic through a gateway is counted. Clients can bypass the gateway to reach a
            // compose stack or a container with published ports, so these counts may be too low.
            if let Some(traffic) = &mut agent.traffic
                && let Some(spec) = node.spec(&agent.id)
            {
                traffic.is_partial =
                    spec.compose_project().is_some() || spec.runtime.has_standalone_bindings();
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
        let Some(group) = self.consensus.group() else {
            return Vec::new();
        };

        let (questions, _revision) = group.read_local(|state| {
            state
                .questions()
                .iter_open()
                .filter(|question| question.plan.is_for(status.node, status.role))
                .map(OpenQuestionView::from)
                .collect()
        });
        questions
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
        let sample = CounterSample { at: Instant::now(), handled, messages: counts };
        let before = std::mem::replace(&mut self.last_sample, sample);
        let elapsed = self.last_sample.at.duration_since(before.at);

        let mut traffic = Vec::new();
        for (&peer, &(sent, received)) in &self.last_sample.messages {
            let (sent_before, received_before) =
                before.messages.get(&peer).copied().unwrap_or_default();
            let sent_per_s = per_second(sent_before, sent, elapsed);
            let received_per_s = per_second(received_before, received, elapsed);

            if sent_per_s > 0 || received_per_s > 0 {
                traffic.push(TrafficView { id: peer, sent_per_s, received_per_s });
            }
        }

        if traffic != self.traffic {
            self.traffic = traffic;
            self.changed(ViewChange::Metrics);
        }

        per_second(before.handled, handled, elapsed)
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
        Some(self.refreshed_at + min_interval.max(self.refresh_duration * Self::TIME_SHARE_DIVISOR))
    }

    /// Refreshes the views ahead of schedule, so that a client that made a change sees it by the
    /// time its response arrives. Does nothing without subscribers, or if refreshes would exceed
    /// their share of the event loop's time.
    pub(super) fn refresh(&mut self, node: &Node) {
        let has_subscribers = self.views.receiver_count() > 0;
        if has_subscribers
            && self.refreshed_at.elapsed() >= self.refresh_duration * Self::TIME_SHARE_DIVISOR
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
        let mut nodes = node.nodes();
        let mut agents = self.agents(node);
        self.takeovers.fill(node, &mut nodes, &mut agents);

        let views = Arc::new(Views {
            status: self.status(node, &nodes, &agents),
            nodes,
            agents,
            pairing: node.pairing(),
            events: self.events.values().cloned().collect(),
            traffic: self.traffic.clone(),
        });
        self.views.send_replace(Arc::clone(&views));

        self.change = ViewChange::Nothing;
        self.refreshed_at = Instant::now();
        self.refresh_duration = self.refreshed_at.duration_since(started_at);
        views
    }
}

/// Returns the rate of a counter that has grown from `before` to `after` within `elapsed`.
fn per_second(before: u64, after: u64, elapsed: Duration) -> u32 {
    let increase = u128::from(after.saturating_sub(before));
    let elapsed_ms = elapsed.as_millis().max(1);
    u32::try_from(increase * 1_000 / elapsed_ms).unwrap_or(u32::MAX)
}
