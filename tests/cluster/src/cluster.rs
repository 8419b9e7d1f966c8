//! Clusters of paired nodes.

use std::{sync::Arc, time::Duration};

use serde_json::{Value, json};

use crate::{Lan, Node, eventually};

/// Timeout of each pairing step on a busy machine; a separate test measures the duration of
/// pairing.
const STEP_TIMEOUT: Duration = Duration::from_secs(30);

/// Members of one cluster on one network.
#[derive(Debug)]
pub struct Cluster {
    /// Network of the members.
    pub lan: Arc<Lan>,
    /// Members `a`, `b` and so on, on hosts 1 and up; the first founded the cluster.
    pub nodes: Vec<Node>,
}

impl Cluster {
    /// Returns a cluster of `size` operators, on a network with `strangers` additional hosts that
    /// run no node.
    ///
    /// Every member runs programs of the other members. Returns `None` if network namespaces are
    /// not available.
    #[must_use]
    pub fn new(size: u8, strangers: u8) -> Option<Self> {
        Some(Self::with_role("operator", size, Lan::new(size + strangers)?))
    }

    /// Returns a cluster of `size` admins, on a network without additional hosts.
    #[must_use]
    pub fn of_admins(size: u8) -> Option<Self> {
        Some(Self::with_role("admin", size, Lan::new(size)?))
    }

    /// Returns a cluster of `size` admins on a network with a router.
    #[must_use]
    pub fn with_router(size: u8) -> Option<Self> {
        Some(Self::with_role("admin", size, Lan::with_router(size)?))
    }

    fn with_role(role: &str, size: u8, lan: Arc<Lan>) -> Self {
        let mut nodes: Vec<_> = (1..=size)
            .zip('a'..)
            .map(|(host, name)| Node::new(&lan, host, &name.to_string(), "programs = \"cluster\""))
            .collect();
        nodes.iter_mut().for_each(Node::launch);
        nodes.iter_mut().for_each(Node::await_endpoint);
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
        let node_count = u64::try_from(self.nodes.len()).ok();
        // The nodes are checked one after another: reported loads change every second, so all nodes
        // are seldom converged at the same moment.
        for node in &self.nodes {
            eventually("the node sees all members alive and in sync", STEP_TIMEOUT, || {
                let status = node.get("status.get", &json!({}));
                let count = |field| status.get(field).and_then(Value::as_u64);
                if count("nodes_alive") == node_count && count("converged") == node_count {
                    Ok(())
                } else {
                    Err(format!("{} says {status}", node.name()))
                }
            });
        }
    }

    /// Index of the node with this id.
    ///
    /// # Panics
    ///
    /// If no node has this id.
    #[must_use]
    pub fn index_of(&self, id: &str) -> usize {
        let index = self.nodes.iter().position(|node| node.id() == id);
        index.unwrap_or_else(|| panic!("{id:?} is none of the nodes"))
    }

    /// Starts an agent from the first node and waits until every node can call it.
    ///
    /// # Panics
    ///
    /// If the start is rejected, or the agent does not answer in time.
    pub fn run(&self, spec: &Value, pin: Option<&Node>) {
        let Some(first) = self.nodes.first() else { panic!("there is no node") };
        let pin = pin.map(Node::id);
        drop(first.get("agent.start", &json!({ "spec": spec, "pin": pin })));
        let name = spec.get("name").and_then(Value::as_str).unwrap_or_default();
        for node in &self.nodes {
            eventually(&format!("{} hears {name}", node.name()), STEP_TIMEOUT, || {
                node.call(name, "where", STEP_TIMEOUT).map_err(|error| error.text)
            });
        }
    }
}

/// Pairs two nodes: `joiner` requests to join, both show the same code, `host` accepts.
///
/// # Panics
///
/// If a step takes too long or the codes differ.
pub fn pair(joiner: &Node, host: &Node) {
    pair_as("operator", joiner, host);
}

/// Pairs two nodes; `joiner` gets this role.
fn pair_as(role: &str, joiner: &Node, host: &Node) {
    let pairing = |node: &Node| node.get("pairing.get", &json!({}));
    let find_row = |rows: Option<&Value>, id: &str| {
        let rows = rows.and_then(Value::as_array).map(Vec::as_slice).unwrap_or_default();
        rows.iter().find(|row| row.get("node").and_then(Value::as_str) == Some(id)).cloned()
    };
    eventually(&format!("{} sees {} nearby", joiner.name(), host.name()), STEP_TIMEOUT, || {
        let view = pairing(joiner);
        find_row(view.get("nearby"), host.id()).ok_or(view.to_string())
    });
    drop(joiner.get("pairing.request", &json!({ "node": host.id() })));
    let description = format!("{} and {} show one code", joiner.name(), host.name());
    eventually(&description, STEP_TIMEOUT, || {
        let host_view = pairing(host);
        let joiner_view = pairing(joiner);
        let state = || format!("host: {host_view}; joiner: {joiner_view}");
        let request = find_row(host_view.get("requests"), joiner.id()).ok_or_else(state)?;
        let is_shown =
            joiner_view.pointer("/own_request/phase/kind").is_some_and(|phase| phase == "waiting");
        let codes_match = ["/digits", "/words"].into_iter().all(|part| {
            request.pointer(part)
                == joiner_view.get("own_request").and_then(|own_request| own_request.pointer(part))
        });
        if is_shown && codes_match { Ok(()) } else { Err(state()) }
    });
    drop(joiner.get("pairing.confirm", &json!({})));
    drop(host.get("pairing.accept", &json!({ "node": joiner.id(), "role": role })));
    for (node, peer) in [(joiner, host), (host, joiner)] {
        eventually(&format!("{} sees {} alive", node.name(), peer.name()), STEP_TIMEOUT, || {
            let row = node.member(peer.id());
            let is_alive = row.get("state").is_some_and(|state| state == "alive");
            if is_alive { Ok(()) } else { Err(row.to_string()) }
        });
    }
}
