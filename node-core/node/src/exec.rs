//! Commands that a person runs in a running agent, on any node.
//!
//! This is Covey's `docker exec`, and it has two halves. On the person's node, `sessions` holds a
//! session through which the panel or the command line sends input and polls for output. A tunnel
//! leads from there to the agent's node, where `service` checks the person's rights and runs the
//! command.
//!
//! # Invariants
//!
//! - **X1 No new rights.** A command runs only while its requester may start the same agent on that
//!   node.
//! - **X2 No orphans.** A command ends with its agent, with its tunnel, and with its session.
//! - **X3 No silent gaps.** A reader that gets an exit status has got all output before it.

mod service;
mod sessions;

use std::time::Duration;

use covey_types::{Name, certificate::Role, exec::ExecCommand};
use serde::{Deserialize, Serialize};

use self::service::ExecService;
pub(crate) use self::sessions::ExecSessions;
pub use self::sessions::InputOutcome;
use crate::base::{Base, tunnel::TunnelRequest};

/// Interval at which the agent's node checks the requester's rights again. While there is no
/// output, it also sends a keep-alive at this interval, in order to notice a closed tunnel.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// Request to run a command in an agent.
///
/// The response is an `Option<String>`: the reason for a refusal, or `None` if the command runs.
/// The requester then sends `ExecInput`, and receives `Option<ExecOutput>`, where `None` is a
/// keep-alive.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct ExecRequest {
    agent: Name,
    command: ExecCommand,
}

impl TunnelRequest for ExecRequest {
    const NAME: &'static str = "exec";
    const ROLE: Role = Role::Admin;
}

/// Serves the commands of members, and returns the sessions of this node.
pub(crate) fn start(base: &Base) -> ExecSessions {
    let service = ExecService {
        host: base.host.clone(),
        requests: base.requests.clone(),
        consensus: base.consensus.clone(),
        node: base.id,
    };
    let sessions = ExecSessions::new(base, service.clone());

    base.tunnels.register(move |from, request: ExecRequest, tunnel| {
        service.clone().serve(from, request, tunnel)
    });

    sessions
}

#[cfg(test)]
mod tests {
    use std::fmt::Debug;

    use covey_types::{
        exec::{ExecInput, ExecOutput},
        wire,
    };
    use serde::{Serialize, de::DeserializeOwned};

    use super::ExecRequest;

    #[test]
    fn every_stored_request_is_read() {
        check_corpus::<ExecRequest>("exec_request");
    }

    #[test]
    fn every_stored_input_is_read() {
        check_corpus::<ExecInput>("exec_input");
    }

    #[test]
    fn every_stored_output_is_read() {
        check_corpus::<ExecOutput>("exec_output");
    }

    fn check_corpus<T: Debug + Serialize + DeserializeOwned>(name: &str) {
        let write = |message: &T| wire::to_bytes(message).unwrap();
        let read = |bytes| wire::from_bytes(bytes).ok();
        covey_simulator::corpus::check(name, |from| T::deserialize(from), write, read);
    }
}
