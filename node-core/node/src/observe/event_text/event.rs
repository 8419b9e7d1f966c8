//! The sentence for each kind of event.
//!
//! `describe_event` is one table, grouped by topic, and has no catch-all arm so that every new kind
//! of event needs a sentence. `sentence!` joins text with references to nodes, agents and times,
//! which the client renders. The *origin* of an event is the node that recorded it.

use std::net::Ipv4Addr;

use covey_types::{
    Name, NodeId,
    account::Account,
    agent::{AgentPhase, ExitReason},
    backup::BackupOutcome,
    certificate::Role,
    event::{
        AssistantOutcome, BarrierBreak, BarrierOutcome, BreakerTransition, DownCause, EventKind,
        EventRecord, Excerpt, MoveCause, PlacementReason, PlanPhase, ReleaseReason, Repeats,
        SessionOutcome, SettingLayer,
    },
    lease::{LeaseHolder, LockKey, LockKind},
    name_claim::{NameBackend, Precedence},
    scope::ReplicationScope,
    secret::SecretName,
};

use super::{
    Sentence,
    SentencePart::{Auction, Person, Schedule, Session},
    agent, count_noun, duration,
};

/// Describes the repetitions that were merged into one event, such as "5 times in 2 min". A single
/// occurrence that was recorded late yields a text like "30 s earlier". Returns `None` for ordinary
/// events.
pub(crate) fn describe_repeats(event: &EventRecord) -> Option<String> {
    let Repeats { times, since, names } = event.payload.repeats()?;
    let span = duration(event.stamp.wall.0.saturating_sub(since.0));

    Some(match (times, names.len()) {
        (1, _) => format!("{span} earlier"),
        (_, 0) => format!("{times} times in {span}"),
        (_, agents) => format!("{times} times in {span}, {agents} agents"),
    })
}

/// Describes what `node` did with the address of a stack, or else of the cluster.
fn address_change(node: &NodeId, verb: &str, ip: Ipv4Addr, stack: Option<&Name>) -> Sentence {
    match stack {
        Some(name) => sentence![node, format!(" {verb} the address {ip} of "), agent(name)],
        None => sentence![node, format!(" {verb} the cluster's address {ip}")],
    }
}

/// Describes one occurrence of an event. The body of an application event is left to the client.
pub(crate) fn describe_event(event: &EventRecord) -> Sentence {
    let origin = &event.origin;

    match event.payload.base_kind() {
        // Nodes and membership.
        EventKind::NodeStarted { version } => {
            sentence![origin, format!(" started, version {version}")]
        }
        EventKind::NodeRenamed { old, new } => {
            // A reference to the node would show its present name.
            sentence![format!("{old} was renamed to {new}")]
        }
        EventKind::ProgramsAllowed { cluster: true, confined: true } => {
            sentence![origin, " accepts confined agents and containers from other computers"]
        }
        EventKind::ProgramsAllowed { cluster: true, confined: false } => {
            sentence![origin, " accepts agents from other computers"]
        }
        EventKind::ProgramsAllowed { cluster: false, .. } => {
            sentence![origin, " accepts only its own agents"]
        }
        EventKind::ManagementAllowed { on: true } => sentence![origin, " lets admins manage it"],
        EventKind::ManagementAllowed { on: false } => {
            sentence![origin, " no longer lets admins manage it"]
        }
        EventKind::AdminRequested { node, action, target } => {
            let target = target.as_ref().map(|target| format!(" ({})", target.as_str()));
            sentence![node, " asked ", origin, detail(action), target.unwrap_or_default()]
        }
        EventKind::LabelsSet { labels } if labels.is_empty() => {
            sentence![origin, " removed its labels"]
        }
        EventKind::LabelsSet { labels } => {
            sentence![origin, " set its labels to ", labels.join(", ")]
        }
        EventKind::MemberAdmitted { node, role, .. } => {
            sentence![origin, " admitted ", node, " as ", role_name(*role)]
        }
        EventKind::RoleChanged { node, role } => {
            sentence![origin, " changed the role of ", node, " to ", role_name(*role)]
        }
        EventKind::MemberRevoked { node } if node == origin => {
            sentence![node, " was retired from its cluster"]
        }
        EventKind::MemberRevoked { node } => {
            sentence![origin, " removed ", node, " from the cluster"]
        }
        EventKind::MemberUp { node } => sentence![node, " is online, as seen from ", origin],
        EventKind::MemberSuspected { node } => {
            sentence![node, " is slow to respond, as seen from ", origin]
        }
        EventKind::MemberDown { node, cause } => {
            let cause = match cause {
                DownCause::Refused => "Covey stopped running",
                DownCause::Silent => "no response",
                DownCause::Left => "shut down",
            };
            sentence![node, format!(" went offline: {cause}, as seen from "), origin]
        }
        EventKind::MemberLeft { node } => sentence![node, " shut down"],
        EventKind::MemberSleeping { node } => sentence![node, " went to sleep"],
        EventKind::ClockAhead { node } => {
            sentence!["The clock of ", node, " is ahead, as seen from ", origin]
        }
        EventKind::JoinRequested { name, code, .. } => {
            sentence![format!("Join request from {name} on "), origin, format!(", code {code}")]
        }
        EventKind::JoinRefused { node } => sentence![origin, " declined the request of ", node],
        EventKind::InviteCreated { role } => {
            sentence![origin, " created an invite with the role ", role_name(*role)]
        }
        EventKind::ClusterEntered { from, agents } => {
            let with_agents = match agents {
                0 => String::new(),
                _ => format!(" with {}", count_noun(*agents, "agent")),
            };
            sentence![origin, format!(" joined from “{from}”{with_agents}; other data is archived")]
        }
        EventKind::AgentConflicted { name } => {
            sentence![origin, " could not bring ", agent(name), ": the name is in use"]
        }

        // Life cycle of agents.
        EventKind::AgentStartRequested { name } => sentence![origin, " started ", agent(name)],
        EventKind::AgentStopRequested { name } => sentence![origin, " stopped ", agent(name)],
        EventKind::AgentRestartRequested { name } => sentence![origin, " restarted ", agent(name)],
        EventKind::AgentMoveRequested { name, to } => {
            sentence![origin, " requested a move of ", agent(name), " to ", to]
        }
        EventKind::AgentUpdateRequested { name } => sentence![origin, " changed ", agent(name)],
        EventKind::AgentUpdated { name } => sentence![agent(name), " was updated on ", origin],
        EventKind::AgentUpdateFailed { name, reason } => {
            sentence![agent(name), " could not be updated on ", origin, detail(reason.as_str())]
        }
        EventKind::AgentRemoved { name } => sentence![origin, " removed ", agent(name)],
        EventKind::AgentPlaced { name, reason } => {
            let reason = match reason {
                PlacementReason::Unplaced => "",
                PlacementReason::NodeDown => "its computer went offline",
                PlacementReason::Restart => "it is being restarted",
                PlacementReason::Requested => "on request",
                PlacementReason::Relation => "a related agent stopped",
                PlacementReason::Update => "its version has changed",
                PlacementReason::Spare => "as a standby, while its computer does not answer",
                PlacementReason::Attached => "its containers kept running while Covey restarted",
            };
            sentence![agent(name), " starts on ", origin, detail(reason)]
        }
        EventKind::AgentStarted { name } => sentence![agent(name), " runs on ", origin],
        EventKind::AgentExited { name, reason, next } => agent_exited(name, origin, reason, *next),
        EventKind::AgentHandedOver { name, to } => {
            sentence![origin, " handed ", agent(name), " over to ", to]
        }
        EventKind::AgentMoved { name, from, to, cause, downtime_ms } => {
            sentence![agent_moved(name, from, to, *cause), describe_downtime(*downtime_ms)]
        }
        EventKind::HandOverFailed { name, to, reason } => {
            sentence![agent(name), " could not move from ", origin, " to ", to, detail(reason)]
        }
        EventKind::StateRestored { name, snapshot_node } => {
            sentence![agent(name), " restored on ", origin, " from the snapshot on ", snapshot_node]
        }
        EventKind::StateLost { name, snapshot_node } => sentence![
            agent(name),
            " restarted without its state on ",
            origin,
            ": no connection to the snapshot on ",
            snapshot_node
        ],
        EventKind::ClaimLost { name, winner, reason, .. } => {
            let reason = match reason {
                Precedence::Epoch => "newer instance",
                Precedence::Earlier => "claimed first",
                Precedence::SmallerId => "claimed at the same time, lower key",
            };
            let prefix = sentence![origin, " stopped its duplicate of ", agent(name)];
            sentence![prefix, ", which stays on ", winner, detail(reason)]
        }
        EventKind::BreakerChanged { name, to } => {
            let verb = match to {
                BreakerTransition::Opened => "opened",
                BreakerTransition::HalfOpen => "tests",
                BreakerTransition::Closed => "closed",
                BreakerTransition::Reset => "reset",
            };
            sentence![origin, format!(" {verb} the circuit breaker of "), agent(name)]
        }

        // Data folders of agents.
        EventKind::DataRestored { name, node, loss, .. } => {
            let data = format!(": it {}", loss.predicate("that computer"));
            sentence![agent(name), " failed over to ", origin, " from ", node, data]
        }
        EventKind::DataCompared { name, loss } => {
            sentence![origin, " is back: ", agent(name), " ", loss.predicate("that computer")]
        }
        EventKind::DataConflicted { name, snapshot } => {
            let conflict_text = format!(" keeps them as the snapshot {}", snapshot.short());
            sentence![agent(name), " continued without some changes: ", origin, conflict_text]
        }
        EventKind::DataHistoryShed { name, count } => {
            let shed_text =
                format!(" ran out of space, and deleted {count} of the old snapshots of ");
            sentence![origin, shed_text, agent(name)]
        }
        EventKind::LeftoversEvicted { count } => {
            sentence![
                origin,
                format!(" ran out of space, and deleted {count} of its folders of leftover files")
            ]
        }
        EventKind::DataDiscarded { name, snapshot } => {
            let discard_text = format!(" discarded the snapshot {} of ", snapshot.short());
            sentence![origin, discard_text, agent(name)]
        }
        EventKind::DataReplaced { name, by, restored } => {
            let verb = if *restored {
                " restored files of "
            } else {
                " imported files into "
            };
            sentence![by, verb, agent(name)]
        }
        EventKind::DataOperationFailed { name, reason } => {
            sentence![
                "An operation on the data of ",
                agent(name),
                format!(" failed: {}", reason.as_str())
            ]
        }
        EventKind::DataLossAccepted { name, node } => {
            sentence![origin, " let ", agent(name), " continue without the data on ", node]
        }

        // Placement and namespaces.
        EventKind::NodeCordoned { node, cordoned: true } => {
            sentence![origin, " closed ", node, " to new agents"]
        }
        EventKind::NodeCordoned { node, cordoned: false } => {
            sentence![origin, " opened ", node, " to new agents"]
        }
        EventKind::DrainRequested { node, .. } => {
            sentence![origin, " began to move the agents off ", node]
        }
        EventKind::Drained { moved } => {
            sentence![origin, " is empty: ", count_noun(*moved, "agent"), " moved"]
        }
        EventKind::RebalanceSet { phase, moves } => {
            let verb = match phase {
                PlanPhase::Running => "started",
                PlanPhase::Paused => "paused",
                PlanPhase::Aborted => "stopped",
            };
            sentence![origin, format!(" {verb} a rebalance of "), count_noun(*moves, "move")]
        }
        EventKind::PlacementFrozen { frozen: true } => {
            sentence![origin, " froze the placement of agents"]
        }
        EventKind::PlacementFrozen { frozen: false } => {
            sentence![origin, " resumed the placement of agents"]
        }
        EventKind::NamespaceSet { namespace, backend } => {
            let backend = match backend {
                NameBackend::Local => "local",
                NameBackend::Replicated => "replicated",
                NameBackend::Consensus => "consensus",
            };
            sentence![origin, format!(" set the namespace {namespace} to {backend}")]
        }
        EventKind::NamespaceCleaned { namespace } => {
            sentence![origin, format!(" removed all names and agents of {namespace}")]
        }

        // Settings, secrets and access.
        EventKind::SettingChanged { key, layer, node, old, new, .. } => {
            let change = match new {
                Some(new) => format!(" set {key} to {new}"),
                None => format!(" unset {key}"),
            };
            let scope = match (layer, node) {
                (SettingLayer::Runtime, _) => sentence![" until its restart"],
                (_, Some(node)) => sentence![" for ", node],
                (_, None) => sentence![" for all computers"],
            };
            let old = old.as_ref().map(|old| format!(" (was {old})"));
            sentence![origin, change, scope, old.unwrap_or_default()]
        }
        EventKind::SettingsQueued { change } => {
            sentence![
                origin,
                " queued a change until enough computers are reachable",
                detail(change)
            ]
        }
        EventKind::SettingsDropped { change, reason } => {
            sentence![origin, format!(" dropped a queued change: {change}; {reason}")]
        }
        EventKind::SecretSet { name } => sentence![origin, " set ", secret(name)],
        EventKind::DevicePaired { device, role } => {
            sentence![format!("Device {device} was paired with "), origin, format!(" as {role}")]
        }
        EventKind::DeviceRevoked { device } => {
            sentence![origin, format!(" revoked the device {device}")]
        }
        EventKind::AddressSet { ip, stack } => address_change(origin, "set", *ip, stack.as_ref()),
        EventKind::AddressRemoved { ip, stack } => {
            address_change(origin, "removed", *ip, stack.as_ref())
        }
        EventKind::AddressRaised { ip, stack } => {
            address_change(origin, "took", *ip, stack.as_ref())
        }
        EventKind::DeviceRequested { device, action, target } => {
            let target = target.as_ref().map(|target| format!(" ({})", target.as_str()));
            let sender = sentence![format!("Device {device} asked "), origin];
            sentence![sender, detail(action), target.unwrap_or_default()]
        }
        EventKind::AssistantCalled { client, agent: server, tool, outcome } => {
            let server = server.as_ref().map(|name| sentence![" of ", agent(name)]);
            let outcome = match outcome {
                AssistantOutcome::Succeeded => ": succeeded",
                AssistantOutcome::Failed => ": failed",
                AssistantOutcome::Refused => ": refused",
                AssistantOutcome::Cancelled => ": cancelled",
            };
            let caller = sentence![format!("Assistant {client} on "), origin];
            sentence![caller, " called ", tool.as_str(), server.unwrap_or_default(), outcome]
        }
        EventKind::SecretShared { name } => {
            sentence![origin, " changed who can read ", secret(name)]
        }
        EventKind::SecretRemoved { name } => {
            sentence![origin, " removed ", secret(name)]
        }
        EventKind::DomainSet { domain } => {
            sentence![origin, format!(" saved the settings of the domain {domain}")]
        }
        EventKind::DomainRemoved { domain } => {
            sentence![origin, format!(" removed the domain {domain}")]
        }
        EventKind::InternetOpened { name } => {
            sentence![origin, " opened ", agent(name), " to the internet"]
        }
        EventKind::InternetClosed { name } => {
            sentence![origin, " closed ", agent(name), " to the internet"]
        }
        EventKind::DomainCertified { domain } => {
            sentence![origin, format!(" got a certificate for *.{domain}")]
        }
        EventKind::BackupConfigured { repository } => {
            sentence![origin, " saved the settings of the backup to ", repository.as_str()]
        }
        EventKind::BackupTurnedOff => sentence![origin, " turned backups off"],
        EventKind::BackupEnded { outcome } => {
            sentence!["The backup on ", origin, backup_ending(*outcome)]
        }
        EventKind::BackupChecked { outcome } => {
            sentence!["The check of the backup on ", origin, backup_ending(*outcome)]
        }
        EventKind::BackupsForgotten { name } => {
            sentence![origin, format!(" deleted the backups of {name}")]
        }
        EventKind::RateReset { operation, actor } => {
            let actor = actor
                .as_ref()
                .map(|actor| format!(" for {actor}"))
                .unwrap_or_default();
            sentence![origin, format!(" reset the rate limit of {operation}{actor}")]
        }

        // Recovery, and gaps in the events.
        EventKind::StoreQuarantined { path } => sentence![
            origin,
            format!(" set a damaged store aside as {path}; other computers restore it")
        ],
        EventKind::EventsLost { from, to } => {
            sentence![origin, format!(" lost its disk and its unreplicated events {from} to {to}")]
        }
        EventKind::GroupRecovered { revision } => {
            sentence![origin, " forced a recovery with ", count_noun(*revision, "change")]
        }
        EventKind::EventsOmitted { name, count } => {
            sentence![origin, " omitted ", describe_omitted("event", name.as_ref(), *count)]
        }
        EventKind::ChangesOmitted { name, count } => {
            sentence!["Omitted ", describe_omitted("change", name.as_ref(), *count)]
        }

        // Coordination: leases, barriers, counters, variables and decisions.
        EventKind::LeaseGranted { lock, holder, token } if lock.kind == LockKind::Election => {
            sentence![session_on_node(holder), format!(" leads {} in term {token}", lock.name)]
        }
        EventKind::LeaseGranted { lock, holder, token } => lease(holder, "acquired", lock, *token),
        EventKind::LeaseEnded { lock, holder, token, reason } => {
            let (verb, cause) = match reason {
                ReleaseReason::Released => ("released", ""),
                ReleaseReason::Expired => ("lost", "lease expired"),
                ReleaseReason::Revoked => ("lost", "revoked"),
            };
            sentence![lease(holder, verb, lock, *token), detail(cause)]
        }
        EventKind::BarrierEnded { barrier, parties, outcome: BarrierOutcome::Opened, .. } => {
            sentence![format!("Barrier {barrier} opened for {parties}")]
        }
        EventKind::BarrierEnded {
            barrier, outcome: BarrierOutcome::Broken { by, cause }, ..
        } => {
            let cause = match cause {
                BarrierBreak::TimedOut => " timed out",
                BarrierBreak::Left => " left",
                BarrierBreak::NodeLost => " went offline",
                BarrierBreak::Interrupted => " broke it",
            };
            sentence![format!("Barrier {barrier} broke: "), session_on_node(by), cause]
        }
        EventKind::CounterCreated { counter } => sentence![format!("Counter {counter} created")],
        EventKind::CounterRemoved { counter, value } => {
            sentence![format!("Counter {counter} removed at {value}")]
        }
        EventKind::CounterChanged { counter, by, value } => {
            sentence![origin, format!(" added {by} to {counter} (now {value})")]
        }
        EventKind::VariableChanged { variable, old, new: None, .. } => {
            sentence![format!("Variable {variable} removed"), old_value_suffix(old.as_ref())]
        }
        EventKind::VariableChanged { variable, old, new: Some(new), version, .. } => {
            let change = format!("Variable {variable} set to {}", new.as_str());
            sentence![change, old_value_suffix(old.as_ref()), format!(", version {version}")]
        }
        EventKind::VariableWritten {
            variable, scope: ReplicationScope::Local, removed, ..
        } => {
            let verb = if *removed { "removed" } else { "set" };
            sentence![origin, format!(" {verb} its local variable {variable}")]
        }
        EventKind::VariableWritten { variable, old, removed: true, .. } => {
            sentence![
                origin,
                format!(" removed the variable {variable}"),
                old_value_suffix(old.as_ref())
            ]
        }
        EventKind::VariableWritten { variable, old, new, .. } => {
            let value = new.as_ref().map_or("conflicting values", Excerpt::as_str);
            let change = format!(" set the variable {variable} to {value}");
            sentence![origin, change, old_value_suffix(old.as_ref())]
        }
        EventKind::QuestionSettled { question, answer } => {
            sentence![format!("Decision on {question}: {}", answer.as_str())]
        }
        EventKind::QuestionReopened { question, answer } => {
            sentence![format!("Decision on {question} reopened"), old_value_suffix(Some(answer))]
        }

        // Credits and auctions.
        EventKind::CreditsIssued { to, amount } => {
            sentence![account(to), " received ", count_noun(amount.get(), "credit")]
        }
        EventKind::AuctionOpened { auction, lot, seller, .. } => {
            let lot = lot.as_str();
            sentence!["Auction ", Auction(*auction), " started: ", lot, " by ", account(seller)]
        }
        EventKind::AuctionClosed { auction, lot, winner: None, .. } => {
            sentence!["Auction ", Auction(*auction), " ended: ", lot.as_str(), " not sold"]
        }
        EventKind::AuctionClosed {
            auction,
            lot,
            winner: Some(winner),
            price,
            seller: Account::Fees,
            ..
        } => {
            let price = count_noun(price.unwrap_or_default().get(), "credit");
            let sale = format!(" won {} for {price}", lot.as_str());
            sentence!["Auction ", Auction(*auction), ": ", account(winner), sale]
        }
        EventKind::AuctionClosed { auction, lot, winner: Some(winner), price, seller, .. } => {
            let price = count_noun(price.unwrap_or_default().get(), "credit");
            let sale = format!(" bought {} for {price} from ", lot.as_str());
            sentence!["Auction ", Auction(*auction), ": ", account(winner), sale, account(seller)]
        }
        EventKind::AuctionCancelled { auction, lot, reason, .. } => {
            let cancel_text = format!(" of {} cancelled", lot.as_str());
            sentence!["Auction ", Auction(*auction), cancel_text, detail(reason.as_str())]
        }

        // Sessions, and questions to people.
        EventKind::SessionStarted { session, participants, subject, .. } => {
            let count = count_noun(*participants, "participant");
            let start_text = format!(" started with {count}");
            sentence!["Session ", Session(*session), start_text, detail(subject.as_str())]
        }
        EventKind::SessionEnded { session, outcome, summary, .. } => {
            let outcome = match outcome {
                SessionOutcome::Settled => " completed",
                SessionOutcome::Unsettled => " ended without a result",
                SessionOutcome::NoQuorum => " had too few answers",
                SessionOutcome::Aborted => " was aborted",
                SessionOutcome::OverBudget => " exceeded its budget",
                SessionOutcome::Expired => " timed out",
                SessionOutcome::Cancelled => " was cancelled",
            };
            sentence!["Session ", Session(*session), outcome, detail(summary.as_str())]
        }
        EventKind::PersonAsked { question, text, agent: None } => {
            sentence![format!("Question {question} asked"), detail(text.as_str())]
        }
        EventKind::PersonAsked { question, text, agent: Some(asker) } => {
            let action = format!(" asked people, question {question}");
            sentence![program(asker), action, detail(text.as_str())]
        }
        EventKind::PersonAnswered { question, answer, in_time, by, device } => {
            let outcome = if *in_time { "answered" } else { "not answered in time" };
            let answer = match answer.as_ref().map_or("", Excerpt::as_str) {
                "true" => "yes",
                "false" => "no",
                other => other,
            };
            let person = by.map(|node| sentence![" by ", Person { node, device: device.clone() }]);
            sentence![
                format!("Question {question} {outcome}"),
                person.unwrap_or_default(),
                detail(answer)
            ]
        }

        // Schedules and workflows.
        EventKind::ScheduleFailed { schedule, planned, task, reason } => {
            let task = task.map(|task| format!(" (task {task})")).unwrap_or_default();
            let run = sentence!["Schedule ", Schedule(schedule.clone()), ": the run of ", planned];
            sentence![run, task, " failed", detail(reason.as_str())]
        }
        EventKind::ScheduleMissed { schedule, planned, count } => {
            let missed_text = format!(": {} missed, the latest at ", count_noun(*count, "run"));
            sentence!["Schedule ", Schedule(schedule.clone()), missed_text, planned]
        }
        EventKind::WorkflowDone { workflow } => sentence![format!("Workflow {workflow} is done")],
        EventKind::WorkflowFailed { workflow, reason } => {
            sentence![format!("Workflow {workflow} failed"), detail(reason.as_str())]
        }

        // Problems.
        EventKind::ProblemOpened { text, .. } | EventKind::ProblemEnded { text, .. } => {
            sentence![text.as_str().to_owned()]
        }
        EventKind::ProblemDismissed { text, .. } => {
            sentence![format!("“{}” was dismissed on ", text.as_str()), origin]
        }
        EventKind::ProblemRestored { text, .. } => {
            sentence![format!("The dismissal of “{}” was undone on ", text.as_str()), origin]
        }

        // Events of applications and of later versions.
        EventKind::Reported(app_event) => {
            let source = app_event.source.as_ref().map(|name| sentence![program(name), ": "]);
            sentence![source.unwrap_or_default(), app_event.kind.as_str()]
        }
        EventKind::Extended(unknown) => {
            sentence![origin, " recorded an event of a later version: ", unknown.text()]
        }
    }
}

/// Names a secret. A secret that Covey created for a setting has a random name, so it is described
/// by its purpose instead.
fn secret(name: &SecretName) -> String {
    match name.as_str().split_once("/CREDENTIAL_") {
        Some(("alerts.notify", _)) => "a private address for notifications".to_owned(),
        Some((setting, _)) => format!("the password of the setting {setting}"),
        None => format!("the secret {name}"),
    }
}

/// Names an agent or a job.
fn program(name: &Name) -> Sentence {
    match name.job() {
        Some(job) => sentence![format!("Job {job}")],
        None => sentence![agent(name)],
    }
}

/// Describes a move. The cause comes first in the sentence, so that a client can state it once and
/// then list all agents that moved because of it.
fn agent_moved(name: &Name, from: &NodeId, to: &NodeId, cause: MoveCause) -> Sentence {
    let plain_move = sentence![agent(name), " moved from ", from, " to ", to];

    let fate_of_old_host = match cause {
        MoveCause::Placement => return plain_move,
        MoveCause::Requested => return sentence!["On request, ", plain_move],
        MoveCause::Rebalance => return sentence!["To spread the load, ", plain_move],
        MoveCause::Return => {
            return sentence![to, " is back; ", agent(name), " returned from ", from];
        }
        MoveCause::Lost => " was lost",
        MoveCause::Unreachable => " was out of reach",
        MoveCause::Sleep => " went to sleep",
        MoveCause::Shutdown => " shut down",
        MoveCause::LeftHome => " left home",
        MoveCause::LeftCluster => " left the cluster",
        MoveCause::Drain => " handed over its agents",
    };

    sentence![from, fate_of_old_host, "; ", agent(name), " moved to ", to]
}

/// Describes the downtime of a move, such as " in 2.5 s"; empty if it is unknown.
fn describe_downtime(downtime_ms: Option<u64>) -> String {
    match downtime_ms {
        None => String::new(),
        Some(0) => " without a pause".to_owned(),
        Some(ms @ 1..1_000) => format!(" in {ms} ms"),
        Some(ms @ 1_000..10_000) => format!(" in {}.{} s", ms / 1_000, ms % 1_000 / 100),
        Some(ms) => format!(" in {}", duration(ms)),
    }
}

/// Describes the cause of an exit and its consequence.
fn agent_exited(name: &Name, node: &NodeId, reason: &ExitReason, next: AgentPhase) -> Sentence {
    if let ExitReason::CannotRun { error } = reason {
        return sentence![agent(name), " cannot run on ", node, detail(without_remedy(error))];
    }

    let cause = match reason {
        ExitReason::Stopped => String::new(),
        _ => detail(without_remedy(&reason.to_string())),
    };
    let consequence = match next {
        AgentPhase::Starting => ", restarting",
        AgentPhase::Running => ", running again",
        AgentPhase::BackingOff => ", restarting after a delay",
        AgentPhase::Finished if reason.is_clean() => ", finished",
        AgentPhase::Finished => ", not restarted",
        AgentPhase::Failed => ", restart limit reached",
        AgentPhase::Migrating | AgentPhase::Arriving | AgentPhase::Stopping => "",
    };

    sentence![agent(name), " stopped on ", node, cause, consequence]
}

/// Cuts off the remedy that may follow a cause after a semicolon. The agent's page shows the
/// remedy.
fn without_remedy(text: &str) -> &str {
    match text.split_once("; ") {
        Some((cause, _remedy)) => cause,
        None => text,
    }
}

/// Describes the start or the end of a lease. Leases of agents and names are held by the node.
fn lease(holder: &LeaseHolder, verb: &str, lock: &LockKey, token: u64) -> Sentence {
    let change = match lock.kind {
        LockKind::Agent => {
            sentence![&holder.node, format!(" {verb} the lease of the agent {}", lock.name)]
        }
        LockKind::Names => sentence![&holder.node, format!(" {verb} the lease on its names")],
        LockKind::Lock | LockKind::Election | LockKind::Semaphore => {
            sentence![session_on_node(holder), format!(" {verb} {lock}")]
        }
    };

    sentence![change, format!(", token {token}")]
}

fn session_on_node(holder: &LeaseHolder) -> Sentence {
    sentence![format!("{} on ", holder.session), &holder.node]
}

fn account(account: &Account) -> Sentence {
    match account {
        Account::Owner(node) => Person { node: *node, device: None }.into(),
        Account::Agent(name) => agent(name).into(),
        Account::Issue | Account::Fees | Account::Escrow => account.to_string().into(),
    }
}

fn role_name(role: Role) -> &'static str {
    match role {
        Role::Observer => "observer",
        Role::Worker => "worker",
        Role::Admin => "admin",
    }
}

/// Describes the events that a rate limit dropped; `count` is `None` until the minute has ended.
fn describe_omitted(noun: &str, name: Option<&Name>, count: Option<u64>) -> String {
    let of_name = name.map(|name| format!(" of {name}")).unwrap_or_default();
    match count {
        Some(count) => format!("{}{of_name} within a minute", count_noun(count, noun)),
        None => format!("further {noun}s{of_name} in this minute: there are too many"),
    }
}

/// Formats the value that a change replaced.
fn old_value_suffix(value: Option<&Excerpt>) -> String {
    match value {
        Some(value) => format!(" (was {})", value.as_str()),
        None => " (new)".to_owned(),
    }
}

/// Puts a colon before `text`, unless it is empty.
fn detail(text: &str) -> String {
    if text.is_empty() {
        String::new()
    } else {
        format!(": {text}")
    }
}

fn backup_ending(outcome: BackupOutcome) -> &'static str {
    match outcome {
        BackupOutcome::Complete => " succeeded",
        BackupOutcome::Partial => " is incomplete",
        BackupOutcome::Failed => " failed",
        BackupOutcome::Interrupted => " was interrupted",
        BackupOutcome::Cancelled => " was cancelled",
        BackupOutcome::Damaged => " found damage",
    }
}
