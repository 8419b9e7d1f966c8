//! Calls to agents, and messages on topics.

use std::{collections::BTreeMap, process, time::Duration};

use serde::{Deserialize, Serialize, de::DeserializeOwned};
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use crate::{
    client::{Client, decode, millis},
    error::{Error, Result, text},
    locked,
    random::random_hex,
};

/// Errors after which no agent has seen the call, so that another may take it.
const NOT_DELIVERED: [&str; 4] = ["unknown_agent", "not_running", "unreachable", "busy"];
/// Time to look for an agent with a capability, which may be failing over.
const SEARCH_TIMEOUT: Duration = Duration::from_secs(10);
const SEARCH_INTERVAL: Duration = Duration::from_millis(200);

impl Client {
    /// Calls a method of an agent, and returns its result. Pass `()` for no parameters.
    ///
    /// # Errors
    ///
    /// `agent_error` if the method failed. After `interrupted` and `no_answer`, it may have run.
    pub async fn call<R: DeserializeOwned>(
        &self,
        target: impl Into<Target>,
        method: &str,
        params: impl Serialize,
    ) -> Result<R> {
        let params = serde_json::to_value(params)?;
        let answer: Answer = self.deliver("agent.call", target.into(), method, params).await?;
        decode(&answer.value, &format!("the result of {method}"))
    }

    /// Like [`Self::call`], but returns as soon as the message is in the agent's mailbox.
    ///
    /// # Errors
    ///
    /// If the delivery fails. An error of the method goes to the log of that agent.
    pub async fn notify(
        &self,
        target: impl Into<Target>,
        method: &str,
        params: impl Serialize,
    ) -> Result<()> {
        let params = serde_json::to_value(params)?;
        let _delivery: Value = self.deliver("agent.notify", target.into(), method, params).await?;
        Ok(())
    }

    /// Calls all agents with a capability, and returns their results by name.
    ///
    /// # Errors
    ///
    /// Only if Covey refuses the whole request.
    pub async fn broadcast<R: DeserializeOwned>(
        &self,
        capability: &str,
        method: &str,
        params: impl Serialize,
    ) -> Result<BTreeMap<String, Result<R>>> {
        let params = serde_json::to_value(params)?;
        let request = json!({ "capabilities": [capability], "method": method, "params": params });
        let outcomes: Vec<Outcome> = self.request("agent.broadcast", request).await?;

        let mut results = BTreeMap::new();
        for Outcome { name, answer, error } in outcomes {
            let result = match answer {
                Some(answer) => decode(&answer.value, &format!("the result of {name}.{method}")),
                None => Err(Error::from_api(&error).in_call(&name, method)),
            };
            results.insert(name, result);
        }
        Ok(results)
    }

    /// Sends a message to the current subscribers of a topic, and returns how many it reached.
    ///
    /// # Errors
    ///
    /// If the name of the topic is invalid, or the message is too large. Also if a subscriber could
    /// not take the message; the others have still got it.
    pub async fn publish(&self, topic: &str, body: impl Serialize) -> Result<usize> {
        #[derive(Deserialize)]
        struct Published {
            delivered: usize,
            #[serde(default)]
            failed: Vec<Outcome>,
        }

        let request = json!({ "topic": topic, "body": serde_json::to_value(body)? });
        let published: Published = self.request("topic.publish", request).await?;

        for Outcome { name, error, .. } in published.failed {
            // A subscriber that crashes or loses its computer must not take its publishers along.
            let error = Error::from_api(&error).in_call(&name, "topic.message");
            if error.code() != "interrupted" {
                return Err(error);
            }
        }
        Ok(published.delivered)
    }

    /// Sends a message to the first agent of `target` that takes it.
    async fn deliver<R: DeserializeOwned>(
        &self,
        command: &str,
        target: Target,
        method: &str,
        params: Value,
    ) -> Result<R> {
        let start = Instant::now();
        let patience = target.timeout.unwrap_or(SEARCH_TIMEOUT);
        let is_retried = target.is_retried && command == "agent.call";
        let (mut name, mut fallbacks) = match target.address {
            Address::Name(name) => (name, Vec::new()),
            Address::Capability(_) if target.key.is_some() || is_retried => {
                let message = "a key or a retry needs a name, to reach the same agent again";
                return Err(Error::with_code("bad_arguments", message));
            }
            Address::Capability(capability) => self.choose(&capability, patience).await?,
        };

        // Covey derives a key from the handled call's, which stays the same if that is repeated.
        let has_outer_key = self.origin.key.is_some() && self.origin.open_number().is_some();
        let key = match target.key {
            None if is_retried && !has_outer_key => Some(random_hex::<16>()?),
            key => key,
        };

        loop {
            let mut message = json!({
                "name": name,
                "method": method,
                "params": params,
                "timeout_ms": target.timeout.map(millis),
                "key": key,
            });
            if is_retried && let Some(members) = message.as_object_mut() {
                members.insert("retry".to_owned(), true.into());
            }

            let error = match self.request(command, message).await {
                Ok(reply) => return Ok(reply),
                Err(error) => error.in_call(&name, method),
            };

            let may_retry = NOT_DELIVERED.contains(&error.code()) && start.elapsed() < patience;
            match fallbacks.pop() {
                Some(next) if may_retry => name = next,
                _ => return Err(error),
            }
        }
    }

    /// Returns the running agent with a capability whose turn it is, and the other such agents.
    async fn choose(&self, capability: &str, patience: Duration) -> Result<(String, Vec<String>)> {
        #[derive(Deserialize)]
        struct Page {
            names: Vec<Value>,
        }

        let query = json!({ "limit": 1_000, "terms": [
            { "term": "capabilities", "all": [capability] },
            { "term": "state", "state": "running" },
        ]});
        let start = Instant::now();
        let mut names: Vec<String> = loop {
            let Page { names } = self.request("name.search", &query).await?;
            if !names.is_empty() {
                break names.iter().map(|name| text(name, "/id").to_owned()).collect();
            }
            if start.elapsed() >= patience {
                let message = format!("no agent runs with `--cap {capability}`");
                return Err(Error::with_code("unknown_agent", message));
            }
            sleep(SEARCH_INTERVAL).await;
        };

        // Short programs would all call the same agent if each began at zero.
        let mut turns = locked(&self.turns);
        let turn = turns.entry(capability.to_owned()).or_insert(process::id() as usize);
        *turn = turn.wrapping_add(1);
        Ok((names.remove(*turn % names.len()), names))
    }
}

#[derive(Deserialize)]
struct Answer {
    value: Value,
}

/// Outcome of a broadcast for one agent.
#[derive(Deserialize)]
struct Outcome {
    name: String,
    answer: Option<Answer>,
    #[serde(default)]
    error: Value,
}

/// Receiver and options of a call. A plain name converts to this type.
#[derive(Clone, Debug)]
#[must_use]
pub struct Target {
    address: Address,
    timeout: Option<Duration>,
    key: Option<String>,
    is_retried: bool,
}

#[derive(Clone, Debug)]
enum Address {
    Name(String),
    Capability(String),
}

impl Target {
    /// Selects the agent with this name.
    pub fn named(name: &str) -> Self {
        Self::new(Address::Name(name.to_owned()))
    }

    /// Selects one of the running agents with this capability. They take turns.
    pub fn capable(capability: &str) -> Self {
        Self::new(Address::Capability(capability.to_owned()))
    }

    /// Sets the time to wait for the answer, in place of the setting `calls.timeout`.
    pub fn timeout(self, timeout: Duration) -> Self {
        Self { timeout: Some(timeout), ..self }
    }

    /// Sets an idempotency key for a call by name: a retry with that key gets the first answer.
    pub fn key(self, key: &str) -> Self {
        Self { key: Some(key.to_owned()), ..self }
    }

    /// Lets Covey repeat a call by name through restarts and failovers, until its timeout. All
    /// attempts have one key, so the call changes the agent's state only once.
    pub fn retry(self) -> Self {
        Self { is_retried: true, ..self }
    }

    fn new(address: Address) -> Self {
        Self { address, timeout: None, key: None, is_retried: false }
    }
}

impl<Name: AsRef<str>> From<Name> for Target {
    fn from(name: Name) -> Self {
        Self::named(name.as_ref())
    }
}
