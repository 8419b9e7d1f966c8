//! Specifications of test agents.

use std::path::Path;

use base64::{Engine as _, engine::general_purpose::STANDARD};
use serde_json::{Value, json};

/// Runtime of a program that accepts messages.
fn json_rpc_runtime(command: &Value, files: &Value) -> Value {
    json!({ "kind": "program", "stdio": "json_rpc", "command": command, "files": files })
}

/// A program with the methods `where`, `say` and `crash`. With the argument `stillborn` it exits
/// during initialization.
#[must_use]
pub fn test_program(name: &str, arguments: &[&str]) -> Value {
    let program = STANDARD.encode(include_bytes!("../agents/pupil.py"));
    let command: Vec<_> = ["python3", "pupil.py"].iter().chain(arguments).collect();
    let files = json!([{ "path": "pupil.py", "contents": program }]);
    json!({
        "name": name,
        "runtime": json_rpc_runtime(&json!(command), &files),
        "restart": { "max_restarts": 3, "window_ms": 60_000, "backoff_ms": 50 },
    })
}

/// An idle shell program that answers every call with an empty result. Hundreds of these fit on a
/// small machine.
#[must_use]
pub fn bystander(name: &str) -> Value {
    let program = STANDARD.encode(include_bytes!("../agents/bystander.sh"));
    let files = json!([{ "path": "bystander.sh", "contents": program }]);
    json!({
        "name": name,
        "runtime": json_rpc_runtime(&json!(["sh", "bystander.sh"]), &files),
    })
}

/// A program that acquires the lock `ledger` (`take`) and writes the variable `page` under that
/// lock (`write`, with a token and a text).
#[must_use]
pub fn scribe(name: &str) -> Value {
    let program = STANDARD.encode(include_bytes!("../agents/scribe.py"));
    let files = json!([{ "path": "scribe.py", "contents": program }]);
    json!({
        "name": name,
        "runtime": json_rpc_runtime(&json!(["python3", "scribe.py"]), &files),
        "limits": { "handle_ms": 60_000 },
    })
}

/// A program with the capability `hear`. Its method `ask` forwards a request to the node, and the
/// program stores the messages that it receives.
#[must_use]
pub fn messenger(name: &str) -> Value {
    let program = STANDARD.encode(include_bytes!("../agents/messenger.py"));
    let files = json!([{ "path": "messenger.py", "contents": program }]);
    json!({
        "name": name,
        "runtime": json_rpc_runtime(&json!(["python3", "messenger.py"]), &files),
        "capabilities": ["hear"],
    })
}

/// A program of class `exclusive`. Ten times a second it appends process id, fencing token and time
/// to the file `ledger`; `write` writes the variable `page` under the token.
#[must_use]
pub fn keeper(name: &str, ledger: &Path) -> Value {
    let program = STANDARD.encode(include_bytes!("../agents/keeper.py"));
    let files = json!([{ "path": "keeper.py", "contents": program }]);
    json!({
        "name": name,
        "runtime": json_rpc_runtime(&json!(["python3", "keeper.py", ledger]), &files),
        "class": "exclusive",
        "limits": { "handle_ms": 2_000, "stop_ms": 2_000 },
    })
}

/// The session participant from the examples, with its rules as arguments.
#[must_use]
pub fn delegate(name: &str, rules: &[&str]) -> Value {
    let program = STANDARD.encode(include_bytes!("../../../examples/agents/delegate/agent.py"));
    let files = json!([{ "path": "agent.py", "contents": program }]);
    let command: Vec<&str> =
        ["python3", "agent.py"].into_iter().chain(rules.iter().copied()).collect();
    json!({
        "name": name,
        "runtime": json_rpc_runtime(&json!(command), &files),
    })
}

/// The session participant from the examples that queries a language model through the API at
/// `url`. `price` is in credits per 1,000 tokens.
#[must_use]
pub fn author(name: &str, url: &str, model: &str, role: &str, price: u64) -> Value {
    let program = STANDARD.encode(include_bytes!("../../../examples/agents/model/agent.py"));
    let files = json!([{ "path": "agent.py", "contents": program }]);
    let url = format!("OPENAI_BASE_URL={url}");
    let command = json!(["env", url, "python3", "agent.py", "--model", model, "--role", role]);
    json!({
        "name": name,
        "runtime": json_rpc_runtime(&command, &files),
        "metadata": { "credits_per_1000_tokens": price.to_string() },
    })
}

/// The worker from the examples. Executes tasks of the capability `work`, each in `task_seconds` seconds,
/// and appends each task to the file `effects` once.
#[must_use]
pub fn worker(name: &str, effects: &Path, task_seconds: f64) -> Value {
    let program = STANDARD.encode(include_bytes!("../../../examples/agents/worker/agent.py"));
    let files = json!([{ "path": "agent.py", "contents": program }]);
    let command = json!(["python3", "agent.py", effects, task_seconds.to_string()]);
    json!({
        "name": name,
        "capabilities": ["work"],
        "runtime": json_rpc_runtime(&json!(command), &files),
        "restart": { "max_restarts": 1_000, "window_ms": 60_000, "backoff_ms": 50 },
    })
}

/// Program for tasks of the capability `burst`: records each start in the file `starts_file`, then runs
/// for the requested `seconds`, or crashes on a `bad` task.
#[must_use]
pub fn clerk(name: &str, starts_file: &Path) -> Value {
    let program = STANDARD.encode(include_bytes!("../agents/clerk.py"));
    let files = json!([{ "path": "clerk.py", "contents": program }]);
    json!({
        "name": name,
        "capabilities": ["burst"],
        "runtime": json_rpc_runtime(&json!(["python3", "clerk.py", starts_file]), &files),
    })
}

/// A web service that answers a GET request with the id of its node.
#[must_use]
pub fn site(name: &str) -> Value {
    let program = STANDARD.encode(include_bytes!("../agents/site.py"));
    let files = json!([{ "path": "site.py", "contents": program }]);
    json!({
        "name": name,
        "runtime": { "kind": "program", "command": ["python3", "site.py"], "files": files },
        "ports": [{}],
    })
}

/// A web service that calls the agents `m2` and `m3` for each request, and submits a task to a
/// messenger.
#[must_use]
pub fn front(name: &str) -> Value {
    let program = STANDARD.encode(include_bytes!("../agents/front.py"));
    let files = json!([{ "path": "front.py", "contents": program }]);
    json!({
        "name": name,
        "runtime": json_rpc_runtime(&json!(["python3", "front.py"]), &files),
        "ports": [{}],
    })
}

/// A builtin agent.
#[must_use]
pub fn builtin(name: &str, agent: &str) -> Value {
    json!({ "name": name, "runtime": { "kind": "builtin", "agent": agent } })
}
