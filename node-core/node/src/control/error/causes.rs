//! Converts the errors of lower layers to `ApiError`s.
//!
//! These conversions let a handler use `?` on the errors of the lower layers. Most variants map
//! directly to an `ErrorCode`. A variant that wraps another error uses that error's conversion.

use std::io;

use covey_api::RemoteError;
use covey_blobs::ContentError;
use covey_cluster_logic::{
    call_limits::{GuardError, QuotaError},
    cluster_state::{ApplyError, KeyError},
    coordination::CoordinationError,
    market::MarketError,
    questions::QuestionError,
    schedules::ScheduleError,
    sessions::SessionError,
    settings::SettingsError,
    tasks::TaskError,
    workflows::WorkflowError,
};
use covey_database::EventReadError;
use covey_node_logic::{CommandError, outbox::NameError};
use covey_raft::{ConsensusError, ProposeError, QuarantineError, RecoveryError};
use covey_types::{agent::SpecError, certificate::Role, event::ReportError};

use super::{ApiError, ErrorCode};
use crate::{
    auctions::ExchangeError,
    base::requests::AskError,
    blob_transfer::ContentFetchError,
    former_cluster::ArchiveError,
    handle::{ChangeError, DialAddressError, ReplayError},
    messages::SendMessageError,
    rpc::AgentCallError,
    settings::LocalSettingsError,
};

/// Implements `From` for error types that always map to the same `ErrorCode` variant.
macro_rules! causes {
    ($($error:ty => |$reason:ident| $cause:expr;)*) => {$(
        impl From<$error> for ApiError {
            fn from($reason: $error) -> Self {
                $cause.into()
            }
        }
    )*};
}

causes! {
    ArchiveError => |error| ErrorCode::ArchiveUnreadable { reason: error.to_string() };
    EventReadError => |error| ErrorCode::Unreadable { reason: error.to_string() };
    SpecError => |error| ErrorCode::BadSpec { reason: error.to_string() };
    CoordinationError => |reason| ErrorCode::CoordinationRejected { reason: Box::new(reason) };
    MarketError => |reason| ErrorCode::MarketRejected { reason: Box::new(reason) };
    GuardError => |reason| ErrorCode::GuardRejected { reason: Box::new(reason) };
    QuestionError => |reason| ErrorCode::QuestionRejected { reason: Box::new(reason) };
    ScheduleError => |reason| ErrorCode::ScheduleRejected { reason: Box::new(reason) };
    SessionError => |reason| ErrorCode::SessionRejected { reason: Box::new(reason) };
    SettingsError => |reason| ErrorCode::SettingsRejected { reason: Box::new(reason) };
    TaskError => |reason| ErrorCode::TaskRejected { reason: Box::new(reason) };
    WorkflowError => |reason| ErrorCode::WorkflowRejected { reason: Box::new(reason) };
}

impl From<CommandError> for ApiError {
    fn from(error: CommandError) -> Self {
        let cause = match error {
            CommandError::Forbidden { required_role } => ErrorCode::Forbidden { required_role },
            CommandError::Succession(error) => {
                ErrorCode::SuccessionRejected { reason: error.to_string() }
            }
            CommandError::AgentExists { name } => ErrorCode::AgentExists { name },
            CommandError::NoAgent { name } => ErrorCode::UnknownAgent { name },
            CommandError::CannotPlace { name, node, reasons } => {
                ErrorCode::CannotPlace { name, node, reasons }
            }
            CommandError::Tied { name, node, other, part } => {
                let why = format!("{name} shares {part} with {other}, so it can't move alone.");
                let next = format!(
                    "Move all stacks of its computer together, with `covey move {name} COMPUTER \
                     --group`."
                );
                let code = ErrorCode::CannotPlace { name, node, reasons: vec![why.clone()] };
                return Self { why: why.into(), next: next.into(), ..code.into() };
            }
            CommandError::NoDrill { reason } => ErrorCode::Unavailable { reason },
            CommandError::NoQuorum { have, need } => ErrorCode::NoQuorum { have, need },
            CommandError::NameTaken { name, owner } => ErrorCode::NameTaken { name, owner },
            CommandError::NotRegistered { name } => ErrorCode::NotRegistered { name },
            CommandError::Full { capacity } => ErrorCode::TooManyNames { max: capacity },
            CommandError::Name(error) => return error.into(),
            CommandError::NoNode { node } => ErrorCode::UnknownNode { node },
            CommandError::Spec(error) => return error.into(),
            CommandError::Invalid { field, value } => ErrorCode::bad_value(field, value),
            CommandError::Pairing(reason) => ErrorCode::PairingRejected { reason },
            CommandError::Itself => ErrorCode::OwnNode,
            CommandError::NoSecret { name } => ErrorCode::UnknownSecret { name },
            CommandError::TooManySecrets { max } => ErrorCode::TooManySecrets { max },
            CommandError::NoPlan => ErrorCode::NoActiveRebalance,
            CommandError::Frozen => ErrorCode::PlacementFrozen,
            CommandError::Data(error) => ErrorCode::Unavailable { reason: error.to_string() },
            CommandError::Address(error) => {
                ErrorCode::AddressRejected { reason: error.to_string() }
            }
            CommandError::NoNetwork => ErrorCode::NoNetwork,
            CommandError::SharedNetwork => ErrorCode::SharedNetwork,
            CommandError::NoProblem => ErrorCode::NoOpenProblem,
            CommandError::Report(ReportError::UnknownParent { parent }) => {
                ErrorCode::UnknownParent { parent }
            }
            CommandError::Crdt(error) => return error.into(),
            CommandError::Report(error) => ErrorCode::BadEvent { reason: error.to_string() },
            CommandError::Unconfirmed { first, count } => ErrorCode::Unconfirmed { first, count },
            CommandError::EventsMissing => ErrorCode::Unavailable { reason: error.to_string() },
            CommandError::ReadOnly { reason } => ErrorCode::ReadOnly { reason },
        };

        cause.into()
    }
}

impl From<NameError> for ApiError {
    fn from(error: NameError) -> Self {
        let cause = match error {
            NameError::Conflict { name, revision } => {
                ErrorCode::RevisionConflict { name, revision }
            }
            NameError::NotOwner { name, owner } => ErrorCode::NotOwner { name, owner },
            NameError::HeldHere { name, holder } => ErrorCode::NotHolder { name, holder },
            NameError::NotRunningHere { agent } => ErrorCode::NotRunningHere { name: agent },
            NameError::NotJoined { group, agent } => ErrorCode::NotJoined { group, agent },
            NameError::TimedOut { name } => ErrorCode::TimedOut { name },
            NameError::TooManyWait { capacity } => ErrorCode::TooManyWaiters { max: capacity },
            NameError::Draining => ErrorCode::Draining,
            NameError::NoLeader => ErrorCode::NoLeader,
            NameError::Unknown => ErrorCode::NoAnswer,
            NameError::Query(error) => ErrorCode::BadQuery { reason: error.to_string() },
            NameError::Metadata(error) => ErrorCode::BadMetadata { reason: error.to_string() },
        };

        cause.into()
    }
}

impl From<ReplayError> for ApiError {
    fn from(error: ReplayError) -> Self {
        match error {
            ReplayError::Archive(error) => error.into(),
            ReplayError::Setting(error) => error.into(),
            ReplayError::Propose(error) => error.into(),
            ReplayError::Ask(error) => error.into(),
        }
    }
}

impl From<LocalSettingsError> for ApiError {
    fn from(error: LocalSettingsError) -> Self {
        let cause = match error {
            LocalSettingsError::Refused(reason) => return reason.into(),
            LocalSettingsError::Disk(source) => ErrorCode::ReadOnly { reason: source.to_string() },
            LocalSettingsError::Entropy(_) => ErrorCode::Unavailable { reason: error.to_string() },
            LocalSettingsError::KeyReused { key } => {
                ErrorCode::KeyReused { key: Some(key.as_str().to_owned()), name: None }
            }
        };

        cause.into()
    }
}

impl From<ChangeError> for ApiError {
    fn from(error: ChangeError) -> Self {
        match error {
            ChangeError::Refused(reason) => reason.into(),
            ChangeError::Propose(error) => error.into(),
            ChangeError::Local(error) => error.into(),
        }
    }
}

impl From<ProposeError> for ApiError {
    fn from(error: ProposeError) -> Self {
        let cause = match error {
            ProposeError::Refused(error) => return error.into(),
            ProposeError::NoQuorum { have, need } => ErrorCode::NoQuorum { have, need },
            ProposeError::NoLeader => ErrorCode::NoLeader,
            ProposeError::Forbidden => ErrorCode::Forbidden { required_role: Role::Worker },
            ProposeError::Unknown => ErrorCode::NoAnswer,
            ProposeError::Stopped { reason } => ErrorCode::ReadOnly { reason },
            ProposeError::TooLarge { max, .. } => ErrorCode::RequestTooLarge { max },
        };

        cause.into()
    }
}

impl From<ApplyError> for ApiError {
    fn from(error: ApplyError) -> Self {
        let cause = match error {
            ApplyError::Coordination(error) => return error.into(),
            ApplyError::Market(error) => return error.into(),
            ApplyError::Questions(error) => return error.into(),
            ApplyError::Schedules(error) => return error.into(),
            ApplyError::Sessions(error) => return error.into(),
            ApplyError::Settings(error) => return error.into(),
            ApplyError::Tasks(error) => return error.into(),
            ApplyError::Workflows(error) => return error.into(),
            ApplyError::Quota(error @ QuotaError::Long { .. }) => {
                ErrorCode::BadArguments { reason: error.to_string() }
            }
            ApplyError::Quota(error @ QuotaError::Full { .. }) => {
                ErrorCode::Unavailable { reason: error.to_string() }
            }
            // A command cannot cause this error: only the node proposes name claims, and the node
            // reports their refusals itself.
            ApplyError::Names(error) => ErrorCode::Unavailable { reason: error.to_string() },
            ApplyError::Key(KeyError::Reused { key }) => {
                ErrorCode::KeyReused { key: Some(key.as_str().to_owned()), name: None }
            }
            ApplyError::Key(error @ KeyError::Full { .. }) => {
                ErrorCode::TooManyRequests { reason: error.to_string() }
            }
            // The client of an abandoned proposal has stopped waiting.
            ApplyError::Abandoned => ErrorCode::NoAnswer,
        };

        cause.into()
    }
}

impl From<ExchangeError> for ApiError {
    fn from(error: ExchangeError) -> Self {
        match error {
            ExchangeError::Propose(error) => error.into(),
            ExchangeError::Refused(error) => MarketError::from(error).into(),
            ExchangeError::Disk(source) => {
                ErrorCode::ReadOnly { reason: source.to_string() }.into()
            }
        }
    }
}

impl From<RecoveryError> for ApiError {
    fn from(error: RecoveryError) -> Self {
        let cause = match error {
            RecoveryError::Forbidden => ErrorCode::Forbidden { required_role: Role::Admin },
            RecoveryError::Store(error) => generation_error(&error),
            RecoveryError::HasQuorum
            | RecoveryError::Outside
            | RecoveryError::VersionRefused
            | RecoveryError::LongerLog { .. } => {
                ErrorCode::RecoveryImpossible { reason: error.to_string() }
            }
        };

        cause.into()
    }
}

impl From<QuarantineError> for ApiError {
    fn from(error: QuarantineError) -> Self {
        let cause = match error {
            QuarantineError::Forbidden => ErrorCode::Forbidden { required_role: Role::Admin },
            QuarantineError::NotDamaged => {
                ErrorCode::RecoveryImpossible { reason: error.to_string() }
            }
            QuarantineError::Store(error) => generation_error(&error),
        };

        cause.into()
    }
}

/// Returns the code for a recovery or quarantine that could not write the new Raft store.
fn generation_error(error: &ConsensusError) -> ErrorCode {
    let reason = error.to_string();
    if matches!(error, ConsensusError::Disk { .. }) {
        ErrorCode::ReadOnly { reason }
    } else {
        ErrorCode::Unavailable { reason }
    }
}

impl From<AskError> for ApiError {
    fn from(error: AskError) -> Self {
        match error {
            AskError::Refused(error) => error.into(),
            AskError::TimedOut => ErrorCode::NoAnswer.into(),
            AskError::Stopped => ErrorCode::Stopping.into(),
        }
    }
}

impl From<AgentCallError> for ApiError {
    fn from(error: AgentCallError) -> Self {
        let cause = match error {
            AgentCallError::Unknown { name } => ErrorCode::UnknownAgent { name },
            AgentCallError::Stopped { name } | AgentCallError::Unreachable { name, node: None } => {
                ErrorCode::NotRunning { name }
            }
            AgentCallError::Unreachable { node: Some(node), .. } => {
                ErrorCode::Unreachable { target: format!("computer {}", node.short()) }
            }
            AgentCallError::Lost { node } => {
                ErrorCode::Interrupted { name: None, node, unfinished: false }
            }
            AgentCallError::Crashed { name, node } => {
                ErrorCode::Interrupted { name: Some(name), node, unfinished: false }
            }
            AgentCallError::Unfinished { name, node } => {
                ErrorCode::Interrupted { name: Some(name), node, unfinished: true }
            }
            AgentCallError::TimedOut { .. } => ErrorCode::NoAnswer,
            AgentCallError::Busy { name } => ErrorCode::Busy { name },
            AgentCallError::Guarded(reason) => ErrorCode::GuardRejected { reason },
            AgentCallError::Refused => ErrorCode::Forbidden { required_role: Role::Worker },
            AgentCallError::TooBig => ErrorCode::MessageTooLarge,
            AgentCallError::AnswerTooBig => ErrorCode::AnswerTooLarge,
            AgentCallError::Agent { code, message, data } => {
                let data = covey_types::json::parse(&data).ok().filter(|data| !data.is_null());
                ErrorCode::AgentError { remote: RemoteError { code, message, data } }
            }
            AgentCallError::NotJson | AgentCallError::BadKey => {
                ErrorCode::BadArguments { reason: error.to_string() }
            }
            AgentCallError::KeyReused { name } => {
                ErrorCode::KeyReused { key: None, name: Some(name) }
            }
            AgentCallError::NodeStopped => ErrorCode::Stopping,
        };

        cause.into()
    }
}

impl From<SendMessageError> for ApiError {
    fn from(error: SendMessageError) -> Self {
        match error {
            SendMessageError::Ask(error) => error.into(),
            SendMessageError::Query(error) => error.into(),
            SendMessageError::TooMany | SendMessageError::Busy => {
                ErrorCode::TooManyRequests { reason: error.to_string() }.into()
            }
        }
    }
}

impl From<DialAddressError> for ApiError {
    fn from(error: DialAddressError) -> Self {
        let cause = match error {
            DialAddressError::BadAddress(value) | DialAddressError::BadName(value) => {
                ErrorCode::bad_value("address", value)
            }
            DialAddressError::UnknownHost(_)
            | DialAddressError::Refused
            | DialAddressError::Unreachable
            | DialAddressError::NotCovey
            | DialAddressError::Itself => ErrorCode::DialFailed { reason: error.to_string() },
            DialAddressError::Stopped => ErrorCode::Stopping,
        };

        cause.into()
    }
}

impl From<ContentFetchError> for ApiError {
    fn from(error: ContentFetchError) -> Self {
        match error {
            ContentFetchError::Store(error) => error.into(),
            ContentFetchError::NoProvider(_) => {
                let target = "a computer that has all of these files".to_owned();
                ErrorCode::Unreachable { target }.into()
            }
        }
    }
}

impl From<ContentError> for ApiError {
    fn from(error: ContentError) -> Self {
        let reason = error.to_string();
        let cause = match error {
            ContentError::Corrupt(_)
            | ContentError::Path { .. }
            | ContentError::NoFile { .. }
            | ContentError::Pattern { .. } => ErrorCode::BadArguments { reason },
            // The disk is so full that a write would use the space that Covey always leaves free.
            ContentError::Reserve { .. } => ErrorCode::ReadOnly { reason },
            ContentError::Io(error) if error.kind() == io::ErrorKind::StorageFull => {
                ErrorCode::ReadOnly { reason }
            }
            ContentError::NoSpace { .. } | ContentError::Missing(_) | ContentError::Io(_) => {
                ErrorCode::Unavailable { reason }
            }
        };

        cause.into()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_disk_errors_mention_the_disk() {
        let refusal = |apply_error| ApiError::from(ProposeError::Refused(apply_error));
        let other_errors = [
            CommandError::EventsMissing.into(),
            LocalSettingsError::Entropy(getrandom::Error::UNSUPPORTED.into()).into(),
            refusal(ApplyError::Quota(QuotaError::Full { capacity: 1 })),
            refusal(ApplyError::Quota(QuotaError::Long { capacity: 1 })),
            refusal(ApplyError::Names(covey_cluster_logic::name_leases::NameLeaseError::Lapsed)),
            RecoveryError::Store(ConsensusError::Raft("no thread".to_owned())).into(),
        ];
        for error in other_errors {
            assert!(!error.to_string().contains("disk"), "{error}");
        }
        let disk_error =
            ApiError::from(CommandError::ReadOnly { reason: "no space left".to_owned() });
        assert!(disk_error.to_string().contains("disk"), "{disk_error}");
    }

    #[test]
    fn disk_error_of_the_market_is_reported_as_read_only() {
        let error = io::Error::from(io::ErrorKind::StorageFull);
        let error = ApiError::from(ExchangeError::from(error));

        assert!(matches!(error.cause, ErrorCode::ReadOnly { .. }), "{error}");
    }

    #[test]
    fn invalid_key_length_is_reported_with_the_limit() {
        let error = ApiError::from(AgentCallError::BadKey);

        assert_eq!(&*error.why, "Invalid arguments: a key has 1 to 64 bytes.");
    }

    #[test]
    fn stopping_node_reports_the_outcome_of_a_command_as_unknown() {
        let error = ApiError::from(AskError::Stopped);

        assert!(!error.to_string().contains("Nothing was done"), "{error}");
    }
}
