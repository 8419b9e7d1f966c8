//! Sentences that explain errors to people.

use covey_cluster_logic::tasks::TaskError;
use covey_node_logic::message::Refusal;
use covey_types::{Name, certificate::Role};

use super::{ErrorCode, advice};
use crate::rpc::MAX_BODY_LEN;

/// Returns the three sentences of an error: effect, reason, remedy.
pub(super) fn sentences(cause: &ErrorCode) -> (&'static str, String, &'static str) {
    match cause {
        ErrorCode::Unauthorized => (
            "The request was rejected.",
            "The access token is missing or wrong.".into(),
            "Open Covey again on its computer: the token may have been replaced.",
        ),
        ErrorCode::ForeignOrigin => (
            "The request was rejected.",
            "It came from a different host name or website.".into(),
            "Open the address that Covey printed at its start.",
        ),
        ErrorCode::UnknownCommand { command } => (
            "Nothing was done.",
            format!("Unknown command {command:?}."),
            "Check the spelling, and use the same version of Covey on both sides.",
        ),
        ErrorCode::UnknownTopic { topic } => (
            "The subscription failed.",
            format!("Unknown topic {topic:?}, or invalid parameters."),
            "Check the spelling, and use the same version of Covey on both sides.",
        ),
        ErrorCode::BadArguments { reason } => (
            "Nothing was done.",
            format!("Invalid arguments: {reason}."),
            "Correct them and try again.",
        ),
        ErrorCode::RequestTooLarge { max } => (
            "Nothing was done.",
            format!("The request is larger than {max} bytes."),
            "Send less at once: fewer or smaller files, or a reference to the data.",
        ),
        ErrorCode::Forbidden { required_role } => (
            "Nothing was done.",
            format!(
                "This requires the role {}, which this computer does not have.",
                role_name(*required_role)
            ),
            "Use a computer with this role, or ask an admin to change the role of this computer.",
        ),
        ErrorCode::ForbiddenToProgram { reason } => (
            "Nothing was done.",
            format!("{reason}."),
            "Programs have fewer rights than people. Do this in the panel or in a terminal.",
        ),
        ErrorCode::ForbiddenToDevice { title } => (
            "Nothing was done.",
            format!("This device lacks the right for this: {title}."),
            "Do this on a computer of the cluster.",
        ),
        ErrorCode::AgentExists { name } => (
            "The agent was not started.",
            format!("An agent named {name} already exists."),
            "Choose another name, or replace the agent.",
        ),
        ErrorCode::UnknownAgent { name } => (
            "Nothing was done.",
            format!("There is no agent {name} in this cluster."),
            "Check the list of agents; it may have been removed.",
        ),
        ErrorCode::CannotPlace { name, node, reasons } => (
            "Nothing was done.",
            format!("{name} cannot run on computer {}: {}.", node.short(), reasons.join("; ")),
            "Choose another computer, or let the cluster choose.",
        ),
        ErrorCode::NotRunning { name } => (
            "The message was not delivered.",
            format!("The agent {name} is not running."),
            "Check its placement and its logs, or restart it.",
        ),
        ErrorCode::Busy { name } => (
            "The message was not delivered.",
            format!("Too many messages wait for {name}."),
            "Try again in a moment.",
        ),
        ErrorCode::KeyReused { name: Some(name), .. } => (
            "The message was not delivered.",
            format!("The idempotency key belongs to another call of {name}."),
            "Use a new key for each call.",
        ),
        ErrorCode::KeyReused { key, name: None } => (
            "Nothing was changed.",
            format!(
                "The idempotency key {:?} belongs to another request or caller.",
                key.as_deref().unwrap_or_default()
            ),
            "Use a new key for each request.",
        ),
        ErrorCode::UnknownCall { handle } => (
            "The answer is not available.",
            format!("This computer has no call {handle}; answers are stored for ten minutes."),
            "Ask the computer that accepted the call, or call again.",
        ),
        ErrorCode::TooManyRequests { reason } => (
            "Nothing was done.",
            sentence(reason),
            "Send fewer requests at once, or try again in a moment.",
        ),
        ErrorCode::AgentError { message, rpc_code, .. } => (
            "The agent returned an error.",
            format!("Its message is {message:?} (code {rpc_code})."),
            "Check the method and its parameters, and the agent's logs.",
        ),
        ErrorCode::Interrupted { name, node } => (
            "The outcome of the call is unknown.",
            match name {
                Some(name) => {
                    format!(
                        "The agent {name} ended on computer {} before it answered.",
                        node.short()
                    )
                }
                None => format!("The connection to computer {} was lost.", node.short()),
            },
            "Check what the agent did before you try again.",
        ),
        ErrorCode::MessageTooLarge => (
            "The message was not delivered.",
            format!("Its parameters exceed {MAX_BODY_LEN} bytes."),
            "Send less data at once.",
        ),
        ErrorCode::AnswerTooLarge => (
            "The agent handled the call, but its answer is lost.",
            format!("The answer exceeds {MAX_BODY_LEN} bytes."),
            "Request less data at once.",
        ),
        ErrorCode::NameTaken { name, owner } => (
            "The name was not registered.",
            format!("The name {name} is held by computer {}.", owner.short()),
            "Choose another name, or release it on that computer.",
        ),
        ErrorCode::NotRegistered { name } => (
            "Nothing was done.",
            format!("This computer does not hold the name {name}."),
            "Use the computer that holds the name.",
        ),
        ErrorCode::RevisionConflict { name, revision } => (
            "The metadata was not changed.",
            format!(
                "The metadata of {name} changed in the meantime, and is at revision {revision}."
            ),
            "Read the metadata again, then retry.",
        ),
        ErrorCode::NotOwner { name, owner } => (
            "Nothing was changed.",
            format!("The name {name} is held by computer {}.", owner.short()),
            "Use that computer.",
        ),
        ErrorCode::NotHolder { name, holder } => (
            "The name was not registered.",
            format!(
                "The name {name} is held by {} on this computer.",
                holder.as_ref().map_or("Covey itself", Name::as_str)
            ),
            "Choose another name, or release it first.",
        ),
        ErrorCode::NotRunningHere { name } => (
            "Nothing was done.",
            format!("The agent {name} does not run on this computer."),
            "Use the computer that runs the agent.",
        ),
        ErrorCode::NotJoined { group, agent } => (
            "Nothing was done.",
            match agent {
                Some(agent) => format!("The agent {agent} is not a member of {group}."),
                None => format!("This computer is not a member of {group}."),
            },
            "Check the members of the group.",
        ),
        ErrorCode::TimedOut { name } => (
            "The wait timed out.",
            format!("No computer registered the name {name} in time."),
            "Check the program that registers it, or wait longer.",
        ),
        ErrorCode::TooManyWaiters { max } => (
            "The wait was rejected.",
            format!("{max} requests already wait for names on this computer."),
            "Try again in a moment.",
        ),
        ErrorCode::Draining => (
            "Nothing was registered.",
            "This computer is being emptied.".into(),
            "Use another computer.",
        ),
        ErrorCode::NoQuorum { have, need } => (
            "Nothing was changed.",
            format!("Too few computers are reachable: {have} of {need} needed."),
            "Start a missing computer. If it is gone for good, recover the cluster without it.",
        ),
        ErrorCode::NoLeader => (
            "Nothing was changed.",
            "The computers are not ready to agree on a change yet.".into(),
            "Try again in a few seconds.",
        ),
        ErrorCode::SuccessionRejected { reason } => (
            "No computer became an admin.",
            sentence(reason),
            "Use this only if all admins are lost for good.",
        ),
        ErrorCode::RecoveryImpossible { reason } => (
            "Nothing was changed.",
            format!("The cluster cannot be recovered here: {reason}."),
            "Recover only if computers are lost for good, on the one with the newest data.",
        ),
        ErrorCode::CoordinationRejected { reason } => {
            ("Nothing was changed.", sentence(reason), advice::coordination(reason))
        }
        ErrorCode::GuardRejected { reason } => {
            ("Nothing was done.", sentence(reason), advice::guard(reason))
        }
        ErrorCode::MarketRejected { reason } => {
            ("No credits were moved.", sentence(reason), advice::market(reason))
        }
        ErrorCode::Reserved { reason } => (
            "Nothing was changed.",
            format!("{reason}."),
            "Choose another computer or time, or ask the holder.",
        ),
        ErrorCode::SettingsRejected { reason } => {
            ("No setting was changed.", sentence(reason), advice::settings(reason))
        }
        ErrorCode::SessionRejected { reason } => {
            ("Nothing was changed.", sentence(reason), advice::session(reason))
        }
        ErrorCode::ScheduleRejected { reason } => {
            ("Nothing was changed.", sentence(reason), advice::schedule(reason))
        }
        ErrorCode::QuestionRejected { reason } => {
            ("Nothing was changed.", sentence(reason), advice::question(reason))
        }
        ErrorCode::WorkflowRejected { reason } => {
            ("Nothing was changed.", sentence(reason), advice::workflow(reason))
        }
        ErrorCode::ArchiveUnreadable { reason } => (
            "Nothing was done.",
            format!("The archive cannot be read: {reason}."),
            "Check the list of archives.",
        ),
        ErrorCode::TaskRejected { reason } => (
            if matches!(**reason, TaskError::UnknownTask { .. } | TaskError::Evicted { .. }) {
                "The task was not found."
            } else {
                "No task was accepted or changed."
            },
            sentence(reason),
            advice::task(reason),
        ),
        ErrorCode::BadQuery { reason } => (
            "The search failed.",
            format!("The query is invalid: {reason}."),
            "Correct the query and try again.",
        ),
        ErrorCode::BadMetadata { reason } => (
            "Nothing was changed.",
            format!("The metadata is invalid: {reason}."),
            "Shorten the metadata, or rename the fields.",
        ),
        ErrorCode::TooManyNames { max } => (
            "The name was not registered.",
            format!("This computer already holds {max} names, the maximum."),
            "Release unused names.",
        ),
        ErrorCode::UnknownNode { node } => (
            "Nothing was done.",
            format!("Computer {} is neither a member nor nearby.", node.short()),
            "Check that it runs and is on the same network.",
        ),
        ErrorCode::Unreachable { target } => (
            "Nothing was done.",
            format!("Covey cannot reach {target}."),
            "Check that the machine is on, and that its firewall lets Covey through.",
        ),
        ErrorCode::DialFailed { reason } => (
            "No computer was found.",
            sentence(reason),
            "Check the address, that Covey runs there, and that a firewall lets it through.",
        ),
        ErrorCode::DataAtRisk { risks } => (
            "The command was refused: data would be lost or stranded.",
            format!("{}.", risks.join(". ")),
            "Fix the cause first, or accept the risk.",
        ),
        ErrorCode::CopyRejected { reason } => (
            "The request about the copy has failed.",
            sentence(reason),
            "Check both computers, and try again.",
        ),
        ErrorCode::ExecRejected { reason } => (
            "The command was not started.",
            sentence(reason),
            if reason.contains(" is reserved for ") {
                "Wait until then, or run the command on that computer itself."
            } else {
                "Check the agent, and the rights of this computer."
            },
        ),
        ErrorCode::WakeRejected { reason } => {
            ("No wake-up signal was sent.", sentence(reason), advice::wake(*reason))
        }
        ErrorCode::DataRejected { reason } => (reason.effect(), sentence(reason), reason.remedy()),
        ErrorCode::BadSpec { reason } => (
            "The agent was not started or changed.",
            format!("Covey refused these settings: {reason}."),
            "Correct that and try again.",
        ),
        ErrorCode::BadValue { field, value } => (
            "Nothing was changed.",
            format!("The value {value:?} is not valid for {field}."),
            match field.as_str() {
                "name" => "Choose a name of 1 to 40 characters, without line breaks.",
                "key" => "Choose a key of 1 to 64 bytes.",
                "labels" => {
                    "Choose 32 labels at most, with keys and values of 40 characters at most."
                }
                _ => "Choose another value.",
            },
        ),
        ErrorCode::BadLink { reason } => (
            "No join request was sent.",
            format!("The invite link is invalid: {reason}."),
            "Copy the complete link, or ask for a new one.",
        ),
        ErrorCode::PairingRejected { reason: Refusal::Member } => (
            "No join request was sent.",
            "This computer is in a cluster with other members.".into(),
            "Leave that cluster first, or let the other computer join it.",
        ),
        ErrorCode::PairingRejected { reason } => (
            "The computers were not paired.",
            sentence(reason),
            "Try again, or ask the user of the other computer.",
        ),
        ErrorCode::NoActiveRebalance => (
            "Nothing was changed.",
            "There is no rebalancing in that state.".into(),
            "Check the current rebalancing, or start one.",
        ),
        ErrorCode::PlacementFrozen => {
            ("No agent was moved.", "Placement is frozen.".into(), "Resume placement first.")
        }
        ErrorCode::HandOverIncomplete { agents } => {
            let agents: Vec<_> = agents.iter().map(ToString::to_string).collect();
            (
                "The computer is still a member.",
                format!("Not all agents have reached another computer: {}.", agents.join(", ")),
                "Try again once they have moved, or stop them first.",
            )
        }
        ErrorCode::NoNetwork => (
            "Nothing was changed.",
            "This computer is in no local network, or its router does not answer.".into(),
            "Connect the computer, and try again.",
        ),
        ErrorCode::SharedNetwork => (
            "The network remains a home.",
            "Another member is in this network too.".into(),
            "Mark both computers as portable first.",
        ),
        ErrorCode::NoOpenProblem => (
            "Nothing was changed.",
            "That problem is no longer open.".into(),
            "Check the list of problems.",
        ),
        ErrorCode::TooManyPoints { points, max } => (
            "The metrics were not read.",
            format!("The query covers {points} values, and the limit is {max}."),
            "Choose a longer step, a shorter time range, or fewer metrics.",
        ),
        ErrorCode::OwnNode => (
            "Nothing was done.",
            "A computer cannot remove itself from its cluster or change its own role.".into(),
            "Use the computer of another admin.",
        ),
        ErrorCode::ReadOnly { reason } => (
            "Nothing was changed.",
            format!("The disk rejects writes: {reason}."),
            "Free some disk space or repair the disk; Covey then resumes.",
        ),
        ErrorCode::Unavailable { reason } => {
            ("Nothing was changed.", sentence(reason), "Try again in a moment.")
        }
        ErrorCode::BadEvent { reason } => {
            ("No event was stored.", sentence(reason), "Send fewer or smaller events at once.")
        }
        ErrorCode::UnknownParent { parent } => (
            "No event was stored.",
            format!("This computer does not have the parent event {parent}."),
            "Append the parent first, or wait until it is replicated to this computer.",
        ),
        ErrorCode::Unconfirmed { first, count } => (
            "The events are stored only on this computer so far.",
            format!("No other member confirmed the {count} events from number {first} in time."),
            "Do not append them again: they are copied once another member is reachable.",
        ),
        ErrorCode::OutputMasked => (
            "The output is not exact.",
            "It contains a secret, which was replaced by ***.".to_owned(),
            "Read it on the computer that started the job.",
        ),
        ErrorCode::Unreadable { reason } => (
            "The events were not read.",
            sentence(reason),
            "Repair the disk, then restart Covey; the other computers have copies of the events.",
        ),
        ErrorCode::UnknownSecret { name } => (
            "Nothing was changed.",
            format!("There is no secret {name} in this cluster."),
            "Check the list of secrets; it may have been removed.",
        ),
        ErrorCode::TooManySecrets { max } => (
            "The secret was not set.",
            format!("The cluster has {max} secrets, the maximum."),
            "Remove unused secrets.",
        ),
        ErrorCode::NoAnswer => (
            "The outcome is unknown.",
            "The request timed out.".into(),
            "Check the current state before you try again.",
        ),
        ErrorCode::Stopping => (
            "The command may not have been executed.",
            "Covey is stopping.".into(),
            "Look at the present state on another computer before you try again.",
        ),
    }
}

fn role_name(role: Role) -> &'static str {
    match role {
        Role::Observer => "observer",
        Role::Worker => "worker",
        Role::Operator => "operator",
        Role::Admin => "admin",
    }
}

/// Forms a sentence from the text of an error.
fn sentence(text: &impl ToString) -> String {
    let text = text.to_string();
    let mut chars = text.chars();
    let first = chars.next().into_iter().flat_map(char::to_uppercase);
    first.chain(chars).chain(['.']).collect()
}
