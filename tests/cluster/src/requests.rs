//! Common requests with their defaults. A test sets further fields by struct update syntax.

use serde_json::Value;

use crate::{
    Node,
    api::{
        AcquireLease, AddToCounter, AppendEvents, AskModels, Broadcast, CallAgent, EventClass,
        LockKey, Metadata, MoveAgent, Name, NameToRegister, NewEvent, NewTaskRequest, ReadCounter,
        ReadVariable, Register, SetVariable, StartSession, SubmitTasks, TaskPriority,
    },
};

/// Returns `text` as the name of an agent, a lock or a variable.
///
/// # Panics
///
/// If the text is no valid name.
#[must_use]
pub fn named(text: &str) -> Name {
    Name::new(text).unwrap_or_else(|error| panic!("{text:?} is no name: {error}"))
}

/// Returns owned copies of `texts`.
#[must_use]
pub fn strings(texts: &[&str]) -> Vec<String> {
    texts.iter().map(|text| (*text).to_owned()).collect()
}

/// Call of a method of an agent.
#[must_use]
pub fn agent_call(agent: &str, method: &str, params: Value) -> CallAgent {
    CallAgent {
        name: named(agent),
        method: method.to_owned(),
        params,
        timeout_ms: Some(60_000),
        session: None,
        key: None,
        retry: false,
        traceparent: None,
    }
}

/// Call of a method of all agents with a capability.
#[must_use]
pub fn broadcast_to(capability: &str, method: &str) -> Broadcast {
    Broadcast {
        names: None,
        capabilities: Some(strings(&[capability])),
        method: method.to_owned(),
        params: Value::Null,
        timeout_ms: None,
        session: None,
        notice: None,
        key: None,
    }
}

/// Task for the method `work` of any agent with a capability.
#[must_use]
pub fn task_for(capability: &str, params: Value) -> NewTaskRequest {
    NewTaskRequest {
        capabilities: strings(&[capability]),
        method: "work".to_owned(),
        params,
        priority: TaskPriority::Normal,
        ttl_ms: None,
        timeout_ms: None,
        attempts: None,
        key: None,
        pay: None,
    }
}

/// Submission of tasks.
#[must_use]
pub fn submit_tasks(tasks: Vec<NewTaskRequest>) -> SubmitTasks {
    SubmitTasks { tasks, session: None, traceparent: None }
}

/// Request for a lock, without waiting.
#[must_use]
pub fn acquire_lock(lock: &str) -> AcquireLease {
    AcquireLease {
        lock: LockKey::lock(named(lock)),
        permits: None,
        session: None,
        lease_ms: None,
        wait_ms: None,
        key: None,
    }
}

/// Addition to a counter.
#[must_use]
pub fn add_to_counter(counter: &str, by: i64) -> AddToCounter {
    AddToCounter { counter: named(counter), by, scope: None, fence: None, key: None }
}

/// Linearizable read of a counter.
#[must_use]
pub fn get_counter(counter: &str) -> ReadCounter {
    ReadCounter { counter: named(counter), scope: None, stale: false }
}

/// Linearizable read of a variable.
#[must_use]
pub fn get_variable(variable: &str) -> ReadVariable {
    ReadVariable { variable: named(variable), scope: None, stale: false }
}

/// Unconditional write of a variable.
#[must_use]
pub fn set_variable(variable: &str, value: &str) -> SetVariable {
    SetVariable {
        variable: named(variable),
        scope: None,
        value: value.to_owned(),
        expected: None,
        fence: None,
        key: None,
    }
}

/// Claim of a name for the node itself.
#[must_use]
pub fn register_name(name: &str) -> Register {
    Register {
        names: vec![NameToRegister { name: named(name), metadata: Metadata::new() }],
        holder: None,
    }
}

/// Move of an agent; `None` only removes the preference for a node.
#[must_use]
pub fn move_agent(agent: &str, to: Option<&Node>) -> MoveAgent {
    MoveAgent { name: named(agent), to: to.map(Node::id), group: false, force: false }
}

/// Event of an application, without a body.
///
/// # Panics
///
/// If `kind` is no valid type of an event.
#[must_use]
pub fn append_event(kind: &str, correlation: Option<&str>) -> AppendEvents {
    let event = NewEvent {
        kind: kind.parse().unwrap_or_else(|error| panic!("{kind}: {error}")),
        body: serde_json::Map::new(),
        correlation: correlation.map(str::to_owned),
        parent: None,
    };
    AppendEvents { events: vec![event], class: EventClass::default() }
}

/// Start of a session, with options as pairs of name and value.
#[must_use]
pub fn session_of(protocol: &str, participants: &[&str], options: &[(&str, &str)]) -> StartSession {
    let options = options
        .iter()
        .map(|&(name, value)| (name.to_owned(), value.to_owned()));
    StartSession {
        protocol: protocol.to_owned(),
        participants: Some(strings(participants)),
        options: options.collect(),
        ..StartSession::default()
    }
}

/// Question to a model.
#[must_use]
pub fn ask_model(model: &str, question: &str) -> AskModels {
    AskModels { question: question.to_owned(), models: strings(&[model]), ..AskModels::default() }
}
