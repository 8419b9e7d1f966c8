//! Commands about the name registry.
//!
//! The registry maps each name to the node that owns it, together with searchable metadata. In a
//! namespace with the backend `consensus`, ownership is a lease in the Raft log. Only such names
//! have fencing tokens, and can be looked up linearizably.

use std::time::Duration;

use covey_cluster_logic::name_leases::NameLease;
use covey_node_logic::{
    Command, CommandError, CommandOutcome,
    name_registry::{NameCommand, NameCount, NamePage, NameQuery, NameTerm},
    outbox::{NameError, NameOutcome, NameOwner, Route},
};
use covey_raft::Freshness;
use covey_types::{Epoch, Name, NodeId, metadata::Metadata, name_claim::NameBackend};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{ApiError, ApiResult, Control, ErrorCode, caller::Caller, dispatch::unexpected};

/// Searches the registered names.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, TS)]
pub struct SearchNames(pub NameQuery);

/// Registers names for this node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct Register {
    /// Names to register, at most 1,000.
    pub names: Vec<NameToRegister>,
    /// Agent of this node that owns the names, which are released when the agent ends; default: the
    /// node itself.
    #[ts(optional)]
    pub holder: Option<Name>,
}

/// Name to register.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct NameToRegister {
    /// Name, including its namespace.
    pub name: Name,
    #[serde(default)]
    #[ts(optional, type = "Record<string, string | string[]>")]
    pub metadata: Metadata,
}

/// Outcomes of a registration, in the order of the request.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct NameOutcomes {
    /// Error for each name; `null` if the name was registered.
    pub outcomes: Vec<Option<ApiError>>,
    /// Fencing token for each name; `null` unless this node owns the name and its namespace has the
    /// backend `consensus`.
    pub tokens: Vec<Option<u64>>,
}

/// Releases names of this node; an error states how many of them were released.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct Deregister {
    /// Names to release, at most 1,000.
    pub names: Vec<Name>,
}

/// Looks up the owner of a name.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct Lookup {
    /// Name to look up.
    pub name: Name,
    /// Requires a linearizable read: needs a quorum and a namespace with the backend `consensus`.
    /// Default `false`.
    #[serde(default)]
    pub linearizable: bool,
}

/// Counts the names that match a filter.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct CountNames {
    /// Terms that a name must match; default: all names.
    #[serde(default)]
    #[ts(optional, as = "Option<Vec<NameTerm>>")]
    pub terms: Vec<NameTerm>,
}

/// Releases every name of this node that matches a filter.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct DeregisterMatching {
    /// Terms that a name must match; at least one.
    pub terms: Vec<NameTerm>,
}

/// Replaces the metadata of a name of this node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct SetName {
    pub name: Name,
    /// Expected revision for compare-and-set; default: any revision.
    #[ts(optional)]
    pub expected: Option<u64>,
    pub metadata: Metadata,
}

/// Revision of a name's metadata.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct Revision {
    /// Revision, which changes with the metadata.
    pub revision: u64,
}

/// Waits until a name is registered on any node.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct WaitForName {
    pub name: Name,
    /// Timeout in milliseconds, at most one hour.
    pub timeout_ms: u64,
}

/// Owner of a name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct NameHolder {
    pub node: NodeId,
    /// Epoch of the agent instance that owns the name; `"0"` for names without an agent.
    pub epoch: Epoch,
    /// Fencing token; `null` unless the namespace has the backend `consensus`.
    pub token: Option<u64>,
    /// Log index of a linearizable read; otherwise `null`.
    pub index: Option<u64>,
}

/// Maximum number of names in a command, so that the reply stays well under 1 MiB.
const MAX_NAMES: usize = 1_000;

pub(super) async fn register(control: &Control, request: Register) -> ApiResult<NameOutcomes> {
    check_name_count(request.names.len())?;

    let requested_names: Vec<Name> = request.names.iter().map(|entry| entry.name.clone()).collect();
    let names = request
        .names
        .into_iter()
        .map(|entry| (entry.name, entry.metadata))
        .collect();
    let command = match request.holder {
        None => Command::Register { names },
        Some(holder) => Command::Name(NameCommand::RegisterFor { holder, names }),
    };

    let command_outcome = control.command(command).await?;
    let CommandOutcome::Names(outcomes) = command_outcome else {
        return Err(unexpected(&command_outcome));
    };

    Ok(NameOutcomes {
        tokens: requested_names
            .iter()
            .map(|name| fencing_token(control, name))
            .collect(),
        outcomes: outcomes
            .into_iter()
            .map(|outcome| outcome.err().map(Into::into))
            .collect(),
    })
}

/// Returns the fencing token of a name that this node holds.
fn fencing_token(control: &Control, name: &Name) -> Option<u64> {
    let route = control.node.lookup(name)?;
    if route.node == control.node.id() {
        route.token
    } else {
        None
    }
}

pub(super) async fn deregister(control: &Control, request: Deregister) -> ApiResult<()> {
    check_name_count(request.names.len())?;

    match control.command(Command::Deregister { names: request.names }).await? {
        CommandOutcome::Done => Ok(()),
        CommandOutcome::Names(outcomes) => combine_release_outcomes(outcomes),
        other => Err(unexpected(&other)),
    }
}

/// Combines the outcomes of releasing several names. Returns the first error, whose text states how
/// many names were released anyway.
fn combine_release_outcomes(outcomes: Vec<Result<(), CommandError>>) -> ApiResult<()> {
    let total = outcomes.len();
    let released_count = outcomes.iter().filter(|outcome| outcome.is_ok()).count();
    let Some(error) = outcomes.into_iter().find_map(Result::err) else {
        return Ok(());
    };

    let mut error = ApiError::from(error);
    if released_count > 0 {
        error.what = format!("{released_count} of {total} names were released.").into();
    }
    Err(error)
}

pub(super) async fn lookup(control: &Control, request: Lookup) -> ApiResult<Option<NameHolder>> {
    let Lookup { name, linearizable } = request;
    if linearizable {
        return lookup_linearizable(control, name).await;
    }

    let Some(Route { node, epoch, token }) = control.node.lookup(&name) else {
        return Ok(None);
    };
    Ok(Some(NameHolder { node, epoch, token, index: None }))
}

/// Reads the owner of a name from the Raft log, linearizably.
async fn lookup_linearizable(control: &Control, name: Name) -> ApiResult<Option<NameHolder>> {
    let namespace = name.namespace().to_owned();
    let backend = control
        .node
        .read(move |node| node.registry().backend(&namespace))
        .await?;
    if backend != NameBackend::Consensus {
        let value = "true, where consensus does not keep the names";
        return Err(ErrorCode::bad_value("linearizable", value).into());
    }

    let consensus = &control.caller.primitives.consensus;
    let (lease, index) = consensus
        .read_all(Freshness::Linearizable, |state| state.name_leases().get(&name).cloned())
        .await?;

    let Some(NameLease { node, token, .. }) = lease else {
        return Ok(None);
    };
    let no_agent_epoch = Epoch(0);
    Ok(Some(NameHolder { node, epoch: no_agent_epoch, token: Some(token), index: Some(index) }))
}

pub(super) async fn search(
    caller: &Caller,
    SearchNames(query): SearchNames,
) -> ApiResult<NamePage> {
    let page = caller
        .read(move |node| node.registry().index().search(&query))
        .await?;
    Ok(page.map_err(NameError::from)?)
}

pub(super) async fn count(caller: &Caller, request: CountNames) -> ApiResult<NameCount> {
    let query = NameQuery::all(request.terms);
    let count = caller.read(move |node| node.registry().index().count(&query)).await?;
    Ok(count.map_err(NameError::from)?)
}

/// Outcome of a release by filter.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct NamesReleased {
    pub count: u32,
}

pub(super) async fn deregister_matching(
    control: &Control,
    request: DeregisterMatching,
) -> ApiResult<NamesReleased> {
    // An empty filter would match, and release, every name of this node.
    if request.terms.is_empty() {
        return Err(ErrorCode::bad_value("terms", "none").into());
    }

    let query = NameQuery::all(request.terms);
    let command = NameCommand::DeregisterMatching { query };
    let outcome = control.command(Command::Name(command)).await?;
    let CommandOutcome::Name(NameOutcome::Count(count)) = outcome else {
        return Err(unexpected(&outcome));
    };

    Ok(NamesReleased { count })
}

pub(super) async fn set(control: &Control, request: SetName) -> ApiResult<Revision> {
    let SetName { name, expected, metadata } = request;
    let command = NameCommand::SetMetadata { name, expected, metadata };

    let outcome = control.command(Command::Name(command)).await?;
    let CommandOutcome::Name(NameOutcome::Revision(revision)) = outcome else {
        return Err(unexpected(&outcome));
    };

    Ok(Revision { revision })
}

pub(super) async fn wait(control: &Control, request: WaitForName) -> ApiResult<NameHolder> {
    let limit = Duration::from_millis(request.timeout_ms);
    let owner = control.node.wait_for(request.name, limit).await?;
    let NameOwner { node, epoch, token } = owner;
    Ok(NameHolder { node, epoch, token, index: None })
}

fn check_name_count(count: usize) -> ApiResult<()> {
    match count {
        1..=MAX_NAMES => Ok(()),
        _ => Err(ErrorCode::out_of_range("names", count, 1, MAX_NAMES).into()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn error_for_one_name_does_not_deny_the_release_of_others() {
        let failure = || Err(CommandError::NotRegistered { name: "b".parse().unwrap() });

        let partial_error = combine_release_outcomes(vec![Ok(()), failure(), Ok(())]).unwrap_err();
        let total_error = combine_release_outcomes(vec![failure()]).unwrap_err();

        assert_eq!(&*partial_error.what, "2 of 3 names were released.");
        assert_eq!(&*total_error.what, "Nothing was done.");
        assert_eq!(combine_release_outcomes(vec![Ok(())]), Ok(()));
    }
}
