//! Clusters of paired nodes.

use std::sync::Arc;

use crate::{
    AgentProcess, Lan, Node, TestAgent,
    api::{
        Accept, ConfirmCode, NodeId, NodeState, OwnRequestPhase, RaftRole, RequestJoin, Role,
        Witness,
    },
    await_ok, await_state, move_agent, processes_of, require_root,
};

/// Members of one cluster on one network.
#[derive(Debug)]
pub struct Cluster {
    /// Network of the members.
    pub lan: Arc<Lan>,
    /// Members `a`, `b` and so on, on hosts 1 and up; the first founded the cluster.
    pub nodes: Vec<Node>,
}

impl Cluster {
    /// Returns a cluster of `size` admins, on a network with `strangers` additional hosts that
    /// run no node.
    ///
    /// Every member runs programs of the other members. Returns `None` if network namespaces are
    /// not available.
    #[must_use]
    pub fn new(size: u8, strangers: u8) -> Option<Self> {
        Some(Self::with_role(Role::Admin, size, Lan::new(size + strangers)?))
    }

    /// Returns a cluster of `size` admins on a network with a router.
    #[must_use]
    pub fn with_router(size: u8) -> Option<Self> {
        Some(Self::with_role(Role::Admin, size, Lan::with_router(size)?))
    }

    /// Returns a cluster of `size` admins that run without root, on a network with a router and
    /// `strangers` additional hosts.
    #[must_use]
    pub fn without_root(size: u8, strangers: u8) -> Option<Self> {
        require_root()?;
        let lan = Lan::with_router(size + strangers)?;
        let cluster =
            Self::prepared(Role::Admin, size, lan, |node| node.prepare_without_root(None));

        for node in &cluster.nodes {
            node.await_witness(Witness::Router);
        }
        Some(cluster)
    }

    fn with_role(role: Role, size: u8, lan: Arc<Lan>) -> Self {
        Self::prepared(role, size, lan, |_| {})
    }

    /// Starts and pairs the nodes; `prepare` is called with each node before its start.
    pub fn prepared(role: Role, size: u8, lan: Arc<Lan>, prepare: impl Fn(&mut Node)) -> Self {
        let mut nodes: Vec<_> = (1..=size)
            .zip('a'..)
            .map(|(host, name)| Node::new(&lan, host, &name.to_string(), "programs = \"cluster\""))
            .collect();
        nodes.iter_mut().for_each(prepare);
        start_all(&mut nodes);
        if let Some((first, others)) = nodes.split_first() {
            for other in others {
                pair_as(role, other, first);
            }
        }
        let cluster = Self { lan, nodes };
        cluster.await_all();
        cluster
    }

    /// Waits until every node reports all nodes as alive and converged.
    ///
    /// # Panics
    ///
    /// If a node does not report that state within the timeout.
    pub fn await_all(&self) {
        // Each pair is checked by itself: reported loads change every second, so all nodes are
        // seldom converged at the same moment.
        for node in &self.nodes {
            node.await_alive(self.nodes.len());
            for peer in self.nodes.iter().filter(|peer| peer.id() != node.id()) {
                let description = format!("{} is in sync with {}", node.name(), peer.name());
                crate::until(&description, || {
                    node.member(peer.id()).link.is_some_and(|link| link.converged)
                });
            }
        }
    }

    /// Index of the node with this id.
    ///
    /// # Panics
    ///
    /// If no node has this id.
    #[must_use]
    pub fn index_of(&self, id: NodeId) -> usize {
        let index = self.nodes.iter().position(|node| node.id() == id);
        index.unwrap_or_else(|| panic!("{id:?} is none of the nodes"))
    }

    /// Returns the nodes whose process runs.
    pub fn running(&self) -> impl Iterator<Item = &Node> {
        self.nodes.iter().filter(|node| node.is_running())
    }

    /// Starts an agent from the first node, without waiting for the agent.
    #[track_caller]
    pub fn start(&self, agent: TestAgent) {
        self.first().start_agent(agent);
    }

    /// Starts an agent from the first node, and waits until every node can call its method `where`.
    pub fn run(&self, agent: TestAgent) {
        let name = agent.name();
        self.start(agent);

        for node in &self.nodes {
            node.await_answer(&name, "where");
        }
    }

    /// Starts a web service on the first node, and waits until its page opens on every node.
    pub fn serve(&self, service: TestAgent) {
        let name = service.name();
        self.start(service.on(self.first()));

        for node in &self.nodes {
            node.await_page(&name);
        }
    }

    /// Moves an agent to the node after the one at `index`, and waits until all nodes know that.
    pub fn move_away_from(&self, index: usize, agent: &str) {
        let target = self.nodes.get(index + 1).unwrap_or_else(|| self.first());
        if target.await_running(agent).node != Some(target.id()) {
            target.await_reply(&move_agent(agent, Some(target)));
        }

        for node in &self.nodes {
            node.await_running_on(agent, target);
        }
    }

    /// Returns the index of the node that runs an agent, once all running nodes agree.
    #[must_use]
    pub fn host_index(&self, agent: &str) -> usize {
        let host = await_ok(&format!("all nodes know where {agent} runs"), || {
            let mut hosts: Vec<_> =
                self.running().map(|node| node.await_running(agent).node).collect();
            hosts.dedup();
            if let [Some(host)] = *hosts {
                Ok(host)
            } else {
                Err(hosts)
            }
        });
        self.index_of(host)
    }

    /// Waits until an agent has exactly `N` processes on all hosts together, and returns the processes.
    pub fn await_processes<const N: usize>(&self, agent: &str) -> [AgentProcess; N] {
        await_ok(&format!("{agent} has {N} processes"), || {
            processes_of(agent, &self.nodes).try_into()
        })
    }

    /// Returns the index of the leader, as the first node knows the leader.
    #[must_use]
    pub fn leader_index(&self) -> usize {
        self.index_of(self.first().await_leader())
    }

    /// Shortens the probation from 30 seconds to a second, and waits until all nodes vote.
    pub fn await_full_voter_set(&self) {
        self.first().configure(&["voters.probation=1s"]);
        self.await_voters(self.nodes.len());
    }

    /// Waits until every node reports `count` voters and a leader.
    pub fn await_voters(&self, count: usize) {
        for node in &self.nodes {
            node.await_raft_group(&format!("{count} members vote"), |group| {
                let voters = group.members.iter().filter(|member| member.role != RaftRole::Learner);
                voters.count() == count && group.leader.is_some()
            });
        }
    }

    /// Returns the node that founded the cluster.
    ///
    /// # Panics
    ///
    /// If the cluster has no node.
    #[must_use]
    pub fn first(&self) -> &Node {
        self.nodes
            .first()
            .unwrap_or_else(|| panic!("the cluster has no node"))
    }
}

/// Starts nodes at the same instant, and waits for their control endpoints.
pub fn start_all(nodes: &mut [Node]) {
    nodes.iter_mut().for_each(Node::launch);
    nodes.iter_mut().for_each(Node::await_endpoint);
}

/// Pairs two nodes: `joiner` requests to join, both show the same code, `host` accepts.
///
/// # Panics
///
/// If a step takes too long or the codes differ.
pub fn pair(joiner: &Node, host: &Node) {
    pair_as(Role::Admin, joiner, host);
}

/// Pairs two nodes; `joiner` gets this role.
pub fn pair_as(role: Role, joiner: &Node, host: &Node) {
    joiner.await_nearby(host);
    joiner.request(&RequestJoin { node: host.id() });

    let description = format!("{} and {} show one code", joiner.name(), host.name());
    let read_requests = || (joiner.pairing().own_request, host.pairing().requests);
    await_state(&description, read_requests, |(sent, received)| {
        let received = received.iter().find(|request| request.node == joiner.id());
        let (Some(sent), Some(received)) = (sent, received) else {
            return false;
        };
        sent.phase == OwnRequestPhase::Waiting
            && sent.digits.as_ref() == Some(&received.digits)
            && sent.words == received.words
    });

    joiner.request(&ConfirmCode {});
    host.request(&Accept { node: joiner.id(), role: Some(role) });
    joiner.await_member(host, NodeState::Alive);
    host.await_member(joiner, NodeState::Alive);
}
