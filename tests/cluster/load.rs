//! Mixed load for long tests: web requests, calls, proposals and events, each with a known result.

use covey_cluster::{
    Address, AgentViewExt as _, Caller, Cluster, Node, TIMEOUT, add_to_counter, agent_call,
    api::{Builtin, CommandRequest, EventQuery},
    append_event, await_eq, await_state, builtin, get_counter, site, strings,
};
use serde_json::json;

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
        cluster.start(site(name).replicas(replicas));
    }
    let clients: Vec<Client> = cluster.nodes.iter().map(|node| Client::new(node, 0)).collect();
    for (client, host) in clients.iter().zip(cluster.nodes.iter().cycle().skip(1)) {
        let counter =
            builtin(&client.name, Builtin::Counter).with(|spec| spec.handoff.state = true);
        cluster.start(counter.on(host));
    }
    await_agents(cluster);
    clients
}

/// Waits until every node knows that all agents run.
pub(crate) fn await_agents(cluster: &Cluster) {
    for node in &cluster.nodes {
        await_state(
            "all agents run",
            || node.agents(),
            |agents| {
                let count = cluster.nodes[0].status().agents_known as usize;
                agents.len() == count
                    && agents
                        .iter()
                        .all(|agent| agent.is_running() && agent.moving_to.is_none())
            },
        );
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
            let mut call = agent_call(&self.name, "add", json!({ "by": 1 }));
            call.key = Some(count.to_string());
            let answer = self.request(&call)?;
            if answer.value != count {
                return Err(format!("{call:?}: {answer:?}"));
            }
        }

        let mut add = add_to_counter(&self.name, 1);
        add.key = Some(format!("{}-{round}", self.name));
        let sum = self.request(&add)?.value;
        if sum != round.to_string() {
            return Err(format!("{add:?}: {sum}"));
        }

        self.request(&append_event("load.round", Some(&self.name)))?;
        self.rounds = round;
        Ok(())
    }

    /// Waits until `node` has the effects of every round, each once.
    pub(crate) fn check_effects(&self, node: &Node) {
        assert_eq!(node.call(&self.name, "get").unwrap().value, self.rounds);
        assert_eq!(node.request(&get_counter(&self.name)).found.value, self.rounds.to_string());

        let query = EventQuery {
            kinds: Some(strings(&["load."])),
            correlation: Some(self.name.clone()),
            ..EventQuery::default()
        };
        let description = format!("{} has the events of {}", node.name(), self.name);
        await_eq(&description, || node.query_events(query.clone()).len() as u64, self.rounds);
    }

    /// Executes a command on the node of the client.
    pub(crate) fn request<R: CommandRequest>(&self, request: &R) -> Result<R::Reply, String> {
        let result = self.caller.request(request, TIMEOUT);
        result.map_err(|error| format!("{} of {}: {error}", R::COMMAND, self.name))
    }
}
