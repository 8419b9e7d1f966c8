//! Requests that members send to each other during a retirement.
//!
//! A retirement is the planned removal of a member. Its snapshots are first copied to members that
//! stay (`copy_to`). The leaving member then asks an admin to revoke its certificate
//! (`request_revocation`), either on its own or because that admin told it to (`dismiss`).

use std::{io, sync::Arc, time::Duration};

use covey_net::{Net, Tunnel};
use covey_node_logic::Command;
use covey_raft::ConsensusHandle;
use covey_runner::Host;
use covey_types::{
    Name, NodeId,
    agent::{DataOperation, DataSnapshot},
    certificate::Role,
};
use futures::FutureExt as _;
use serde::{Deserialize, Serialize};
use tokio::{sync::RwLock, time::timeout};

use crate::base::{
    Base,
    requests::RequestQueue,
    tunnel::{self, TunnelRequest},
};

/// Timeout for each response to a [`RevocationRequest`], which takes one write to a disk.
const REVOCATION_TIMEOUT: Duration = Duration::from_secs(5);
/// Time that a dismissed member has to pass its Raft vote on to another member.
const VOTE_TIMEOUT: Duration = Duration::from_secs(3);
/// Timeout for a [`Dismissal`]: the transfer of a vote, and both responses to a revocation.
const DISMISSAL_TIMEOUT: Duration = Duration::from_secs(15);

/// Request to fetch a snapshot from `source`. The response is `true` once the snapshot is stored.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct SnapshotCopy {
    pub(crate) agent: Name,
    pub(crate) snapshot: DataSnapshot,
    pub(crate) source: NodeId,
}

impl TunnelRequest for SnapshotCopy {
    const NAME: &'static str = "snapshot_copy";
    const ROLE: Role = Role::Admin;
}

/// Request by which a member asks an admin to revoke the member's own certificate.
///
/// The admin responds twice: first whether it agrees, and then whether the revocation succeeded.
/// The early response is needed because a successful revocation closes the tunnel.
#[derive(Debug, Serialize, Deserialize)]
struct RevocationRequest {}

impl TunnelRequest for RevocationRequest {
    const NAME: &'static str = "revocation";
    const ROLE: Role = Role::Observer;
}

/// Request by which an admin tells a member to leave the cluster. The member sends that admin a
/// `RevocationRequest`, and then retires. It responds, with `false`, only if it stays after all.
#[derive(Debug, Serialize, Deserialize)]
struct Dismissal {}

impl TunnelRequest for Dismissal {
    const NAME: &'static str = "dismissal";
    const ROLE: Role = Role::Admin;
}

/// Serves the requests of other members.
pub(crate) fn start(base: &Base) {
    // Errors are dropped, because the other side may close the tunnel at any time.
    let (me, host, requests) = (base.id, base.host.clone(), base.requests.clone());
    base.tunnels.register(move |_, copy: SnapshotCopy, tunnel| {
        serve_copy(me, host.clone(), requests.clone(), copy, tunnel).map(drop)
    });

    // Two admins could dismiss each other at the same time, and both would be gone. To prevent
    // that, a node takes this lock for writing while it leaves, and for reading while it revokes
    // another.
    let removal = Arc::new(RwLock::new(()));
    let (requests, lock) = (base.requests.clone(), Arc::clone(&removal));
    base.tunnels.register(move |from, _: RevocationRequest, tunnel| {
        serve_revocation(me, requests.clone(), Arc::clone(&lock), from, tunnel).map(drop)
    });

    let (net, consensus) = (base.net.clone(), base.consensus.clone());
    let requests = base.requests.clone();
    base.tunnels.register(move |from, _: Dismissal, tunnel| {
        let removal = Arc::clone(&removal);
        serve_dismissal(me, net.clone(), consensus.clone(), requests.clone(), removal, from, tunnel)
    });
}

/// Asks `member` to retire, and waits until it is revoked or has refused.
///
/// A revocation closes the connections to the member at once. A member that was not told first
/// would consider the others lost, and continue their work alone.
pub(crate) async fn dismiss(net: &Net, member: NodeId) {
    let exchange = async {
        let mut tunnel = tunnel::open(net, member, &Dismissal {}).await?;
        tunnel::read::<bool>(&mut tunnel).await
    };

    // The result tells us nothing, because a successful revocation also closes the tunnel. The
    // caller has to look at the list of members to learn the outcome.
    let _ = timeout(DISMISSAL_TIMEOUT, exchange).await;
}

/// Makes `keeper` store a snapshot. Returns `true` if the snapshot is stored.
pub(crate) async fn copy_to(net: &Net, host: &Host, keeper: NodeId, copy: SnapshotCopy) -> bool {
    if keeper == net.node() {
        return store(host, copy).await;
    }

    let Ok(mut tunnel) = tunnel::open(net, keeper, &copy).await else {
        return false;
    };
    tunnel::read(&mut tunnel).await.unwrap_or(false)
}

/// Asks `admin` to revoke this node. Unlike simply leaving, this also makes the certificate on this
/// node's disk worthless. Returns `false` if the admin refuses or cannot be reached.
pub(crate) async fn request_revocation(net: &Net, admin: NodeId) -> bool {
    let Ok(mut tunnel) = tunnel::open(net, admin, &RevocationRequest {}).await else {
        return false;
    };

    let has_agreed = read_response(&mut tunnel).await == Some(true);
    if !has_agreed {
        return false;
    }

    // The revocation closes the tunnel, so a lost second response counts as a success.
    read_response(&mut tunnel).await != Some(false)
}

/// Reads one response to a revocation request; `None` if it does not arrive.
async fn read_response(tunnel: &mut Tunnel) -> Option<bool> {
    timeout(REVOCATION_TIMEOUT, tunnel::read(tunnel)).await.ok()?.ok()
}

/// Fetches a snapshot onto this node's disk. Returns `true` if it is stored afterwards.
async fn store(host: &Host, copy: SnapshotCopy) -> bool {
    let SnapshotCopy { agent, snapshot, source } = copy;
    let version = snapshot.version.clone();
    let snapshot = Box::new(snapshot);
    let fetch = DataOperation::Fetch { snapshot, sources: vec![source], is_standby: false };
    host.operate_on_data(agent.clone(), fetch).await;

    host.catalog(&agent).snapshot(&version).is_some()
}

/// Stores a snapshot for another member, provided that this node may keep the agent's data.
async fn serve_copy(
    me: NodeId,
    host: Host,
    requests: RequestQueue,
    copy: SnapshotCopy,
    mut tunnel: Tunnel,
) -> io::Result<()> {
    let agent = copy.agent.clone();
    let is_allowed = requests
        .read(move |node| node.may_keep_data(&agent, me))
        .await
        .unwrap_or(false);
    let is_stored = is_allowed && store(&host, copy).await;

    tunnel::write(&mut tunnel, &is_stored).await
}

/// Revokes the member `from` at its request, if this node is an admin and is not leaving itself.
async fn serve_revocation(
    me: NodeId,
    requests: RequestQueue,
    removal: Arc<RwLock<()>>,
    from: NodeId,
    mut tunnel: Tunnel,
) -> io::Result<()> {
    // This fails if we are leaving. Otherwise the guard keeps us from leaving until we are done.
    let staying = removal.try_read();
    let is_admin = requests
        .read(move |node| node.role_of(me) == Some(Role::Admin))
        .await
        .unwrap_or(false);
    let agrees = is_admin && staying.is_ok();
    tunnel::write(&mut tunnel, &agrees).await?;

    let is_revoked = agrees && requests.command(me, Command::Revoke { node: from }).await.is_ok();
    drop(staying);

    tunnel::write(&mut tunnel, &is_revoked).await
}

/// Leaves the cluster at the request of `admin`, or responds that this node stays.
async fn serve_dismissal(
    me: NodeId,
    net: Net,
    consensus: ConsensusHandle,
    requests: RequestQueue,
    removal: Arc<RwLock<()>>,
    admin: NodeId,
    mut tunnel: Tunnel,
) {
    // The lock is taken if we are revoking another member, or are already being dismissed.
    if let Ok(_leaving) = removal.try_write() {
        // Pass on our Raft vote first, because the revocation closes all connections.
        if let Some(group) = consensus.group() {
            group.leave(VOTE_TIMEOUT).await;
        }

        if request_revocation(&net, admin).await {
            tracing::info!(%admin, "retiring at the request of an admin");
            let _ = requests.command(me, Command::Retire).await;
            return;
        }
    }

    // The admin may have closed the tunnel already.
    let _ = tunnel::write(&mut tunnel, &false).await;
}

#[cfg(test)]
mod tests {
    use crate::base::tunnel::check_corpus;

    #[test]
    fn requests_keep_their_encoding() {
        check_corpus::<super::SnapshotCopy>();
        check_corpus::<super::RevocationRequest>();
        check_corpus::<super::Dismissal>();
    }
}
