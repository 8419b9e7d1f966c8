//! Commands to join and leave clusters, and to admit nodes.
//!
//! A node joins a cluster in one of two ways: it asks a nearby member and a person accepts the
//! request, or it presents an invite link. A *join key* is an invite that admits any number of
//! nodes. Both ways go through the *lobby*, the network that any node on the LAN may enter.

use std::time::Duration;

use covey_node_logic::{Command, CommandOutcome, message::Refusal};
use covey_os::clock;
use covey_types::{ClusterId, DurationExt as _, NodeId, Wall, certificate::Role};
use serde::{
    Deserialize, Deserializer, Serialize,
    de::{DeserializeOwned, Error as _},
};
use serde_json::Value;
use ts_rs::TS;

use super::{ApiResult, ConfirmCode, Control, ErrorCode, Withdraw, dispatch::unexpected};
use crate::{
    base::invite::{InviteLink, LinkError, to_short_address},
    operations::retire::drain,
};

/// Leaves the cluster permanently: this node then forms a new cluster alone.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct LeaveCluster {
    /// `true` proceeds even if data would be lost or stranded; default `false`.
    #[serde(default)]
    #[ts(as = "Option<bool>", optional)]
    pub force: bool,
}

/// Asks to join the cluster of a nearby node. If this node is an admin of a cluster with several
/// members and the nearby node is alone, the direction is reversed: that node is offered to join
/// us.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct RequestJoin {
    pub node: NodeId,
}

/// Accepts a join request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct Accept {
    pub node: NodeId,
    /// Role of the new member; default admin.
    #[serde(default, deserialize_with = "granted_role", skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub role: Option<Role>,
}

/// Refuses a join request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct Refuse {
    pub node: NodeId,
}

/// Dials an address to find the node there.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct Dial {
    /// Address with port, such as `192.168.1.7:4700`, or a multiaddress.
    pub address: String,
}

/// Node found at an address.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct Dialled {
    pub node: NodeId,
}

/// Creates an invite.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct Invite {
    /// Role of the new member; default admin, or worker for a join key.
    #[serde(default, deserialize_with = "granted_role", skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub role: Option<Role>,
    /// Lifetime in milliseconds: default ten minutes, or a day for a join key; at most
    /// `invites.max_age`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub ttl_ms: Option<u64>,
    /// `true` creates a join key, which admits any number of nodes; default `false`.
    #[serde(default)]
    #[ts(as = "Option<bool>", optional)]
    pub reusable: bool,
}

/// New invite; no other reply contains the link.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct InviteCreated {
    /// Role of the node that the invite admits.
    pub role: Role,
    /// Link to send to the other machine.
    pub link: String,
    /// Id of the invite in lists.
    pub id: String,
    /// Expiry time, in milliseconds since the Unix epoch.
    pub expires: Wall,
}

/// Revokes an invite or a join key, or all of them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct RevokeInvite {
    /// Id of the invite; see [`InviteCreated::id`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub id: Option<String>,
    /// `true` instead of `id` revokes all invites and join keys of the cluster.
    #[serde(default)]
    #[ts(as = "Option<bool>", optional)]
    pub all: bool,
}

/// Joins a cluster with an invite.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct Join {
    /// Invite link; see [`InviteCreated::link`].
    pub link: String,
}

/// Timeout for the handshake of a dialled node.
const HELLO_TIMEOUT: Duration = Duration::from_secs(5);
/// Default lifetime of an invite: enough to walk to the other computer.
const INVITE_TTL: Duration = Duration::from_mins(10);
/// Default lifetime of a join key: enough to set up several machines.
const JOIN_KEY_TTL: Duration = Duration::from_hours(24);

pub(super) async fn request(control: &Control, request: RequestJoin) -> ApiResult<()> {
    control.execute(Command::Ask { peer: request.node }).await
}

pub(super) async fn withdraw(control: &Control, _: Withdraw) -> ApiResult<()> {
    control.execute(Command::Withdraw).await
}

pub(super) async fn confirm(control: &Control, _: ConfirmCode) -> ApiResult<()> {
    control.execute(Command::Confirm).await
}

pub(super) async fn leave(control: &Control, request: LeaveCluster) -> ApiResult<()> {
    drain::prepare_leave(&control.node, request.force).await?;
    // Give our Raft vote to another member, so that the others keep their majority.
    drain::transfer_vote(&control.node).await;
    control.execute(Command::LeaveCluster).await
}

pub(super) async fn accept(control: &Control, request: Accept) -> ApiResult<()> {
    let role = request.role.unwrap_or(Role::Admin);
    control.execute(Command::Accept { node: request.node, role }).await
}

/// Deserializes the role that a request grants to a member or a device. Stored data may name the
/// operator, which counts as admin; a request that names it must not grant more than it means to.
pub(super) fn granted_role<'de, D: Deserializer<'de>, R: DeserializeOwned>(
    deserializer: D,
) -> Result<R, D::Error> {
    let role = Value::deserialize(deserializer)?;
    if role == "operator" {
        return Err(D::Error::custom(
            "there is no role operator: whoever runs programs is an admin",
        ));
    }
    R::deserialize(role).map_err(D::Error::custom)
}

pub(super) async fn refuse(control: &Control, request: Refuse) -> ApiResult<()> {
    control.execute(Command::Refuse { node: request.node }).await
}

pub(super) async fn dial(control: &Control, request: Dial) -> ApiResult<Dialled> {
    Ok(Dialled { node: control.node.dial_address(&request.address).await? })
}

pub(super) async fn invite(control: &Control, request: Invite) -> ApiResult<InviteCreated> {
    let reusable = request.reusable;
    let ttl = invite_ttl(&request, control.node.settings().values().max_invite_age)?;

    let addresses = without_loopback(control.node.lobby.borrow().clone());
    if addresses.is_empty() {
        return Err(ErrorCode::Unreachable { target: "the lobby of this node".into() }.into());
    }

    let created_at = clock::wall();
    let role = match request.role {
        Some(role) => role,
        None if reusable => Role::Worker,
        None => Role::Admin,
    };
    let outcome = control.command(Command::Invite { role, ttl, reusable }).await?;
    let CommandOutcome::Invite { key, id } = outcome else {
        return Err(unexpected(&outcome));
    };

    let addresses = addresses.iter().map(|address| to_short_address(address)).collect();
    let link = InviteLink { key, addresses }.to_string();
    let expires = Wall(created_at.0.saturating_add(ttl.saturating_millis()));
    Ok(InviteCreated { role, link, id, expires })
}

/// Returns the lifetime of a new invite, which must be positive and at most `max_age`.
fn invite_ttl(request: &Invite, max_age: Duration) -> ApiResult<Duration> {
    let ttl = match request.ttl_ms {
        Some(ms) => Duration::from_millis(ms),
        None if request.reusable => JOIN_KEY_TTL.min(max_age),
        None => INVITE_TTL.min(max_age),
    };
    if ttl.is_zero() || ttl > max_age {
        return Err(
            ErrorCode::out_of_range("ttl_ms", ttl.as_millis(), 1, max_age.as_millis()).into()
        );
    }

    Ok(ttl)
}

/// Removes loopback addresses, which are useless on a remote machine, unless there are no others.
fn without_loopback(addresses: Vec<String>) -> Vec<String> {
    let (loopback, external): (Vec<_>, Vec<_>) = addresses
        .into_iter()
        .partition(|address| address.starts_with("/ip4/127.") || address.starts_with("/ip6/::1/"));

    if external.is_empty() { loopback } else { external }
}

pub(super) async fn revoke_invite(control: &Control, request: RevokeInvite) -> ApiResult<()> {
    let command = match (request.id, request.all) {
        (Some(id), false) => Command::Uninvite { id },
        (None, true) => Command::UninviteAll,
        (Some(_), true) => return Err(ErrorCode::bad_value("all", "true").into()),
        (None, false) => return Err(ErrorCode::bad_value("id", "").into()),
    };
    control.execute(command).await
}

/// Dials the addresses of the invite until a member of its cluster responds, and uses the invite
/// there.
///
/// Only the addresses in the link are tried, not other nearby nodes. A link may come from a
/// website, and the user has decided to trust it by looking at those addresses.
pub(super) async fn join(control: &Control, request: Join) -> ApiResult<Dialled> {
    let InviteLink { key, addresses } = request
        .link
        .parse()
        .map_err(|error: LinkError| ErrorCode::BadLink { reason: error.to_string() })?;

    // Only a node that is alone in its cluster may join another cluster.
    if control.view_now().await?.status.nodes_known > 1 {
        return Err(ErrorCode::PairingRejected { reason: Refusal::Member }.into());
    }

    // If no address works, report the error of the last one. The initial value is the error for a
    // link without addresses.
    let mut result = Err(ErrorCode::BadLink { reason: LinkError::NoAddress.to_string() }.into());
    for address in addresses {
        result = dial_member(control, address, key.cluster).await;
        if result.is_ok() {
            break;
        }
    }

    let host = result?;
    control.execute(Command::UseInvite { host, key }).await?;
    Ok(Dialled { node: host })
}

/// Dials `address`, and waits until the node there reports that it is in `cluster`.
async fn dial_member(control: &Control, address: String, cluster: ClusterId) -> ApiResult<NodeId> {
    let node = control.node.dial_address(&address).await?;

    let mut views = control.node.views();
    let handshake = views.wait_for(|views| {
        views
            .pairing
            .nearby
            .iter()
            .any(|nearby| nearby.node == node && nearby.cluster == cluster)
    });

    match tokio::time::timeout(HELLO_TIMEOUT, handshake).await {
        Ok(Ok(_)) => Ok(node),
        Ok(Err(_node_stopped)) => Err(ErrorCode::Stopping.into()),
        Err(_timed_out) => Err(ErrorCode::Unreachable { target: address }.into()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn invite_gives_a_link_that_another_machine_can_use() {
        let addresses = ["10.0.0.1", "127.0.0.1"].map(|ip| format!("/ip4/{ip}/tcp/26839"));

        let link_addresses = without_loopback(addresses.into());

        assert_eq!(link_addresses, ["/ip4/10.0.0.1/tcp/26839"], "no loopback address");
    }
}
