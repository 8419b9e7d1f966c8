//! Commands that a person runs in a running agent, on any node.
//!
//! The node of the person keeps a session, which its clients write and read by commands. A tunnel
//! leads from there to the node of the agent, which checks the rights of the person.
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

/// Interval at which the node of the agent repeats its check of the rights, and at which it sends
/// an empty message if there is no output. A failure of that message reveals a closed tunnel.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);

/// Request to run a command in an agent.
///
/// The response is an `Option<String>` with the reason of a refusal. After `None`, the requester
/// sends `ExecInput`, and receives `Option<ExecOutput>`.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct ExecRequest {
    agent: Name,
    command: ExecCommand,
}

impl TunnelRequest for ExecRequest {
    const NAME: &'static str = "exec";
    const ROLE: Role = Role::Operator;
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
