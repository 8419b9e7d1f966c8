//! Describes changes by consensus in words.

use covey_types::{
    NodeId,
    account::Account,
    event::{BarrierBreak, BarrierOutcome, EventKind, Excerpt, ReleaseReason, SessionOutcome},
    lease::{LeaseHolder, LockKey, LockKind},
};

use super::{NodeNameTable, format_time};

/// Describes a change and its author.
#[expect(clippy::too_many_lines, reason = "one sentence for each event")]
pub(super) fn change(fact: &EventKind, actor: Option<NodeId>, names: &NodeNameTable) -> String {
    let by = actor.map_or_else(String::new, |actor| format!(", by {}", names.of(actor)));
    #[expect(clippy::wildcard_enum_match_arm, reason = "all others are what a node saw")]
    match fact {
        EventKind::LeaseGranted { lock, holder, token } => {
            lease_acquired((lock, holder, *token), names)
        }
        EventKind::LeaseEnded { lock, holder, token, how } => {
            lease_released((lock, holder, *token), (*how, &by), names)
        }
        EventKind::BarrierEnded { barrier, generation, parties, outcome } => match outcome {
            BarrierOutcome::Opened => {
                format!("{barrier} opened for {parties}, generation {generation}")
            }
            BarrierOutcome::Broken { by, cause } => {
                let cause = match cause {
                    BarrierBreak::TimedOut => "timed out",
                    BarrierBreak::Left => "left",
                    BarrierBreak::NodeLost => "lost its node",
                    BarrierBreak::Interrupted => "interrupted it",
                };
                format!(
                    "{barrier} broke in generation {generation}: {} {cause}",
                    holder_name(by, names)
                )
            }
        },
        EventKind::CounterCreated { counter } => format!("counter {counter} created{by}"),
        EventKind::CounterRemoved { counter, value } => {
            format!("counter {counter} removed at {value}{by}")
        }
        EventKind::VariableChanged { variable, old, new, version, old_version: _ } => {
            let old = old.as_ref().map_or("nothing", Excerpt::as_str);
            match new {
                Some(new) => {
                    format!("{variable} set to {} (was {old}), version {version}{by}", new.as_str())
                }
                None => format!("{variable} removed (was {old}), version {version}{by}"),
            }
        }
        EventKind::QuestionSettled { question, answer } => {
            format!("{question} decided: {}{by}", answer.as_str())
        }
        EventKind::QuestionReopened { question, answer } => {
            format!("{question} reopened (was {}){by}", answer.as_str())
        }
        EventKind::CreditsIssued { .. }
        | EventKind::AuctionOpened { .. }
        | EventKind::AuctionClosed { .. }
        | EventKind::AuctionCancelled { .. } => trade(fact, &by, names),
        EventKind::AgentUnpaid { name, reason } => {
            format!("{name} stopped: hosting fee not paid: {}", reason.as_str())
        }
        EventKind::ChangesOmitted { name, count } => {
            let whose = name.as_ref().map_or_else(String::new, |name| format!(" of {name}"));
            match count {
                Some(count) => format!("{count} changes{whose} omitted within a minute"),
                None => format!("too many changes{whose}: the rest of this minute is omitted"),
            }
        }
        EventKind::SessionStarted { session, protocol, participants, subject } => {
            let subject = match subject.as_str() {
                "" => String::new(),
                subject => format!(": {subject}"),
            };
            format!(
                "session {session} started: {protocol}, {participants} participants{subject}{by}"
            )
        }
        EventKind::SessionEnded { session, protocol: _, outcome, summary } => {
            session_end(*session, *outcome, summary.as_str())
        }
        EventKind::ScheduleFailed { schedule, planned, task, reason } => {
            let task = task.map(|task| format!(", task {task}")).unwrap_or_default();
            let (at, why) = (format_time(*planned), reason.as_str());
            format!("schedule {schedule}: the run of {at}{task} failed: {why}")
        }
        EventKind::ScheduleMissed { schedule, planned, count } => {
            let at = format_time(*planned);
            format!("schedule {schedule}: {count} runs missed, the latest of {at}")
        }
        EventKind::PersonAsked { question, text, agent } => {
            let by = agent.as_ref().map_or(by, |agent| format!(", by {agent}"));
            format!("question {question} to people: {}{by}", text.as_str())
        }
        EventKind::PersonAnswered { question, answer, in_time } => {
            let answer = answer.as_ref().map(|answer| format!(": {}", answer.as_str()));
            let answer = answer.unwrap_or_default();
            if *in_time {
                format!("question {question} answered{answer}{by}")
            } else {
                format!("question {question} not answered in time{answer}")
            }
        }
        EventKind::WorkflowDone { workflow } => format!("workflow {workflow} is done"),
        EventKind::WorkflowFailed { workflow, reason } => {
            format!("workflow {workflow} failed: {}", reason.as_str())
        }
        _ => String::new(),
    }
}

/// Describes events of credits and auctions.
fn trade(fact: &EventKind, by: &str, names: &NodeNameTable) -> String {
    #[expect(clippy::wildcard_enum_match_arm, reason = "all others are told elsewhere")]
    match fact {
        EventKind::CreditsIssued { to, amount } => {
            format!("{amount} credits issued to {}{by}", account(to, names))
        }
        EventKind::AuctionOpened { auction, auction_kind, lot, seller } => {
            let seller = account(seller, names);
            format!("auction {auction} ({auction_kind}) of {} opened by {seller}", lot.as_str())
        }
        EventKind::AuctionClosed { auction, lot, winner: Some(winner), price, seller, .. } => {
            let (winner, price) = (account(winner, names), price.unwrap_or_default());
            let seller = account(seller, names);
            let lot = lot.as_str();
            format!("auction {auction}: {winner} won {lot} and paid {price} credits to {seller}")
        }
        EventKind::AuctionClosed { auction, lot, winner: None, .. } => {
            format!("auction {auction}: {} not sold", lot.as_str())
        }
        EventKind::AuctionCancelled { auction, lot, reason, .. } => {
            let why = if reason.as_str().is_empty() { "no reason given" } else { reason.as_str() };
            format!("auction {auction} of {} was cancelled{by}: {why}", lot.as_str())
        }
        _ => String::new(),
    }
}

/// Names an account for people.
pub(crate) fn account(account: &Account, names: &NodeNameTable) -> String {
    match account {
        Account::Owner(node) => names.of(*node),
        Account::Agent(name) => name.to_string(),
        Account::Issue | Account::Fees | Account::Escrow => account.to_string(),
    }
}

fn session_end(session: u64, outcome: SessionOutcome, summary: &str) -> String {
    let how = match outcome {
        SessionOutcome::Settled => "completed",
        SessionOutcome::Unsettled => "ended without a result",
        SessionOutcome::NoQuorum => "failed: no quorum",
        SessionOutcome::Aborted => "was aborted",
        SessionOutcome::OverBudget => "exceeded its budget",
        SessionOutcome::Expired => "expired",
        SessionOutcome::Cancelled => "was cancelled",
    };
    match summary {
        "" => format!("session {session} {how}"),
        summary => format!("session {session} {how}: {summary}"),
    }
}

/// Lease: key, holder and fencing token.
type LeaseRow<'a> = (&'a LockKey, &'a LeaseHolder, u64);

fn lease_acquired((lock, holder, token): LeaseRow<'_>, names: &NodeNameTable) -> String {
    let (node, who) = (names.of(holder.node), holder_name(holder, names));
    match lock.kind {
        LockKind::Agent => {
            format!("{node} acquired the lease of agent {}, token {token}", lock.name)
        }
        LockKind::Names => format!("{node} acquired the lease on its names, token {token}"),
        LockKind::Election => format!("{who} was elected in {}, term {token}", lock.name),
        LockKind::Lock | LockKind::Semaphore => format!("{who} acquired {lock}, token {token}"),
    }
}

fn lease_released(
    (lock, holder, token): LeaseRow<'_>,
    (how, by): (ReleaseReason, &str),
    names: &NodeNameTable,
) -> String {
    let (verb, cause) = match how {
        ReleaseReason::Released => ("released", String::new()),
        ReleaseReason::Expired => ("lost", ": its lease expired".to_owned()),
        ReleaseReason::Revoked => ("lost", format!(": revoked{by}")),
    };
    // Leases of the nodes themselves have no session; the token distinguishes them.
    let who = match lock.kind {
        LockKind::Agent | LockKind::Names => names.of(holder.node),
        LockKind::Lock | LockKind::Election | LockKind::Semaphore => holder_name(holder, names),
    };
    let what = match lock.kind {
        LockKind::Names => "the lease on its names".to_owned(),
        LockKind::Agent | LockKind::Lock | LockKind::Election | LockKind::Semaphore => {
            lock.to_string()
        }
    };
    format!("{who} {verb} {what}, token {token}{cause}")
}

fn holder_name(holder: &LeaseHolder, names: &NodeNameTable) -> String {
    format!("{} on {}", holder.session, names.of(holder.node))
}
