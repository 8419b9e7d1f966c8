//! Queries that an admin answers: a certificate for any member, and the key of the authority for
//! another admin.
//!
//! `renewal` sends these queries. Every node registers the handlers, but only a node that has the
//! authority's key on its disk can answer.

use std::time::Duration;

use covey_node_logic::Command;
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

/// Parts of the node that answer the queries; cheap to clone.
#[derive(Clone)]
struct CertificateIssuer {
    requests: RequestQueue,
    files: TlsFiles,
}

/// Registers the handlers for the queries of this module.
pub(super) fn register(rpc: &NodeRpc, requests: &RequestQueue, files: &TlsFiles) {
    let issuer = CertificateIssuer { requests: requests.clone(), files: files.clone() };
    let key_custodian = issuer.clone();

    rpc.register(move |member, _: CertificateQuery| issuer.clone().issue(member));
    rpc.register(move |admin, query: AuthorityKeyQuery| {
        key_custodian.clone().hand_out_key(admin, query.authority)
    });
}

impl CertificateIssuer {
    /// Signs a certificate for `member`. Returns `None` if the cluster has no authority, or this
    /// node lacks its key.
    async fn issue(self, member: NodeId) -> Option<IssuedCertificate> {
        let lookup = self.requests.read(move |node| {
            let authority = node.tls_authority()?;
            let hosts = hosts_of(node, member, &authority.domains);
            Some((node.cluster(), authority, hosts))
        });
        let Ok(Some((cluster, authority, hosts))) = lookup.await else {
            return None;
        };
        let key = self
            .files
            .read_key(KeyName { cluster, authority: authority.id })
            .await?;

        match authority::issue(&authority, &key, hosts, clock::wall()) {
            Ok(certificate) => Some(certificate),
            Err(error) => {
                tracing::warn!(%error, "cannot issue a certificate");
                None
            }
        }
    }

    /// Returns the key of an authority for another admin, if this node has the key.
    async fn hand_out_key(self, admin: NodeId, authority: u64) -> Option<Vec<u8>> {
        let (me, cluster) = self.requests.read(|node| (node.id(), node.cluster())).await.ok()?;
        let key = self.files.read_key(KeyName { cluster, authority }).await?;

        // Record the admin as a custodian first, so that the cluster knows every node that may have
        // the key (invariant T1 in `https`).
        let command = Command::AddTlsKeyCustodian { authority, node: admin };
        self.requests.command(me, command).await.ok()?;

        Some(key)
    }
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
