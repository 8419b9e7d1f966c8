//! Projects whose engine does not answer.
//!
//! Their containers may still run, and can be neither stopped nor paused. If a project that writes
//! files started elsewhere, two copies could change its data, so it waits for its engine. Any other
//! project moves to another computer once its ports have stopped answering.

use std::{collections::BTreeMap, future::pending, path::PathBuf, time::Duration};

use covey_os::timer;
use covey_types::agent::{AgentSpec, ExitReason};
use futures::future::join_all;
use parking_lot::Mutex;
use tokio::time::Instant;

use crate::runtime::{
    container::{CHECK_INTERVAL, ENGINE_RESTART_TIMEOUT, engine::Engine},
    ports::AssignedPort,
};

/// Time for which the response to one project's ping also serves the others. It is below
/// [`CHECK_INTERVAL`], so that a project never relies on its own previous ping.
const PING_VALIDITY: Duration = Duration::from_secs(4);

/// Waits until the project should continue on another computer, and returns its exit reason.
pub(super) async fn until_given_up(
    engine: &Engine,
    spec: &AgentSpec,
    ports: &[AssignedPort],
) -> ExitReason {
    // Without a port, nothing shows whether the containers still work.
    let may_leave = !ports.is_empty()
        && !spec.keeps_state()
        && !spec.is_pinned()
        && spec.host_locations().is_empty()
        && spec.class.permits_duplicates();
    if !may_leave {
        return pending().await;
    }

    let mut last_response = Instant::now();
    while last_response.elapsed() < ENGINE_RESTART_TIMEOUT {
        timer::pause(CHECK_INTERVAL).await;
        if has_answered(engine).await || is_serving(ports).await {
            last_response = Instant::now();
        }
    }

    ExitReason::CannotRun { error: "the container engine does not answer".to_owned() }
}

/// Returns `true` if the engine has just answered a ping, or answers one now.
async fn has_answered(engine: &Engine) -> bool {
    /// Time of the latest response, by socket.
    static RESPONSES: Mutex<BTreeMap<PathBuf, Instant>> = Mutex::new(BTreeMap::new());

    let latest = RESPONSES.lock().get(&engine.socket).copied();
    if latest.is_some_and(|at| at.elapsed() < PING_VALIDITY) {
        return true;
    }

    let answers = engine.answers().await;
    if answers {
        RESPONSES.lock().insert(engine.socket.clone(), Instant::now());
    }
    answers
}

/// Returns `true` if any of the `ports` still answers.
async fn is_serving(ports: &[AssignedPort]) -> bool {
    let checks: Vec<_> = ports.iter().map(|port| port.local.check()).collect();
    join_all(checks).await.iter().any(Result::is_ok)
}
