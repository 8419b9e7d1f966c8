//! Remedies of problems: each is a command line and a button.
//!
//! The code that reports a problem attaches its remedies. Clients only display them, so that the
//! command line and the panel give the same advice without knowing the kind of problem.

use covey_types::{
    agent::{DataLoss, DataSnapshot, SnapshotId, wait::UpdateDecision},
    ids::{Name, NodeId},
    secret::SecretName,
    time::Wall,
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

/// Step that a user can take to solve a problem.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct Remedy {
    /// Label of the button.
    pub label: String,
    /// Command line with the same effect.
    pub line: String,
    /// Effect of the button; `None` for a step that the panel cannot take.
    pub action: Option<RemedyAction>,
    /// Warning that the user must confirm before the action runs; `None` for a harmless action.
    pub warning: Option<String>,
    /// Time of the snapshot that the action uses; clients add it to the label.
    pub snapshot_taken: Option<Wall>,
}

/// Effect of a button: it opens a page of the panel, or runs a command of the control interface.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(tag = "command", content = "arguments")]
pub enum RemedyAction {
    /// Opens a page of the panel; `place` is the fragment of its URL.
    #[serde(rename = "open")]
    Open { place: String },
    /// Restarts an agent.
    #[serde(rename = "agent.restart")]
    RestartAgent { name: Name },
    /// Starts a stopped agent.
    #[serde(rename = "agent.resume")]
    ResumeAgent { name: Name },
    /// Starts a run of a schedule.
    #[serde(rename = "schedule.run")]
    RunSchedule { name: Name },
    /// Starts an agent that waits for an offline node, without the newer data that node may have.
    #[serde(rename = "data.accept_loss")]
    AcceptLoss { name: Name },
    /// Gives a stack the files that were edited in its original folders.
    #[serde(rename = "data.send")]
    SendEdits { name: Name },
    /// Deletes one side of a conflict.
    #[serde(rename = "data.discard")]
    DiscardData { name: Name, id: String },
    /// Cancels tasks.
    #[serde(rename = "task.cancel")]
    CancelTasks { tasks: Vec<u64> },
    /// Quarantines the damaged store of the Raft group.
    #[serde(rename = "coordination.quarantine")]
    QuarantineGroup {},
    /// Moves an agent.
    #[serde(rename = "agent.move")]
    MoveAgent {
        name: Name,
        to: NodeId,
        /// `true` moves all stacks of its home computer.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        #[ts(as = "Option<bool>", optional)]
        group: bool,
    },
    /// Decides about an update that waits.
    #[serde(rename = "agent.decide")]
    DecideUpdate { name: Name, decision: UpdateDecision },
    /// Restores all files of a snapshot.
    #[serde(rename = "data.restore")]
    RestoreData { name: Name, snapshot: String, discard_unsaved: bool },
    /// Stops or permits the placement of agents on a node.
    #[serde(rename = "node.cordon")]
    CordonNode { node: NodeId, on: bool },
    /// Like [`Self::AcceptLoss`], for all agents of an incident.
    #[serde(rename = "data.continue")]
    ContinueAnyway { names: Vec<Name> },
}

impl Remedy {
    /// Creates a remedy without a button; `line` holds the arguments of `covey`.
    fn command(label: impl Into<String>, line: &str) -> Self {
        let label = label.into();
        let line = format!("covey {line}");
        Self { label, line, action: None, warning: None, snapshot_taken: None }
    }

    /// Creates a remedy whose button runs `action`.
    fn button(label: impl Into<String>, line: &str, action: RemedyAction) -> Self {
        Self { action: Some(action), ..Self::command(label, line) }
    }

    /// Creates a remedy whose button opens the panel at `route`.
    fn open(label: impl Into<String>, line: &str, route: &str) -> Self {
        Self::button(label, line, RemedyAction::Open { place: format!("#/{route}") })
    }

    /// Opens an auction, in which `min_bid` is the lowest next bid.
    #[must_use]
    pub fn bid(auction: u64, min_bid: u64) -> Self {
        let line = format!("auction bid {auction} {min_bid}");
        Self::open("Bid", &line, &format!("auctions/{auction}"))
    }

    /// Shows a member.
    #[must_use]
    pub fn view_node(node: NodeId, name: &str) -> Self {
        let line = format!("node show {}", computer_argument(node, name));
        Self::open(format!("View {name}"), &line, &format!("computers/{node}"))
    }

    /// Shows the computer at which the person is, whose id is `me`.
    #[must_use]
    pub fn view_this_node(me: NodeId) -> Self {
        Self::open("View this computer", "node show", &format!("computers/{me}"))
    }

    /// Opens the page of a cordoned node, on which it can be uncordoned.
    #[must_use]
    pub fn uncordon(node: NodeId, name: &str) -> Self {
        let line = format!("node uncordon {}", computer_argument(node, name));
        Self::open(format!("Allow agents on {name}"), &line, &format!("computers/{node}"))
    }

    /// Quarantines the damaged database of a stopped node.
    #[must_use]
    pub fn quarantine_database() -> Self {
        Self::command("Set the database aside", "node store quarantine")
    }

    /// Quarantines the damaged store of the Raft group.
    #[must_use]
    pub fn quarantine_raft_store() -> Self {
        let line = "coordination quarantine --yes";
        let remedy = Self::button("Continue without it", line, RemedyAction::QuarantineGroup {});
        let warning = "Settings, schedules, jobs, locks and credits start empty. The damaged files \
                       are kept.";
        Self { warning: Some(warning.to_owned()), ..remedy }
    }

    /// Runs the connection checks of `covey doctor`.
    #[must_use]
    pub fn check_connection() -> Self {
        Self::open("Check connection", "doctor", "computers?do=check")
    }

    /// Shows the Raft group.
    #[must_use]
    pub fn view_consensus() -> Self {
        Self::open("View details", "coordination", "settings?tab=developer")
    }

    /// Shows the effects of a forced recovery.
    #[must_use]
    pub fn view_recovery() -> Self {
        Self::open("Recovery options", "coordination recovery", "settings?tab=developer")
    }

    /// Leads to the roles of the members.
    #[must_use]
    pub fn change_roles() -> Self {
        Self::open("Change roles", "node role NODE admin", "computers?view=membership")
    }

    /// Shows the members that made themselves admins.
    #[must_use]
    pub fn view_succession() -> Self {
        Self::open("Review", "node successor", "computers?view=membership")
    }

    /// Leads to the switch that marks this network as a home.
    #[must_use]
    pub fn view_network() -> Self {
        Self::open("Mark as home", "node home", "computers?view=membership&do=portable")
    }

    /// Shows the certificates for HTTPS.
    #[must_use]
    pub fn view_https() -> Self {
        Self::open("View certificates", "https", "settings?tab=devices")
    }

    /// Shows the virtual addresses and the domain.
    #[must_use]
    pub fn view_address() -> Self {
        Self::open("View addresses", "address", "settings?tab=address")
    }

    /// Shows the state of the backup.
    #[must_use]
    pub fn view_backup() -> Self {
        Self::open("View backup", "backup", "backup")
    }

    /// Shows the disk for the snapshots of the computer at which the person is.
    #[must_use]
    pub fn view_snapshot_disk() -> Self {
        Self::open("Disk for snapshots", "data disk", "settings?tab=data")
    }

    /// Shows the load of the computers.
    #[must_use]
    pub fn view_load() -> Self {
        Self::open("View load", "metric load", "load")
    }

    /// Leads to the receivers of notifications, and their test.
    #[must_use]
    pub fn check_notifications() -> Self {
        Self::open("Check notifications", "problem test", "settings?tab=notifications")
    }

    /// Shows the log of an agent.
    #[must_use]
    pub fn view_logs(agent: &Name) -> Self {
        Self::open("View logs", &format!("logs {agent}"), &format!("agents/{agent}?tab=logs"))
    }

    /// Shows an agent.
    #[must_use]
    pub fn view_agent(agent: &Name) -> Self {
        Self::open("View agent", &format!("show {agent}"), &format!("agents/{agent}"))
    }

    /// Explains the placement of an agent.
    #[must_use]
    pub fn view_placement(agent: &Name) -> Self {
        Self::open("View agent", &format!("agent why {agent}"), &format!("agents/{agent}"))
    }

    /// Shows the versions of an agent's specification.
    #[must_use]
    pub fn view_versions(agent: &Name) -> Self {
        let route = format!("agents/{agent}?tab=versions");
        Self::open("View versions", &format!("history {agent}"), &route)
    }

    /// Shows the images of an agent, and their updates.
    #[must_use]
    pub fn view_images(agent: &Name) -> Self {
        Self::open("View updates", &format!("agent images {agent}"), &format!("agents/{agent}"))
    }

    /// Opens the form that sets a secret.
    #[must_use]
    pub fn set_secret(secret: &SecretName) -> Self {
        let route = format!("settings?tab=secrets&secret={secret}");
        Self::open("Set secret", &format!("secret set {secret}"), &route)
    }

    /// Starts a stopped agent.
    #[must_use]
    pub fn resume_agent(agent: &Name) -> Self {
        let action = RemedyAction::ResumeAgent { name: agent.clone() };
        Self::button(format!("Start {agent}"), &format!("start {agent}"), action)
    }

    /// Restarts an agent.
    #[must_use]
    pub fn restart_agent(agent: &Name) -> Self {
        let action = RemedyAction::RestartAgent { name: agent.clone() };
        Self::button("Restart", &format!("restart {agent}"), action)
    }

    /// Moves an agent to the member `to`, whose name is `computer`.
    #[must_use]
    pub fn move_agent(agent: &Name, to: NodeId, computer: &str) -> Self {
        let action = RemedyAction::MoveAgent { name: agent.clone(), to, group: false };
        let line = format!("move {agent} {}", computer_argument(to, computer));
        Self::button(format!("Try on {computer}"), &line, action)
    }

    /// Moves all stacks of the group of `stack` to their `home`, which has the name `computer`.
    #[must_use]
    pub fn move_group_back(stack: &Name, home: NodeId, computer: &str) -> Self {
        let action = RemedyAction::MoveAgent { name: stack.clone(), to: home, group: true };
        let line = format!("move {stack} {} --group", computer_argument(home, computer));
        let warning = Some(format!("All stacks of {computer} that run elsewhere restart there."));
        Self { warning, ..Self::button("Move back now", &line, action) }
    }

    /// Decides about an update that waits.
    #[must_use]
    pub fn decide_update(agent: &Name, decision: UpdateDecision) -> Self {
        let (label, word) = match decision {
            UpdateDecision::Back => ("Go back now", "back"),
            UpdateDecision::Wait => ("Keep waiting", "wait"),
            UpdateDecision::Keep => ("Keep this version", "keep"),
        };
        let action = RemedyAction::DecideUpdate { name: agent.clone(), decision };
        Self::button(label, &format!("agent decide {agent} {word}"), action)
    }

    /// Shows the snapshots of an agent.
    #[must_use]
    pub fn view_snapshots(agent: &Name) -> Self {
        Self::open(
            "View snapshots",
            &format!("data ls {agent}"),
            &format!("agents/{agent}?tab=data"),
        )
    }

    /// Shows the leftover files of an agent.
    #[must_use]
    pub fn view_leftovers(agent: &Name) -> Self {
        Self::open("View files", &format!("data leftovers ls {agent}"), &format!("agents/{agent}"))
    }

    /// Shows the conflicts of an agent's data, where a person decides them.
    #[must_use]
    pub fn view_conflicts(agent: &Name) -> Self {
        Self { label: "Compare versions".to_owned(), ..Self::view_snapshots(agent) }
    }

    /// Starts an agent without waiting any longer for `primary`, the offline computer that used its
    /// data last. `target` names the computer on which it will start, if that is known.
    ///
    /// `offer` has the time of the snapshot that the agent starts from, and what that may lack;
    /// with `None` the agent starts with an empty folder.
    #[must_use]
    pub fn accept_loss(
        agent: &Name,
        primary: &str,
        target: Option<&str>,
        offer: Option<(Wall, DataLoss)>,
    ) -> Self {
        let on_target = target.map(|target| format!(" on {target}")).unwrap_or_default();
        let (label, forecast) = match offer {
            Some((_, loss)) => (format!("Start{on_target}"), loss.forecast(primary)),
            None => (
                format!("Start{on_target} with an empty folder"),
                "starts without its data".to_owned(),
            ),
        };
        let warning = Some(format!(
            "{agent} {forecast}. If {primary} returns with other data, that is kept as a conflict."
        ));

        let action = RemedyAction::AcceptLoss { name: agent.clone() };
        let remedy = Self::button(label, &format!("data accept-loss {agent}"), action);
        Self { warning, snapshot_taken: offer.map(|(taken, _)| taken), ..remedy }
    }

    /// Ends the wait of all these agents; `warning` says what each of them may lose.
    #[must_use]
    pub fn continue_anyway(names: Vec<Name>, warning: String) -> Self {
        let words = Vec::from_iter(names.iter().map(Name::as_str));
        let line = format!("data accept-loss {}", words.join(" "));
        let remedy = Self::button("Continue anyway", &line, RemedyAction::ContinueAnyway { names });
        Self { warning: Some(warning), ..remedy }
    }

    /// Like [`Self::accept_loss`], for an agent with a state of which no snapshot is reachable.
    /// Other members may still have a checkpoint of it.
    #[must_use]
    pub fn accept_loss_of_state(agent: &Name, absent: &str) -> Self {
        let warning = Some(format!(
            "{agent} starts with the newest state that the other computers have, or without one. \
             If {absent} returns with a newer state, that is kept as a conflict."
        ));

        let action = RemedyAction::AcceptLoss { name: agent.clone() };
        let label = format!("Start without {absent}");
        Self { warning, ..Self::button(label, &format!("data accept-loss {agent}"), action) }
    }

    /// Sends a stack the files that a user edited in its original folders while the stack was
    /// running on another computer.
    #[must_use]
    pub fn send_edits(stack: &Name) -> Self {
        let action = RemedyAction::SendEdits { name: stack.clone() };
        let warning =
            Some(format!("{stack} restarts with the edited files. Its other data stays."));
        Self { warning, ..Self::button("Send edited files", &format!("data send {stack}"), action) }
    }

    /// Gives up the changes in the original folders of a stack on `computer`.
    #[must_use]
    pub fn discard_edits(stack: &Name, snapshot: SnapshotId, computer: &str) -> Self {
        let action = RemedyAction::DiscardData { name: stack.clone(), id: snapshot.to_string() };
        let line = format!("data discard {stack} {}", snapshot.short());
        let warning = Some(format!(
            "When {stack} returns to {computer}, its current data overwrites the changes there. \
             Read-only mounts stay as they are."
        ));
        Self { warning, ..Self::button("Discard changes", &line, action) }
    }

    /// Lets agents return to `node`, which they have left because of its storage.
    #[must_use]
    pub fn confirm_disk(node: NodeId, computer: &str) -> Self {
        let action = RemedyAction::CordonNode { node, on: false };
        let line = format!("node uncordon {}", computer_argument(node, computer));
        let remedy = Self::button("The disk is fine", &line, action);
        let warning = format!("The agents may move back to {computer}, and use that disk again.");
        Self { warning: Some(warning), ..remedy }
    }

    /// Takes an agent off `primary`, whose storage fails. It continues on `target`, from a snapshot
    /// of the time `taken`.
    #[must_use]
    pub fn continue_elsewhere(agent: &Name, primary: &str, target: &str, taken: Wall) -> Self {
        let action = RemedyAction::AcceptLoss { name: agent.clone() };
        let label = format!("Continue {agent} on {target}");
        let warning = Some(format!(
            "{agent} continues without any changes since that snapshot. If {primary} can read \
             them later, they are kept as a conflict."
        ));
        let remedy = Self::button(label, &format!("data accept-loss {agent}"), action);
        Self { warning, snapshot_taken: Some(taken), ..remedy }
    }

    /// Restores the snapshot from before a mass change. `discard_unsaved` is for an agent whose
    /// snapshots fail.
    #[must_use]
    pub fn restore_to_before(agent: &Name, snapshot: &DataSnapshot, discard_unsaved: bool) -> Self {
        let id = snapshot.id().to_string();
        let (option, consequence) = if discard_unsaved {
            (
                " --discard-unsaved",
                "Snapshots fail, so the changes since the last one are lost for good.",
            )
        } else {
            ("", "The current files stay in the history.")
        };

        let line = format!("data restore {agent} {}{option}", snapshot.id().short());
        let action =
            RemedyAction::RestoreData { name: agent.clone(), snapshot: id, discard_unsaved };
        let warning =
            Some(format!("{agent} restarts with all its files as they were then. {consequence}"));
        let remedy = Self::button("Restore the files", &line, action);
        Self { warning, snapshot_taken: Some(snapshot.taken), ..remedy }
    }

    /// Deletes a snapshot that is kept despite a lack of space.
    #[must_use]
    pub fn discard_floor(agent: &Name, snapshot: &DataSnapshot) -> Self {
        let id = snapshot.id().to_string();
        let line = format!("data discard {agent} {}", snapshot.id().short());
        let action = RemedyAction::DiscardData { name: agent.clone(), id };
        let warning = Some(format!(
            "Deletes that snapshot of {agent} and all earlier ones, on all computers. You can't \
             restore their files afterwards."
        ));
        let remedy = Self::button("Delete the old history", &line, action);
        Self { warning, snapshot_taken: Some(snapshot.taken), ..remedy }
    }

    /// Leads to the ways to add a computer.
    #[must_use]
    pub fn connect_computer() -> Self {
        Self::open("Connect a computer", "node invite", "computers?do=join")
    }

    /// Shows the runs of a schedule.
    #[must_use]
    pub fn view_runs(schedule: &Name) -> Self {
        Self::open(
            "View runs",
            &format!("schedule show {schedule}"),
            &format!("jobs?schedule={schedule}"),
        )
    }

    /// Starts a run of a schedule.
    #[must_use]
    pub fn run_schedule(schedule: &Name) -> Self {
        let action = RemedyAction::RunSchedule { name: schedule.clone() };
        Self::button("Run now", &format!("schedule run {schedule}"), action)
    }

    /// Cancels the task of a run.
    #[must_use]
    pub fn cancel_run(task: u64) -> Self {
        let action = RemedyAction::CancelTasks { tasks: vec![task] };
        let warning = Some("Stops the run; its work may be half done.".to_owned());
        Self { warning, ..Self::button("Cancel run", &format!("task cancel {task}"), action) }
    }
}

/// Returns the word by which a command line refers to a computer: its name, or else its short id.
///
/// A computer chooses its own name, and people paste these lines into a shell. So a name appears
/// only if neither a shell nor `covey` can take it for anything else.
fn computer_argument(node: NodeId, name: &str) -> String {
    let is_plain = |c: char| c.is_alphanumeric() || "-_.".contains(c);
    let is_name = name.starts_with(char::is_alphanumeric) && name.parse::<NodeId>().is_err();

    if is_name && name.chars().all(is_plain) {
        name.to_owned()
    } else if is_name && name.chars().all(|c| is_plain(c) || " '".contains(c)) {
        format!("\"{name}\"")
    } else {
        node.short()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn command_line_names_a_computer_unless_the_name_is_unsafe_in_a_shell() {
        let wiki = Name::new("wiki").unwrap();
        let other_id = NodeId([2; 32]).to_string();

        for (name, word) in [
            ("attic", "attic"),
            ("Ann's laptop", "\"Ann's laptop\""),
            ("a; rm -r ~", "01010101"),
            ("a $(reboot)", "01010101"),
            ("--force", "01010101"),
            (&other_id, "01010101"),
        ] {
            let remedy = Remedy::move_agent(&wiki, NodeId([1; 32]), name);

            assert_eq!(remedy.line, format!("covey move wiki {word}"));
        }
    }
}
