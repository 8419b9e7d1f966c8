//! Requests of a retirement to other members: store a snapshot, and end a membership.

use std::{io, sync::Arc, time::Duration};

use covey_net::{Net, Tunnel};
use covey_node_logic::Command;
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
/// Timeout for the transfer of the vote of a dismissed member.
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
    const ROLE: Role = Role::Operator;
}

/// Request of a member to an admin, to revoke that member. The first response is `true` if the
/// admin agrees, and the second `true` after the revocation.
#[derive(Debug, Serialize, Deserialize)]
struct RevocationRequest {}

impl TunnelRequest for RevocationRequest {
    const NAME: &'static str = "revocation";
    const ROLE: Role = Role::Observer;
}

/// Request of an admin to a member, to have itself revoked by that admin and then leave. The
/// member responds only with `false`, if it stays.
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
    // A node either leaves or revokes, so two admins that dismiss each other do not both go.
    let removal = Arc::new(RwLock::new(()));
    let (requests, lock) = (base.requests.clone(), Arc::clone(&removal));
    base.tunnels.register(move |from, _: RevocationRequest, tunnel| {
        serve_revocation(me, requests.clone(), Arc::clone(&lock), from, tunnel).map(drop)
    });
    let (net, consensus) = (base.net.clone(), base.consensus.clone());
    let requests = base.requests.clone();
    base.tunnels.register(move |from, _: Dismissal, mut tunnel| {
        let (net, consensus, requests) = (net.clone(), consensus.clone(), requests.clone());
        let removal = Arc::clone(&removal);
        async move {
            if let Ok(_leaving) = removal.try_write() {
                if let Some(group) = consensus.group() {
                    group.leave(VOTE_TIMEOUT).await;
                }
                if request_revocation(&net, from).await {
                    drop(requests.command(me, Command::Retire).await);
                    return;
                }
            }
            drop(tunnel::write(&mut tunnel, &false).await);
        }
    });
}

/// Asks `member` to retire, and waits until it is revoked or has refused.
///
/// A revocation closes the connections to the member at once. A member that is not told before
/// would take the others for lost, and continue their work alone.
pub(crate) async fn dismiss(net: &Net, member: NodeId) {
    let exchange = async {
        let mut tunnel = tunnel::open(net, member, &Dismissal {}).await?;
        tunnel::read::<bool>(&mut tunnel).await
    };
    // The revocation closes the tunnel, so only the roster shows the outcome.
    drop(timeout(DISMISSAL_TIMEOUT, exchange).await);
}

/// Makes `keeper` store a snapshot. Returns `true` if the snapshot is stored.
pub(crate) async fn copy_to(net: &Net, host: &Host, keeper: NodeId, copy: SnapshotCopy) -> bool {
    if keeper == net.node() {
        return store(host, copy).await;
    }
    let Ok(mut tunnel) = tunnel::open(net, keeper, &copy).await else { return false };
    tunnel::read(&mut tunnel).await.unwrap_or(false)
}

/// Makes `admin` revoke this node. Unlike a departure, a revocation also invalidates the
/// certificate on this node's disk. Returns `false` after a refusal.
pub(crate) async fn request_revocation(net: &Net, admin: NodeId) -> bool {
    let Ok(mut tunnel) = tunnel::open(net, admin, &RevocationRequest {}).await else {
        return false;
    };
    // The revocation closes the tunnel, so the second response may be lost.
    read_response(&mut tunnel).await == Some(true)
        && read_response(&mut tunnel).await != Some(false)
}

async fn read_response(tunnel: &mut Tunnel) -> Option<bool> {
    timeout(REVOCATION_TIMEOUT, tunnel::read(tunnel)).await.ok()?.ok()
}

async fn store(host: &Host, copy: SnapshotCopy) -> bool {
    let SnapshotCopy { agent, snapshot, source } = copy;
    let version = snapshot.version.clone();
    let snapshot = Box::new(snapshot);
    let fetch = DataOperation::Fetch { snapshot, sources: vec![source], is_standby: false };
    host.operate_on_data(agent.clone(), fetch).await;
    host.catalog(&agent).snapshot(&version).is_some()
}

async fn serve_copy(
    me: NodeId,
    host: Host,
    requests: RequestQueue,
    copy: SnapshotCopy,
    mut tunnel: Tunnel,
) -> io::Result<()> {
    let agent = copy.agent.clone();
    let is_allowed = requests.read(move |node| node.may_keep_data(&agent, me));
    let is_stored = is_allowed.await.unwrap_or(false) && store(&host, copy).await;
    tunnel::write(&mut tunnel, &is_stored).await
}

async fn serve_revocation(
    me: NodeId,
    requests: RequestQueue,
    removal: Arc<RwLock<()>>,
    from: NodeId,
    mut tunnel: Tunnel,
) -> io::Result<()> {
    let staying = removal.try_read();
    let is_admin = requests.read(move |node| node.role_of(me) == Some(Role::Admin));
    let agrees = is_admin.await.unwrap_or(false) && staying.is_ok();
    tunnel::write(&mut tunnel, &agrees).await?;
    let is_revoked = agrees && requests.command(me, Command::Revoke { node: from }).await.is_ok();
    drop(staying);
    tunnel::write(&mut tunnel, &is_revoked).await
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
