//! Snapshots that this node takes at the request of a member.

use std::time::Duration;

use covey_types::{Name, agent::Version, certificate::Role};
use serde::{Deserialize, Serialize};

use crate::{
    base::Base,
    rpc::{NodeRpc, PeerQuery},
};

/// Request to snapshot the folder of an agent. The response is the version of the folder, if the
/// member has one.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct SnapshotQuery(pub(crate) Name);

impl PeerQuery for SnapshotQuery {
    const NAME: &'static str = "snapshot";
    const ROLE: Role = Role::Operator;
    // The snapshot may read hundreds of gigabytes from a slow disk.
    const TIMEOUT: Duration = Duration::from_hours(1);
    type Response = Result<Option<Version>, String>;
}

/// Answers the queries of this module.
pub(crate) fn start(base: &Base, rpc: &NodeRpc) {
    let host = base.host.clone();
    rpc.register(move |_, SnapshotQuery(name)| {
        let host = host.clone();
        async move {
            let result = host.snapshot_now(&name).await.map_err(|error| error.to_string());
            let version = host.catalog(&name).folder.as_ref().map(|folder| folder.version.clone());
            Some(result.map(|()| version))
        }
    });
}

#[cfg(test)]
mod tests {
    use crate::rpc::check_corpus;

    #[test]
    fn query_keeps_its_encoding() {
        check_corpus::<super::SnapshotQuery>();
    }
}
