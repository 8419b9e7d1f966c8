//! Answers of an admin: a certificate for any member, and the key of the authority for an admin.

use std::time::Duration;

use covey_node_logic::{Command, Node};
use covey_os::clock;
use covey_types::{NodeId, certificate::Role};
use serde::{Deserialize, Serialize};

use super::{
    authority::{self, IssuedCertificate},
    files::{KeyName, TlsFiles},
    hosts::hosts_of,
};
use crate::{
    base::requests::RequestQueue,
    rpc::{NodeRpc, PeerQuery},
};

/// Query for a certificate. The admin chooses the names, so the sender cannot ask for others.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct CertificateQuery;

/// Query for the key of an authority, in PKCS #8.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct AuthorityKeyQuery {
    pub(super) authority: u64,
}

impl PeerQuery for CertificateQuery {
    const NAME: &'static str = "tls_certificate";
    const ROLE: Role = Role::Observer;
    const TIMEOUT: Duration = Duration::from_secs(2);
    type Response = IssuedCertificate;
}

impl PeerQuery for AuthorityKeyQuery {
    const NAME: &'static str = "tls_key";
    const ROLE: Role = Role::Admin;
    const TIMEOUT: Duration = Duration::from_secs(2);
    type Response = Vec<u8>;
}

/// Answers the queries of this module.
pub(super) fn register(rpc: &NodeRpc, requests: &RequestQueue, files: &TlsFiles) {
    let state = (requests.clone(), files.clone());
    rpc.register(move |member, _: CertificateQuery| issue(state.clone(), member));
    let state = (requests.clone(), files.clone());
    rpc.register(move |admin, query: AuthorityKeyQuery| {
        hand_out_key(state.clone(), admin, query.authority)
    });
}

async fn issue(
    (requests, files): (RequestQueue, TlsFiles),
    member: NodeId,
) -> Option<IssuedCertificate> {
    let read = move |node: &Node| {
        let authority = node.tls_authority()?;
        let hosts = hosts_of(node, member, &authority.domains);
        Some((KeyName { cluster: node.cluster(), authority: authority.id }, authority, hosts))
    };
    let (name, authority, hosts) = requests.read(read).await.ok()??;
    let key = files.read_key(name).await?;
    let result = authority::issue(&authority, &key, hosts, clock::wall());
    result.inspect_err(|error| tracing::warn!(%error, "cannot issue a certificate")).ok()
}

async fn hand_out_key(
    (requests, files): (RequestQueue, TlsFiles),
    admin: NodeId,
    authority: u64,
) -> Option<Vec<u8>> {
    let read = |node: &Node| (node.id(), node.cluster());
    let (me, cluster) = requests.read(read).await.ok()?;
    let key = files.read_key(KeyName { cluster, authority }).await?;
    requests.command(me, Command::AddTlsKeyHolder { authority, node: admin }).await.ok()?;
    Some(key)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn queries_keep_their_encoding() {
        crate::rpc::check_corpus::<CertificateQuery>();
        crate::rpc::check_corpus::<AuthorityKeyQuery>();
    }
}
