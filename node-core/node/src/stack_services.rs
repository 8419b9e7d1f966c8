//! Lets other members start or stop a single service of a stack that runs on this node.
//!
//! A stack is a Compose project that runs as one agent, and its services are its containers.

use std::time::Duration;

use covey_types::{Name, agent::ServiceAction, certificate::Role};
use serde::{Deserialize, Serialize};

use crate::{
    base::Base,
    rpc::{NodeRpc, PeerQuery},
};

/// Request for an action on a service. An error is a message for the user, with cause and remedy.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct ServiceActionQuery {
    pub(crate) stack: Name,
    pub(crate) service: String,
    pub(crate) action: ServiceAction,
}

impl PeerQuery for ServiceActionQuery {
    const NAME: &'static str = "service_action";
    const ROLE: Role = Role::Admin;
    // A database may be allowed many minutes to stop.
    const TIMEOUT: Duration = Duration::from_mins(30);
    type Response = Result<(), String>;
}

/// Answers the queries of this module.
pub(crate) fn start(base: &Base, rpc: &NodeRpc) {
    let host = base.host.clone();
    rpc.register(move |_, ServiceActionQuery { stack, service, action }| {
        let host = host.clone();
        async move { Some(host.act_on_service(&stack, &service, action).await) }
    });
}

#[cfg(test)]
mod tests {
    use crate::rpc::check_corpus;

    #[test]
    fn query_keeps_its_encoding() {
        check_corpus::<super::ServiceActionQuery>();
    }
}
