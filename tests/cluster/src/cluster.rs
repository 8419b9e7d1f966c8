//! Clusters of paired nodes.

use std::{sync::Arc, time::Duration};

use serde_json::{Value, json};

use crate::{Lan, Node, eventually};

/// Timeout of each pairing step on a busy machine; a separate test measures the duration of
/// pairing.
const PATIENCE: Duration = Duration::from_secs(30);

/// Members of one cluster on one network.
#[derive(Debug)]
pub struct Cluster {
    /// Network of the members.
    pub lan: Arc<Lan>,
    /// Members `a`, `b` and so on, on hosts 1 and up; the first founded the cluster.
    pub nodes: Vec<Node>,
}

impl Cluster {
    /// Returns a cluster of `size` operators on a network with `strangers` more hosts; `None` if
    /// network namespaces are not available. Every member runs programs of the other members.
    #[must_use]
    pub fn new(size: u8, strangers: u8) -> Option<Self> {
        Some(Self::admitted_as("operator", size, Lan::new(size + strangers)?))
    }

    /// Returns a cluster of `size` admins, without strangers.
    #[must_use]
    pub fn of_admins(size: u8) -> Option<Self> {
        Some(Self::admitted_as("admin", size, Lan::new(size)?))
    }

    /// Returns a cluster of `size` admins on a network with a router.
    #[must_use]
    pub fn with_router(size: u8) -> Option<Self> {
        Some(Self::admitted_as("admin", size, Lan::with_router(size)?))
    }

    fn admitted_as(role: &str, size: u8, lan: Arc<Lan>) -> Self {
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
    /// If that takes longer than a busy machine explains.
    pub fn await_all(&self) {
        let all = u64::try_from(self.nodes.len()).ok();
        // Sequential: reported loads change every second, so all nodes are seldom converged at one
        // moment.
        for node in &self.nodes {
            eventually("it sees all alive and equal", PATIENCE, || {
                let status = node.get("status.get", &json!({}));
                let count = |field| status.get(field).and_then(Value::as_u64);
                if count("nodes_alive") == all && count("converged") == all {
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
    pub fn place_of(&self, id: &str) -> usize {
        let place = self.nodes.iter().position(|node| node.id() == id);
        place.unwrap_or_else(|| panic!("{id:?} is none of the nodes"))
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
            eventually(&format!("{} hears {name}", node.name()), PATIENCE, || {
                node.call(name, "where", PATIENCE).map_err(|error| error.text)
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
    let of = |rows: Option<&Value>, id: &str| {
        let rows = rows.and_then(Value::as_array).map(Vec::as_slice).unwrap_or_default();
        rows.iter().find(|row| row.get("node").and_then(Value::as_str) == Some(id)).cloned()
    };
    eventually(&format!("{} sees {} nearby", joiner.name(), host.name()), PATIENCE, || {
        let seen = pairing(joiner);
        of(seen.get("nearby"), host.id()).ok_or(seen.to_string())
    });
    drop(joiner.get("pairing.request", &json!({ "node": host.id() })));
    let what = format!("{} and {} show one code", joiner.name(), host.name());
    eventually(&what, PATIENCE, || {
        let asked = pairing(host);
        let asks = pairing(joiner);
        let state = || format!("asked: {asked}; asks: {asks}");
        let request = of(asked.get("requests"), joiner.id()).ok_or_else(state)?;
        let shown = asks.pointer("/own_request/phase/kind").is_some_and(|phase| phase == "waiting");
        let same = ["/digits", "/words"].into_iter().all(|part| {
            request.pointer(part) == asks.get("own_request").and_then(|ask| ask.pointer(part))
        });
        if shown && same { Ok(()) } else { Err(state()) }
    });
    drop(host.get("pairing.accept", &json!({ "node": joiner.id(), "role": role })));
    for (node, other) in [(joiner, host), (host, joiner)] {
        eventually(&format!("{} sees {} alive", node.name(), other.name()), PATIENCE, || {
            let row = node.member(other.id());
            let alive = row.get("state").is_some_and(|state| state == "alive");
            if alive { Ok(()) } else { Err(row.to_string()) }
        });
    }
}
