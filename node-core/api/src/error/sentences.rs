//! Sentences that explain errors to people.
//!
//! This is one table with a row for each `ErrorCode`. A sentence refers to a computer as
//! "computer ID", which the node later replaces with the computer's name.

use covey_cluster_logic::tasks::TaskError;
use covey_node_logic::message::Refusal;
use covey_types::{Name, certificate::Role};

use super::{ErrorCode, advice};
use crate::MAX_CALL_BODY_LEN;

/// Explanation of an error.
pub(super) struct Sentences {
    /// Effect of the error.
    pub(super) what: &'static str,
    /// Reason for the error.
    pub(super) why: String,
    /// Remedy.
    pub(super) next: &'static str,
}

/// Returns the explanation for `cause`.
pub(super) fn sentences(cause: &ErrorCode) -> Sentences {
    match cause {
        ErrorCode::Unauthorized => Sentences {
            what: "The request was rejected.",
            why: "The access token is missing or wrong.".into(),
            next: "Open Covey again on its computer: the token may have been replaced.",
        },
        ErrorCode::ForeignOrigin => Sentences {
            what: "The request was rejected.",
            why: "It came from a different host name or website.".into(),
            next: "Open the address that Covey printed at its start.",
        },
        ErrorCode::UnknownCommand { command } => Sentences {
            what: "Nothing was done.",
            why: format!("Unknown command {command:?}."),
            next: "Check the spelling, and use the same version of Covey on both sides.",
        },
        ErrorCode::UnknownTopic { topic } => Sentences {
            what: "The subscription failed.",
            why: format!("Unknown topic {topic:?}, or invalid parameters."),
            next: "Check the spelling, and use the same version of Covey on both sides.",
        },
        ErrorCode::BadArguments { reason } => Sentences {
            what: "Nothing was done.",
            why: format!("Invalid arguments: {reason}."),
            next: "Correct them and try again.",
        },
        ErrorCode::RequestTooLarge { max } => Sentences {
            what: "Nothing was done.",
            why: format!("The request is larger than {max} bytes."),
            next: "Send less at once: fewer or smaller files, or a reference to the data.",
        },
        ErrorCode::Forbidden { required_role } => Sentences {
            what: "Nothing was done.",
            why: format!(
                "This requires the role {}, which this computer does not have.",
                role_name(*required_role)
            ),
            next: "Use a computer with this role, or ask an admin to change the role of this \
                   computer.",
        },
        ErrorCode::ForbiddenToProgram { reason } => Sentences {
            what: "Nothing was done.",
            why: format!("{reason}."),
            next: "Programs have fewer rights than people. Do this in the panel or in a terminal.",
        },
        ErrorCode::ForbiddenToDevice { title } => Sentences {
            what: "Nothing was done.",
            why: format!("This device isn't allowed to do this: {title}."),
            next: "Do this on a computer of the cluster.",
        },
        ErrorCode::AgentExists { name } => Sentences {
            what: "The agent was not started.",
            why: format!("An agent named {name} already exists."),
            next: "Choose another name, or replace the agent (`--replace` in a terminal).",
        },
        ErrorCode::UnknownAgent { name } => Sentences {
            what: "Nothing was done.",
            why: format!("There is no agent {name} in this cluster."),
            next: "Check the name on the Agents page, or with `covey ls`.",
        },
        ErrorCode::CannotPlace { name, node, reasons } => Sentences {
            what: "Nothing was done.",
            why: format!("{name} cannot run on computer {}: {}.", node.short(), reasons.join("; ")),
            next: "Choose another computer, or let the cluster choose.",
        },
        ErrorCode::NotRunning { name } => Sentences {
            what: "The message was not delivered.",
            why: format!("The agent {name} is not running."),
            next: "Check its status and its logs, or restart it.",
        },
        ErrorCode::Busy { name } => Sentences {
            what: "The message was not delivered.",
            why: format!("Too many messages wait for {name}."),
            next: "Try again in a moment.",
        },
        ErrorCode::KeyReused { name: Some(name), .. } => Sentences {
            what: "The message was not delivered.",
            why: format!("The idempotency key belongs to another call of {name}."),
            next: "Use a new key for each call.",
        },
        ErrorCode::KeyReused { key, name: None } => Sentences {
            what: "Nothing was changed.",
            why: format!(
                "The idempotency key {:?} belongs to another request or caller.",
                key.as_deref().unwrap_or_default()
            ),
            next: "Use a new key for each request.",
        },
        ErrorCode::UnknownCall { handle } => Sentences {
            what: "The answer is not available.",
            why: format!("This computer has no call {handle}; answers are stored for ten minutes."),
            next: "Ask the computer that accepted the call, or call again.",
        },
        ErrorCode::TooManyRequests { reason } => Sentences {
            what: "Nothing was done.",
            why: sentence(reason),
            next: "Send fewer requests at once, or try again in a moment.",
        },
        ErrorCode::AgentError { remote } => Sentences {
            what: "The agent returned an error.",
            why: format!("Its message is {:?} (code {}).", remote.message, remote.code),
            next: "Check the method and its parameters, and the agent's logs.",
        },
        ErrorCode::Interrupted { unfinished: true, .. } => Sentences {
            what: "The call took effect in part.",
            why: "The call saved a change but never finished, so it is not run again.".to_owned(),
            next: "Check the agent's state, and use a new key for what is left to do.",
        },
        ErrorCode::Interrupted { name, node, unfinished: false } => Sentences {
            what: "The outcome of the call is unknown.",
            why: match name {
                Some(name) => {
                    format!(
                        "The agent {name} ended on computer {} before it answered.",
                        node.short()
                    )
                }
                None => format!("The connection to computer {} was lost.", node.short()),
            },
            next: "Check whether the call took effect before you try again.",
        },
        ErrorCode::MessageTooLarge => Sentences {
            what: "The message was not delivered.",
            why: format!("Its parameters exceed {MAX_CALL_BODY_LEN} bytes."),
            next: "Send less data at once.",
        },
        ErrorCode::AnswerTooLarge => Sentences {
            what: "The agent handled the call, but its answer is lost.",
            why: format!("The answer exceeds {MAX_CALL_BODY_LEN} bytes."),
            next: "Request less data at once.",
        },
        ErrorCode::NameTaken { name, owner } => Sentences {
            what: "The name was not registered.",
            why: format!("The name {name} is held by computer {}.", owner.short()),
            next: "Choose another name, or release it on that computer.",
        },
        ErrorCode::NotRegistered { name } => Sentences {
            what: "Nothing was done.",
            why: format!("This computer does not hold the name {name}."),
            next: "Use the computer that holds the name.",
        },
        ErrorCode::RevisionConflict { name, revision } => Sentences {
            what: "The metadata was not changed.",
            why: format!(
                "The metadata of {name} changed in the meantime, and is at revision {revision}."
            ),
            next: "Read the metadata again, then retry.",
        },
        ErrorCode::NotOwner { name, owner } => Sentences {
            what: "Nothing was changed.",
            why: format!("The name {name} is held by computer {}.", owner.short()),
            next: "Use that computer.",
        },
        ErrorCode::NotHolder { name, holder } => Sentences {
            what: "The name was not registered.",
            why: format!(
                "The name {name} is held by {} on this computer.",
                holder.as_ref().map_or("Covey itself", Name::as_str)
            ),
            next: "Choose another name, or release it first.",
        },
        ErrorCode::NotRunningHere { name } => Sentences {
            what: "Nothing was done.",
            why: format!("The agent {name} does not run on this computer."),
            next: "Use the computer that runs the agent.",
        },
        ErrorCode::NotJoined { group, agent } => Sentences {
            what: "Nothing was done.",
            why: match agent {
                Some(agent) => format!("The agent {agent} is not a member of {group}."),
                None => format!("This computer is not a member of {group}."),
            },
            next: "Check the members of the group.",
        },
        ErrorCode::TimedOut { name } => Sentences {
            what: "The wait timed out.",
            why: format!("No computer registered the name {name} in time."),
            next: "Check the program that registers it, or wait longer.",
        },
        ErrorCode::TooManyWaiters { max } => Sentences {
            what: "The wait was rejected.",
            why: format!("{max} requests already wait for names on this computer."),
            next: "Try again in a moment.",
        },
        ErrorCode::Draining => Sentences {
            what: "Nothing was registered.",
            why: "This computer is moving its agents away.".into(),
            next: "Use another computer.",
        },
        ErrorCode::NoQuorum { have, need } => Sentences {
            what: "Nothing was changed.",
            // Only voters count, and "has 0" would contradict the computer that answers.
            why: match have {
                0 => "Too few computers are reachable.".into(),
                _ => format!(
                    "Too few computers are reachable: the cluster needs {need} and has {have}."
                ),
            },
            next: "Start a missing computer. If it is gone for good, `covey coordination \
                   recovery` shows how to continue without it.",
        },
        ErrorCode::NoLeader => Sentences {
            what: "Nothing was changed.",
            why: "The computers are not ready to agree on a change yet.".into(),
            next: "Try again in a few seconds.",
        },
        ErrorCode::SuccessionRejected { reason } => Sentences {
            what: "No computer became an admin.",
            why: sentence(reason),
            next: "Use this only if all admins are lost for good.",
        },
        ErrorCode::AddressRejected { reason } => Sentences {
            what: "Nothing was changed.",
            why: sentence(reason),
            next: "`covey address` shows your addresses, and the next step.",
        },
        ErrorCode::RecoveryImpossible { reason } => Sentences {
            what: "Nothing was changed.",
            why: format!("The cluster cannot be recovered here: {reason}."),
            next: "Recover only if computers are lost for good, on the one with the newest data.",
        },
        ErrorCode::CoordinationRejected { reason } => Sentences {
            what: "Nothing was changed.",
            why: sentence(reason),
            next: advice::coordination(reason),
        },
        ErrorCode::GuardRejected { reason } => Sentences {
            what: "Nothing was done.",
            why: sentence(reason),
            next: advice::guard(reason),
        },
        ErrorCode::MarketRejected { reason } => Sentences {
            what: "No credits were moved.",
            why: sentence(reason),
            next: advice::market(reason),
        },
        ErrorCode::Reserved { reason } => Sentences {
            what: "Nothing was changed.",
            why: format!("{reason}."),
            next: "Choose another computer or time, or ask the holder.",
        },
        ErrorCode::SettingsRejected { reason } => Sentences {
            what: "No setting was changed.",
            why: sentence(reason),
            next: advice::settings(reason),
        },
        ErrorCode::SessionRejected { reason } => Sentences {
            what: "Nothing was changed.",
            why: sentence(reason),
            next: advice::session(reason),
        },
        ErrorCode::ScheduleRejected { reason } => Sentences {
            what: "Nothing was changed.",
            why: sentence(reason),
            next: advice::schedule(reason),
        },
        ErrorCode::QuestionRejected { reason } => Sentences {
            what: "Nothing was changed.",
            why: sentence(reason),
            next: advice::question(reason),
        },
        ErrorCode::WorkflowRejected { reason } => Sentences {
            what: "Nothing was changed.",
            why: sentence(reason),
            next: advice::workflow(reason),
        },
        ErrorCode::ArchiveUnreadable { reason } => Sentences {
            what: "Nothing was done.",
            why: format!("The archive cannot be read: {reason}."),
            next: "Check the list of archives.",
        },
        ErrorCode::TaskRejected { reason } => Sentences {
            what: match **reason {
                TaskError::UnknownTask { .. } | TaskError::Evicted { .. } => {
                    "The task was not found."
                }
                _ => "No task was accepted or changed.",
            },
            why: sentence(reason),
            next: advice::task(reason),
        },
        ErrorCode::BadQuery { reason } => Sentences {
            what: "The search failed.",
            why: format!("The query is invalid: {reason}."),
            next: "Correct the query and try again.",
        },
        ErrorCode::BadMetadata { reason } => Sentences {
            what: "Nothing was changed.",
            why: format!("The metadata is invalid: {reason}."),
            next: "Shorten the metadata, or rename the fields.",
        },
        ErrorCode::TooManyNames { max } => Sentences {
            what: "The name was not registered.",
            why: format!("This computer already holds {max} names, the maximum."),
            next: "Release unused names.",
        },
        ErrorCode::UnknownNode { node } => Sentences {
            what: "Nothing was done.",
            why: format!("Computer {} is neither a member nor nearby.", node.short()),
            next: "Check that Covey is running there, and that it is on the same network.",
        },
        ErrorCode::Unreachable { target } => Sentences {
            what: "Nothing was done.",
            why: format!("Covey cannot reach {target}."),
            next: "Check that the computer is on, and that its firewall lets Covey through.",
        },
        ErrorCode::DialFailed { reason } => Sentences {
            what: "No computer was found.",
            why: sentence(reason),
            next: "Check the address, that Covey runs there, and that a firewall lets it through.",
        },
        ErrorCode::DataAtRisk { risks } => Sentences {
            what: "Covey refused, because data could be lost or left behind.",
            why: format!("{}.", risks.join(". ")),
            next: "Fix the cause first, or accept the risk.",
        },
        ErrorCode::ExecRejected { reason } => Sentences {
            what: "The command was not started.",
            why: sentence(reason),
            next: if reason.contains(" is reserved for ") {
                "Wait until then, or run the command on that computer itself."
            } else {
                "Check the agent, and the rights of this computer."
            },
        },
        ErrorCode::WakeRejected { reason } => Sentences {
            what: "No wake-up signal was sent.",
            why: sentence(reason),
            next: advice::wake(*reason),
        },
        ErrorCode::DataRejected { reason } => {
            Sentences { what: reason.effect(), why: sentence(reason), next: reason.remedy() }
        }
        ErrorCode::ManagementRejected { reason } => reason.sentences(),
        ErrorCode::BackupRejected { reason } => Sentences {
            what: "The backup command failed.",
            why: sentence(&reason.trim_end_matches('.')),
            next: "The Backup page and `covey backup` show the current state.",
        },
        ErrorCode::BadSpec { reason } => Sentences {
            what: "The agent was not started or changed.",
            why: format!("Covey refused these settings: {reason}."),
            next: "Correct that and try again.",
        },
        ErrorCode::BadValue { field, value, limit } => Sentences {
            what: "Nothing was changed.",
            why: match limit {
                Some(limit) => {
                    format!("The value {value:?} is not valid for {field}: it must be {limit}.")
                }
                None => format!("The value {value:?} is not valid for {field}."),
            },
            next: match field.as_str() {
                "name" => "Choose a name of 1 to 40 characters, without line breaks.",
                "key" => "Choose a key of 1 to 64 bytes.",
                "labels" => {
                    "Choose 32 labels at most, with keys and values of 40 characters at most."
                }
                _ => "Choose another value.",
            },
        },
        ErrorCode::BadLink { reason } => Sentences {
            what: "No join request was sent.",
            why: format!("The invite link is invalid: {reason}."),
            next: "Copy the complete link, or ask for a new one.",
        },
        ErrorCode::PairingRejected { reason: Refusal::Member } => Sentences {
            what: "No join request was sent.",
            why: "This computer is in a cluster with other computers.".into(),
            next: "Leave that cluster first, or let the other computer join it.",
        },
        ErrorCode::PairingRejected { reason } => Sentences {
            what: "The computers were not paired.",
            why: sentence(reason),
            next: "Try again, or ask the user of the other computer.",
        },
        ErrorCode::NoActiveRebalance => Sentences {
            what: "Nothing was changed.",
            why: "There is no rebalancing in that state.".into(),
            next: "Check the current rebalancing, or start one.",
        },
        ErrorCode::PlacementFrozen => Sentences {
            what: "No agent was moved.",
            why: "Placement is frozen.".into(),
            next: "Resume placement first, with `covey node unfreeze`.",
        },
        ErrorCode::HandOverIncomplete { agents } => {
            let agents: Vec<_> = agents.iter().map(ToString::to_string).collect();
            Sentences {
                what: "The computer is still a member.",
                why: format!(
                    "Not all agents have reached another computer: {}.",
                    agents.join(", ")
                ),
                next: "Try again once they have moved, or stop them first.",
            }
        }
        ErrorCode::NoNetwork => Sentences {
            what: "Nothing was changed.",
            why: "This computer is in no local network, or its router does not answer.".into(),
            next: "Connect the computer, and try again.",
        },
        ErrorCode::SharedNetwork => Sentences {
            what: "The network is still marked as home.",
            why: "Another computer of your cluster is on this network too.".into(),
            next: "Mark both computers as portable first.",
        },
        ErrorCode::NoOpenProblem => Sentences {
            what: "Nothing was changed.",
            why: "That problem is no longer open.".into(),
            next: "Check the list of problems.",
        },
        ErrorCode::TooManyPoints { points, max } => Sentences {
            what: "The metrics were not read.",
            why: format!("The query covers {points} values, and the limit is {max}."),
            next: "Choose a longer step, a shorter time range, or fewer metrics.",
        },
        ErrorCode::OwnNode => Sentences {
            what: "Nothing was done.",
            why: "A computer cannot remove itself from its cluster or change its own role.".into(),
            next: "Use the computer of another admin.",
        },
        ErrorCode::ReadOnly { reason } => Sentences {
            what: "Nothing was changed.",
            why: format!("The disk rejects writes: {reason}."),
            next: "Free some disk space or repair the disk; Covey then resumes.",
        },
        ErrorCode::Unavailable { reason } => Sentences {
            what: "Nothing was changed.",
            why: sentence(reason),
            next: "Try again in a moment.",
        },
        ErrorCode::BadEvent { reason } => Sentences {
            what: "No event was stored.",
            why: sentence(reason),
            next: "Send fewer or smaller events at once.",
        },
        ErrorCode::UnknownParent { parent } => Sentences {
            what: "No event was stored.",
            why: format!("This computer does not have the parent event {parent}."),
            next: "Append the parent first, or wait until it is replicated to this computer.",
        },
        ErrorCode::Unconfirmed { first, count } => Sentences {
            what: "The events are stored only on this computer so far.",
            why: format!(
                "No other member confirmed the {count} events from number {first} in time."
            ),
            next: "Do not append them again: they are copied once another member is reachable.",
        },
        ErrorCode::OutputMasked => Sentences {
            what: "The output is not exact.",
            why: "It contains a secret, which was replaced by ***.".to_owned(),
            next: "Read it on the computer that started the job.",
        },
        ErrorCode::Unreadable { reason } => Sentences {
            what: "The events were not read.",
            why: sentence(reason),
            next: "Repair the disk, then restart Covey; the other computers have copies of the \
                   events.",
        },
        ErrorCode::UnknownSecret { name } => Sentences {
            what: "Nothing was changed.",
            why: format!("There is no secret {name} in this cluster."),
            next: "Check the name with `covey secret ls`.",
        },
        ErrorCode::TooManySecrets { max } => Sentences {
            what: "The secret was not set.",
            why: format!("The cluster has {max} secrets, the maximum."),
            next: "Remove unused secrets.",
        },
        ErrorCode::NoAnswer => Sentences {
            what: "The outcome is unknown.",
            why: "The request timed out.".into(),
            next: "Check the current state before you try again.",
        },
        ErrorCode::Stopping => Sentences {
            what: "The command may not have been executed.",
            why: "Covey is stopping.".into(),
            next: "Check the result on another computer before you try again.",
        },
    }
}

pub(super) fn role_name(role: Role) -> &'static str {
    match role {
        Role::Observer => "observer",
        Role::Worker => "worker",
        Role::Admin => "admin",
    }
}

/// Capitalizes the text of an error, and ends it with a full stop.
fn sentence(text: &impl ToString) -> String {
    let text = text.to_string();
    let mut chars = text.chars();
    let Some(first) = chars.next() else {
        return ".".to_owned();
    };

    format!("{}{}.", first.to_uppercase(), chars.as_str())
}
