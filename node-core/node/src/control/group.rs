//! Commands about the groups and namespaces of the name registry.
//!
//! An ordinary name has one owner, whereas any number of nodes and agents can join a *group*. The
//! *backend* of a namespace is the mechanism by which the cluster decides who owns a name in it.

use covey_node_logic::{
    Command, Node,
    name_registry::{MemberView, NameCommand, NamespaceView},
};
use covey_types::{Name, metadata::Metadata, name_claim::NameBackend};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{ApiResult, Control, ListGroups, ListNamespaces, caller::Caller};

/// Joins a group: a name that may have several owners.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct JoinGroup {
    pub group: Name,
    /// Agent of this node that joins; default: the node itself.
    #[ts(optional)]
    pub agent: Option<Name>,
    #[serde(default)]
    #[ts(optional, type = "Record<string, string | string[]>")]
    pub metadata: Metadata,
}

/// Leaves a group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct LeaveGroup {
    pub group: Name,
    /// Agent of this node that leaves; default: the node itself.
    #[ts(optional)]
    pub agent: Option<Name>,
}

/// Lists the members of a group.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct ListMembers {
    pub group: Name,
}

/// Group with at least one member.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct GroupSize {
    /// Name of the group.
    pub id: Name,
    /// Number of members.
    pub members: u32,
}

/// Sets the backend of a namespace.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct SetNamespace {
    pub namespace: String,
    pub backend: NameBackend,
}

/// Removes every name and agent of a namespace, on every node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct CleanNamespace {
    pub namespace: String,
}

pub(super) async fn join(control: &Control, request: JoinGroup) -> ApiResult<()> {
    let JoinGroup { group, agent, metadata } = request;
    control
        .execute(Command::Name(NameCommand::Join { group, agent, metadata }))
        .await
}

pub(super) async fn leave(control: &Control, request: LeaveGroup) -> ApiResult<()> {
    let LeaveGroup { group, agent } = request;
    control
        .execute(Command::Name(NameCommand::Quit { group, agent }))
        .await
}

pub(super) async fn members(caller: &Caller, request: ListMembers) -> ApiResult<Vec<MemberView>> {
    caller.read(move |node| node.registry().members(&request.group)).await
}

pub(super) async fn groups(caller: &Caller, _: ListGroups) -> ApiResult<Vec<GroupSize>> {
    let groups = caller.read(|node| node.registry().groups()).await?;
    Ok(groups
        .into_iter()
        .map(|(id, members)| GroupSize { id, members })
        .collect())
}

pub(super) async fn namespaces(
    control: &Control,
    _: ListNamespaces,
) -> ApiResult<Vec<NamespaceView>> {
    Ok(control.node.read(Node::namespaces).await?)
}

pub(super) async fn set(control: &Control, request: SetNamespace) -> ApiResult<()> {
    let SetNamespace { namespace, backend } = request;
    control
        .execute(Command::Name(NameCommand::SetBackend { namespace, backend }))
        .await
}

pub(super) async fn clean(control: &Control, request: CleanNamespace) -> ApiResult<()> {
    let CleanNamespace { namespace } = request;
    control
        .execute(Command::Name(NameCommand::CleanUp { namespace }))
        .await
}
