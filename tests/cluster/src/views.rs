//! Typed views of a node, and waits for their changes.
//!
//! A wait fails the test after [`TIMEOUT`](crate::TIMEOUT), and prints the last state.

use std::sync::Arc;

use crate::{
    Node,
    api::{
        AgentLogs, AgentPhase, AgentView, CoordinationView, EventKind, EventQuery, EventRecord,
        GetCoordination, GetPairing, GetStatus, GroupView, ListAgents, ListModels, ListNodes,
        ListSettings, LogLine, ModelCatalog, NodeId, NodeState, NodeView, PairingView, ProblemKind,
        ProblemView, StatusView, SyncReplicationState, Wall, Witness,
    },
    await_eq, await_ok, await_some, await_state, named,
};

/// Number of events or log lines in a request.
const PAGE_SIZE: u32 = 1_000;

/// Conditions that tests expect of an agent.
pub trait AgentViewExt {
    /// Returns `true` if the agent runs on any node.
    fn is_running(&self) -> bool;
    /// Returns `true` if the agent runs on `host`.
    fn runs_on(&self, host: &Node) -> bool;
    /// Returns the time of the newest snapshot, if a second node has a copy.
    fn copied_at(&self) -> Option<Wall>;
    /// Returns `true` if a standby has every acknowledged write, and may take over.
    fn is_in_sync(&self) -> bool;
}

impl AgentViewExt for AgentView {
    fn is_running(&self) -> bool {
        self.phase == Some(AgentPhase::Running)
    }

    fn runs_on(&self, host: &Node) -> bool {
        self.is_running() && self.node == Some(host.id())
    }

    fn copied_at(&self) -> Option<Wall> {
        self.data
            .as_ref()
            .filter(|data| !data.nodes.is_empty())
            .map(|data| data.taken)
    }

    fn is_in_sync(&self) -> bool {
        self.replication
            .as_ref()
            .is_some_and(|replication| replication.state == SyncReplicationState::InSync)
    }
}

impl Node {
    /// Returns the status of the node.
    #[must_use]
    pub fn status(&self) -> StatusView {
        self.request(&GetStatus {})
    }

    /// Waits until the status is as expected.
    pub fn await_status(&self, description: &str, is_expected: impl Fn(&StatusView) -> bool) {
        await_state(&self.describe(description), || self.status(), is_expected);
    }

    /// Waits until exactly `count` members are alive, including this node.
    pub fn await_alive(&self, count: usize) {
        self.await_status(&format!("{count} members are alive"), |status| {
            status.nodes_alive as usize == count
        });
    }

    /// Waits until the node has this witness.
    pub fn await_witness(&self, witness: Witness) {
        await_eq(&self.describe("the witness is known"), || self.status().witness, witness);
    }

    /// Waits for a problem of this kind, and returns the problem.
    pub fn await_problem(&self, kind: ProblemKind) -> ProblemView {
        await_ok(&self.describe(&format!("{kind:?} is reported")), || {
            let problems = Vec::from_iter(self.status().all_problems().cloned());
            problems
                .iter()
                .find(|problem| problem.kind == kind)
                .cloned()
                .ok_or(problems)
        })
    }

    /// Waits until no problem of this kind is open.
    pub fn await_no_problem(&self, kind: ProblemKind) {
        self.await_status(&format!("{kind:?} has ended"), |status| {
            status.all_problems().all(|problem| problem.kind != kind)
        });
    }

    /// Returns a member, as soon as this node knows the member.
    #[must_use]
    pub fn member(&self, id: NodeId) -> NodeView {
        await_some(&self.describe(&format!("{id} is a member")), || {
            self.request(&ListNodes {}).into_iter().find(|member| member.id == id)
        })
    }

    /// Waits until this node sees `peer` in `state`.
    pub fn await_member(&self, peer: &Self, state: NodeState) {
        let description = self.describe(&format!("{} changes its state", peer.name()));
        await_eq(&description, || self.member(peer.id()).state, state);
    }

    /// Returns the nodes nearby, and the requests to join.
    #[must_use]
    pub fn pairing(&self) -> PairingView {
        self.request(&GetPairing {})
    }

    /// Waits until this node has discovered `stranger`.
    pub fn await_nearby(&self, stranger: &Self) {
        await_state(
            &self.describe(&format!("{} is nearby", stranger.name())),
            || self.pairing().nearby,
            |nearby| nearby.iter().any(|row| row.node == stranger.id()),
        );
    }

    /// Returns all agents that this node knows.
    #[must_use]
    pub fn agents(&self) -> Vec<AgentView> {
        self.request(&ListAgents {})
    }

    /// Returns an agent, as soon as this node knows the agent.
    #[must_use]
    pub fn agent(&self, name: &str) -> AgentView {
        await_some(&self.describe(&format!("{name} is known")), || {
            self.agents().into_iter().find(|agent| agent.id.as_str() == name)
        })
    }

    /// Waits until an agent is as expected, and returns the agent. `description` continues a
    /// sentence that begins with the name.
    pub fn await_agent(
        &self,
        name: &str,
        description: &str,
        is_expected: impl Fn(&AgentView) -> bool,
    ) -> AgentView {
        let description = self.describe(&format!("{name} {description}"));
        await_state(&description, || self.agent(name), is_expected)
    }

    /// Waits until this node knows that an agent runs.
    pub fn await_running(&self, name: &str) -> AgentView {
        self.await_agent(name, "runs", AgentView::is_running)
    }

    /// Waits until this node knows that an agent runs on `host`.
    pub fn await_running_on(&self, name: &str, host: &Self) -> AgentView {
        self.await_agent(name, &format!("runs on {}", host.name()), |agent| agent.runs_on(host))
    }

    /// Returns the latest lines of an agent's log that contain `search`; all for an empty text.
    #[must_use]
    pub fn agent_log(&self, name: &str, search: &str) -> Vec<LogLine> {
        let search = (!search.is_empty()).then(|| search.to_owned());
        let request = AgentLogs {
            name: named(name),
            lines: Some(PAGE_SIZE),
            search,
            before: None,
            last_failure: false,
        };
        self.await_reply(&request).lines
    }

    /// Waits for a line with `text` in an agent's log, and returns the first such line.
    pub fn await_log_line(&self, name: &str, text: &str) -> LogLine {
        await_some(&self.describe(&format!("{name} logs {text:?}")), || {
            self.agent_log(name, text)
                .into_iter()
                .find(|line| line.text.contains(text))
        })
    }

    /// Returns the events of all pages of `query`.
    #[must_use]
    pub fn query_events(&self, mut query: EventQuery) -> Vec<Arc<EventRecord>> {
        query.limit = Some(PAGE_SIZE);

        let mut events = Vec::new();
        loop {
            let page = self.request(&query);
            events.extend(page.events.into_iter().map(|event| event.record));
            if page.next.is_none() {
                return events;
            }
            query.before = page.next;
        }
    }

    /// Returns the matching events, newest first.
    #[must_use]
    pub fn events(&self, is_match: impl Fn(&EventKind) -> bool) -> Vec<Arc<EventRecord>> {
        let mut events = self.query_events(EventQuery::default());
        events.retain(|event| is_match(event.payload.base_kind()));
        events
    }

    /// Waits for a matching event, and returns the newest.
    pub fn await_event(
        &self,
        description: &str,
        is_match: impl Fn(&EventKind) -> bool,
    ) -> Arc<EventRecord> {
        await_some(&self.describe(description), || self.events(&is_match).into_iter().next())
    }

    /// Returns the locks, barriers, counters and variables.
    #[must_use]
    pub fn coordination(&self) -> CoordinationView {
        self.request(&GetCoordination {})
    }

    /// Returns the Raft group, as soon as the node has a group.
    #[must_use]
    pub fn raft_group(&self) -> GroupView {
        await_some(&self.describe("a Raft group exists"), || self.coordination().group)
    }

    /// Waits until the Raft group is as expected.
    pub fn await_raft_group(&self, description: &str, is_expected: impl Fn(&GroupView) -> bool) {
        await_state(&self.describe(description), || self.raft_group(), is_expected);
    }

    /// Waits until the node knows a leader, and returns the leader.
    pub fn await_leader(&self) -> NodeId {
        await_some(&self.describe("a leader is known"), || self.raft_group().leader)
    }

    /// Waits until the Raft group reports `count` reachable voters. The group learns this later than
    /// the status does.
    pub fn await_reachable_voters(&self, count: u32) {
        self.await_raft_group(&format!("{count} voters are reachable"), |group| {
            group.voters_reachable == count
        });
    }

    /// Returns the value of a setting on this node.
    ///
    /// # Panics
    ///
    /// If no setting has this key.
    #[must_use]
    pub fn setting(&self, key: &str) -> String {
        let settings = self.request(&ListSettings {}).settings;
        let setting = settings.into_iter().find(|setting| setting.key == key);
        setting.unwrap_or_else(|| panic!("{key} is no setting")).value
    }

    /// Waits until a setting has `value` on this node.
    pub fn await_setting(&self, key: &str, value: &str) {
        await_eq(&self.describe(&format!("{key} is set")), || self.setting(key), value);
    }

    /// Returns the models of the cluster.
    #[must_use]
    pub fn catalog(&self) -> ModelCatalog {
        self.request(&ListModels {})
    }

    /// Waits until the node lists `count` models. A model counts once for each of its servers.
    pub fn await_models(&self, count: usize) {
        await_state(
            &self.describe(&format!("{count} models are served")),
            || self.catalog().models,
            |models| models.iter().filter(|model| model.node.is_some()).count() == count,
        );
    }

    /// Names this node in the description of a wait.
    pub(crate) fn describe(&self, description: &str) -> String {
        format!("as {} sees it, {description}", self.name())
    }
}
