//! Specifications of test agents.

use std::path::Path;

use crate::{
    Node, TestAgent,
    api::{Builtin, PartitionClass, PlacementStrategy, Port, RestartRule, Runtime},
};

/// A program with the methods `where`, `say` and `crash`. With the argument `stillborn` it exits
/// during initialization.
pub fn test_program(name: &str, arguments: &[&str]) -> TestAgent {
    let restart = RestartRule {
        max_restarts: 3,
        window_ms: 60_000,
        backoff_ms: 50,
        ..RestartRule::default()
    };
    python(name, "pupil.py", include_bytes!("../agents/pupil.py"), arguments)
        .json_rpc()
        .with(|spec| spec.restart = restart)
}

/// An idle shell program that answers every call with an empty result. Hundreds of these fit on a
/// small machine.
pub fn bystander(name: &str) -> TestAgent {
    TestAgent::program(name, &["sh", "bystander.sh"])
        .file("bystander.sh", include_bytes!("../agents/bystander.sh"))
        .json_rpc()
}

/// A program that acquires the lock `ledger` (`take`) and writes the variable `page` under that
/// lock (`write`, with a token and a text).
pub fn scribe(name: &str) -> TestAgent {
    python(name, "scribe.py", include_bytes!("../agents/scribe.py"), &[])
        .json_rpc()
        .with(|spec| spec.limits.handle_ms = 60_000)
}

/// A program with the capability `hear`. Its method `ask` forwards a request to the node, and the
/// program stores the messages that it receives.
pub fn messenger(name: &str) -> TestAgent {
    python(name, "messenger.py", include_bytes!("../agents/messenger.py"), &[])
        .json_rpc()
        .capabilities(&["hear"])
}

/// A program of class `exclusive`. Ten times a second it appends process id, fencing token and time
/// to the file `ledger`; `write` writes the variable `page` under the token.
pub fn keeper(name: &str, ledger: &Path) -> TestAgent {
    python(name, "keeper.py", include_bytes!("../agents/keeper.py"), &[&ledger.to_string_lossy()])
        .json_rpc()
        .class(PartitionClass::Exclusive)
        .with(|spec| {
            spec.limits.handle_ms = 2_000;
            spec.limits.stop_ms = Some(2_000);
        })
}

/// The session participant from the examples, with its rules as arguments.
pub fn delegate(name: &str, rules: &[&str]) -> TestAgent {
    let source = include_bytes!("../../../examples/agents/delegate/agent.py");
    python(name, "agent.py", source, rules).json_rpc()
}

/// The session participant from the examples that queries a language model through the API at
/// `url`. `price` is in credits per 1,000 tokens.
pub fn author(name: &str, url: &str, model: &str, role: &str, price: u64) -> TestAgent {
    let source = include_bytes!("../../../examples/agents/model/agent.py");
    let url = format!("OPENAI_BASE_URL={url}");
    let command = ["env", &url, "python3", "agent.py", "--model", model, "--role", role];

    let mut agent = TestAgent::program(name, &command).file("agent.py", source).json_rpc();
    agent
        .spec
        .metadata
        .insert("credits_per_1000_tokens".to_owned(), price.to_string().into());
    agent
}

/// The worker from the examples. Executes tasks of the capability `work`, each in `task_seconds` seconds,
/// and appends each task to the file `effects` once.
pub fn worker(name: &str, effects: &Path, task_seconds: f64) -> TestAgent {
    let source = include_bytes!("../../../examples/agents/worker/agent.py");
    let restart = RestartRule {
        max_restarts: 1_000,
        window_ms: 60_000,
        backoff_ms: 50,
        ..RestartRule::default()
    };
    python(name, "agent.py", source, &[&effects.to_string_lossy(), &task_seconds.to_string()])
        .json_rpc()
        .capabilities(&["work"])
        .with(|spec| spec.restart = restart)
}

/// Program for tasks of the capability `burst`: records each start in the file `starts_file`, then runs
/// for the requested `seconds`, or crashes on a `bad` task.
pub fn clerk(name: &str, starts_file: &Path) -> TestAgent {
    python(
        name,
        "clerk.py",
        include_bytes!("../agents/clerk.py"),
        &[&starts_file.to_string_lossy()],
    )
    .json_rpc()
    .capabilities(&["burst"])
}

/// A web service that answers a GET request with the id of its node.
pub fn site(name: &str) -> TestAgent {
    python(name, "site.py", include_bytes!("../agents/site.py"), &[]).ports([Port::default()])
}

/// A web service with a data folder, which stores numbered rows without a sync. `storage` is
/// `sqlite`, `mmap`, or `flood`, which overflows the queue of inotify.
pub fn row_store(name: &str, storage: &str) -> TestAgent {
    python(name, "rows.py", include_bytes!("../agents/rows.py"), &[storage])
        .ports([Port::default()])
        .keep_data()
}

/// A web service that calls the agents `m2` and `m3` for each request, and submits a task to a
/// messenger.
pub fn front(name: &str) -> TestAgent {
    python(name, "front.py", include_bytes!("../agents/front.py"), &[])
        .json_rpc()
        .ports([Port::default()])
}

/// A builtin agent.
pub fn builtin(name: &str, agent: Builtin) -> TestAgent {
    TestAgent::new(name, Runtime::Builtin { agent })
}

/// An agent that shares the model server at `port` on the host of `node`.
pub fn model_endpoint(name: &str, node: &Node, port: u16) -> TestAgent {
    TestAgent::new(name, Runtime::Endpoint { port, url: None })
        .serve_models()
        .with(|spec| spec.placement.strategy = PlacementStrategy::Pinned)
        .on(node)
}

fn python(name: &str, file: &str, source: &[u8], arguments: &[&str]) -> TestAgent {
    TestAgent::program(name, &[&["python3", file], arguments].concat()).file(file, source)
}
