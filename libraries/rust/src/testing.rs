//! A cluster in memory, for the unit tests of agents.
//!
//! Its agents speak the real protocol. It serves calls, topics, locks and variables, and refuses
//! other commands with `unknown_command`.

mod coordination;
mod stored;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex},
    time::Duration,
};

use serde_json::{Value, json};
use tokio::{
    sync::mpsc,
    task::{JoinHandle, JoinSet},
    time::timeout,
};

use self::{coordination::Coordination, stored::Stored};
use crate::{
    BoxFuture,
    agent::Agent,
    client::{Client, Origin, Transport},
    connection::{Connection, LINE_CAPACITY, check_size},
    error::{Error, Result, text},
    locked,
};

/// Default of the setting `calls.timeout`.
const CALL_TIMEOUT_MS: u64 = 30_000;

/// A cluster in memory. Its agents end with the runtime of the test.
#[derive(Debug, Default)]
pub struct Cluster(Arc<Node>);

impl Cluster {
    /// Creates a cluster without agents.
    pub fn new() -> Self {
        Self::default()
    }

    /// Returns a client. Unlike a real one, it may also call `session.vote` and `auction.bid`.
    pub fn client(&self) -> Client {
        Client::new(self.0.clone())
    }

    /// Starts an agent. It replaces an agent of the same name and gets its state, as in a move.
    ///
    /// # Errors
    ///
    /// If the agent refuses to start, or can't read that state.
    pub async fn start(&self, name: &str, capabilities: &[&str], agent: Agent) -> Result<()> {
        let keeps_state = agent.state.is_some();
        let state = self.stop(name).await?.filter(|_| keeps_state);
        let topics = agent.topics.keys().cloned().collect();

        let (to_agent, input) = mpsc::channel(LINE_CAPACITY);
        let (output, from_agent) = mpsc::channel(LINE_CAPACITY);
        let (relayed, from_relay) = mpsc::channel(LINE_CAPACITY);
        let connection = Arc::new(Connection::new(&to_agent, None));
        let stored = Arc::new(Stored::new(state.clone()));
        let task = tokio::spawn(agent.serve(input, output));
        let relay = tokio::spawn(Arc::clone(&stored).relay(from_agent, relayed));
        tokio::spawn(serve_requests(self.0.clone(), connection.clone(), from_relay));

        let params = json!({ "keeps_state": keeps_state, "incremental": true });
        if ask(&connection, "initialize", &params).await.is_err() {
            return task.await.map_err(Error::new)?;
        }
        if let Some(state) = state {
            ask(&connection, "covey/restore", &json!({ "state": state })).await?;
        }
        if keeps_state {
            connection.notify("covey/ready", &Value::Null).await;
            // The answer shows that the agent is ready, and saves the changes that a test makes.
            if ask(&connection, "covey/flush", &Value::Null).await.is_err() {
                return task.await.map_err(Error::new)?;
            }
        }

        let capabilities = capabilities.iter().map(ToString::to_string).collect();
        let instance =
            Instance { connection, _input: to_agent, task, relay, stored, capabilities, topics };
        locked(&self.0.agents).insert(name.to_owned(), instance);
        Ok(())
    }

    /// Returns the saved state of an agent; `None` before its first change.
    pub fn state(&self, name: &str) -> Option<Value> {
        locked(&self.0.agents).get(name)?.stored.get()
    }

    /// Takes a lock from its holder, as if that holder had been frozen for too long.
    pub fn expire(&self, lock: &str) {
        self.0.coordination.expire(lock);
    }

    /// Stops an agent if it runs, and returns its state.
    async fn stop(&self, name: &str) -> Result<Option<Value>> {
        let Some(instance) = locked(&self.0.agents).remove(name) else {
            return Ok(None);
        };

        // The notices of this cluster have no numbers, so the agent finishes them all.
        instance.connection.notify("shutdown", &Value::Null).await;
        instance.task.await.map_err(Error::new)??;
        instance.relay.await.map_err(Error::new)??;
        Ok(instance.stored.get())
    }
}

#[derive(Debug, Default)]
struct Node {
    agents: Mutex<BTreeMap<String, Instance>>,
    coordination: Coordination,
}

#[derive(Debug)]
struct Instance {
    connection: Arc<Connection>,
    /// Keeps the input of the agent open.
    _input: mpsc::Sender<String>,
    task: JoinHandle<Result<()>>,
    relay: JoinHandle<Result<()>>,
    stored: Arc<Stored>,
    capabilities: BTreeSet<String>,
    topics: BTreeSet<String>,
}

impl Transport for Node {
    fn request<'a>(
        &'a self,
        command: &'a str,
        params: Value,
        _origin: &'a Origin,
    ) -> BoxFuture<'a, Result<Value>> {
        Box::pin(async move { self.execute(command, &params).await })
    }
}

impl Node {
    async fn execute(&self, command: &str, request: &Value) -> Result<Value> {
        match command {
            "agent.call" => self.call(text(request, "/name"), request).await,
            "agent.notify" => {
                let connection = self.connection(text(request, "/name"))?;
                connection.notify(text(request, "/method"), &request["params"]).await;
                Ok(json!({}))
            }
            "agent.broadcast" => Ok(self.broadcast(request).await),
            "name.search" => {
                let capability = text(request, "/terms/0/all/0");
                let names = self.names(|agent| agent.capabilities.contains(capability));
                let names: Vec<_> = names.iter().map(|name| json!({ "id": name })).collect();
                Ok(json!({ "names": names }))
            }
            // `Cluster::start` has subscribed the agent, so that a test can publish at once.
            "topic.subscribe" => Ok(Value::Null),
            "topic.publish" => {
                let subscribers =
                    self.names(|agent| agent.topics.contains(text(request, "/topic")));
                for name in &subscribers {
                    self.connection(name)?.notify("topic.message", request).await;
                }
                Ok(json!({ "delivered": subscribers.len() }))
            }
            "lease.acquire" => self.coordination.acquire(request).await,
            "lease.renew" => self.coordination.renew(request),
            "lease.release" => self.coordination.release(request),
            "variable.get" => Ok(self.coordination.get(request)),
            "variable.set" => self.coordination.set(request),
            _ => {
                Err(Error::with_code("unknown_command", format!("a test cluster lacks {command}")))
            }
        }
    }

    async fn call(&self, name: &str, request: &Value) -> Result<Value> {
        let connection = self.connection(name)?;
        let limit =
            Duration::from_millis(request["timeout_ms"].as_u64().unwrap_or(CALL_TIMEOUT_MS));

        let answer = timeout(limit, ask(&connection, text(request, "/method"), &request["params"]));
        let value = answer
            .await
            .map_err(|elapsed| Error::with_code("no_answer", elapsed))??;
        check_size(&value.to_string())
            .map_err(|size| Error::with_code("answer_too_large", size))?;
        Ok(json!({ "value": value }))
    }

    async fn broadcast(&self, request: &Value) -> Value {
        let capability = text(request, "/capabilities/0");

        let mut outcomes = Vec::new();
        for name in self.names(|agent| agent.capabilities.contains(capability)) {
            outcomes.push(match self.call(&name, request).await {
                Ok(answer) => json!({ "name": name, "answer": answer }),
                Err(error) => json!({ "name": name, "error": to_api(&error) }),
            });
        }
        outcomes.into()
    }

    fn connection(&self, name: &str) -> Result<Arc<Connection>> {
        match locked(&self.agents).get(name) {
            Some(agent) => Ok(Arc::clone(&agent.connection)),
            None => Err(Error::with_code("unknown_agent", format!("there is no agent {name}"))),
        }
    }

    fn names(&self, is_wanted: impl Fn(&Instance) -> bool) -> Vec<String> {
        let agents = locked(&self.agents);
        agents
            .iter()
            .filter(|(_, agent)| is_wanted(agent))
            .map(|(name, _)| name.clone())
            .collect()
    }
}

/// Answers the requests of one agent.
async fn serve_requests(
    node: Arc<Node>,
    connection: Arc<Connection>,
    mut lines: mpsc::Receiver<String>,
) {
    let mut requests = JoinSet::new();
    while let Some(message) = connection.receive(&mut lines).await {
        let Some(id) = message.id else { continue };
        let (node, connection) = (Arc::clone(&node), Arc::clone(&connection));

        requests.spawn(async move {
            let outcome = match node.execute(&message.method, &message.params).await {
                Ok(result) => Ok(result.to_string()),
                Err(error) => Err(json!({ "data": to_api(&error) })),
            };
            connection.answer(id, outcome).await;
        });
    }
}

/// Calls a method of an agent.
async fn ask(connection: &Connection, method: &str, params: &Value) -> Result<Value> {
    let answer = connection.exchange(method, params, &Origin::default()).await?;
    match answer.error {
        Some(remote) => Err(Error::from_api(&json!({ "code": "agent_error", "remote": remote }))),
        None => Ok(answer.result),
    }
}

/// Returns an error in the format of the HTTP API.
fn to_api(error: &Error) -> Value {
    match error.details() {
        Value::Null => json!({ "code": error.code(), "what": error.to_string() }),
        details => details.clone(),
    }
}
