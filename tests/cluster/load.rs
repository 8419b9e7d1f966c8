//! Mixed load for long tests: web requests, calls, proposals and events, each with a known result.

use std::time::Duration;

use covey_cluster::{Caller, Cluster, Node, builtin, eventually, site};
use serde_json::{Value, json};

use crate::services::Address;

const TIMEOUT: Duration = Duration::from_secs(90);
/// Names of the web services, and their numbers of replicas.
const SERVICES: [(&str, u32); 2] = [("photos", 1), ("films", 2)];

/// Client of a single node, with a separate counting agent, counter and type of events.
pub(crate) struct Client {
    name: String,
    caller: Caller,
    services: [Address; 2],
    /// Number of completed rounds.
    pub(crate) rounds: u64,
}

/// Starts the agents of the load, and returns a client for each node. The agent of a client prefers
/// the next node, so the agent moves while its client works.
pub(crate) fn start(cluster: &Cluster) -> Vec<Client> {
    for (name, replicas) in SERVICES {
        let mut spec = site(name);
        spec["replicas"] = json!(replicas);
        cluster.nodes[0].get("agent.start", &json!({ "spec": spec }));
    }
    let clients: Vec<Client> = cluster.nodes.iter().map(|node| Client::new(node, 0)).collect();
    for (client, host) in clients.iter().zip(cluster.nodes.iter().cycle().skip(1)) {
        let mut spec = builtin(&client.name, "counter");
        spec["handoff"] = json!({ "state": true });
        cluster.nodes[0].get("agent.start", &json!({ "spec": spec, "pin": host.id() }));
    }
    await_agents(cluster);
    clients
}

/// Waits until every node knows that all agents run.
pub(crate) fn await_agents(cluster: &Cluster) {
    for node in &cluster.nodes {
        eventually("all agents run", TIMEOUT, || {
            let agents = node.get("agent.list", &json!({}));
            let rows = agents.as_array().unwrap();
            let is_settled = |row: &Value| row["phase"] == "running" && row["moving_to"].is_null();
            let count = cluster.nodes[0].get("status.get", &json!({}))["agents_known"].take();
            let all_run = count == rows.len() && rows.iter().all(is_settled);
            all_run.then_some(()).ok_or_else(|| agents.to_string())
        });
    }
}

impl Client {
    /// Connects to the present process of `node`, and continues after `rounds`.
    pub(crate) fn new(node: &Node, rounds: u64) -> Self {
        Self {
            name: format!("tally-{}", node.name()),
            caller: node.caller().unwrap(),
            services: SERVICES.map(|(name, _)| Address::of(node, name)),
            rounds,
        }
    }

    /// Sends a request of each kind, without retries.
    pub(crate) fn round(&mut self) -> Result<(), String> {
        for service in &self.services {
            match service.get() {
                Ok((200, _)) => {}
                response => return Err(format!("web request of {}: {response:?}", self.name)),
            }
        }
        let round = self.rounds + 1;
        // The repetition of the previous call must get the stored response, also after a move.
        for count in [round, self.rounds.max(1)] {
            let call = json!({
                "name": self.name, "method": "add", "params": { "by": 1 },
                "key": count.to_string(), "timeout_ms": 30_000,
            });
            self.check_value("agent.call", &call, &json!(count))?;
        }
        let add = json!({ "counter": self.name, "by": 1, "key": format!("{}-{round}", self.name) });
        self.check_value("counter.add", &add, &json!(round.to_string()))?;
        let event = json!({ "type": "load.round", "correlation": self.name });
        self.ask("event.append", &json!({ "events": [event] }))?;
        self.rounds = round;
        Ok(())
    }

    /// Waits until `node` has the effects of every round, each once.
    pub(crate) fn check_effects(&self, node: &Node) {
        assert_eq!(node.call(&self.name, "get", TIMEOUT).unwrap()["value"], self.rounds);
        let counter = node.get("counter.get", &json!({ "counter": self.name }));
        assert_eq!(counter["found"]["value"], self.rounds.to_string());
        eventually(&format!("{} has the events of {}", node.name(), self.name), TIMEOUT, || {
            let read = |before: &Value| {
                let query = json!({
                    "kinds": ["load."], "correlation": self.name, "limit": 1_000, "before": before,
                });
                node.get("event.query", &query)
            };
            let pages = std::iter::successors(Some(read(&Value::Null)), |page| {
                page["next"].is_string().then(|| read(&page["next"]))
            });
            let count: usize = pages.map(|page| page["events"].as_array().unwrap().len()).sum();
            let is_complete = count as u64 == self.rounds;
            is_complete.then_some(()).ok_or_else(|| format!("{count} of {}", self.rounds))
        });
    }

    /// Executes a command on the node of the client.
    pub(crate) fn ask(&self, command: &str, arguments: &Value) -> Result<Value, String> {
        let result = self.caller.ask(command, arguments, TIMEOUT);
        result.map_err(|error| format!("{command} {arguments}: {error}"))
    }

    fn check_value(&self, command: &str, arguments: &Value, value: &Value) -> Result<(), String> {
        let reply = self.ask(command, arguments)?;
        if reply["value"] == *value { Ok(()) } else { Err(format!("{arguments}: {reply}")) }
    }
}
