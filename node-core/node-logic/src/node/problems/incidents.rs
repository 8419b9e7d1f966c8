//! Incidents: one cause, with the problems that follow from it.
//!
//! Detectors report what they see, as a flat list. This module links each problem to its cause, if
//! that is on the list too. A linked problem is a *consequence*: clients show it inside its cause,
//! and it raises no alert unless it outlasts the cause. A decision between two versions of data is
//! never a consequence, because it remains when the cause is gone.

use std::time::Duration;

use covey_types::{
    agent::AgentPhase,
    alert::{AlertRule, Subject},
    ids::{Name, NodeId},
};

use crate::{
    node::{Node, NodeState, NodeView},
    problems::{ProblemKey, ProblemKind, ProblemSeverity, ProblemView, Remedy},
    records::PeerState,
};

/// Time after the loss or the return of a member in which failing agents and high load count as
/// its consequences. Agents move after up to two minutes, and a large stack takes minutes to start
/// on a small computer. An agent that still fails then needs a message of its own.
const SETTLING_TIME: Duration = Duration::from_mins(6);
/// Number of problems from which an ordinary state, such as a computer that is off, is listed as
/// their cause. A single problem says more by itself.
const MIN_CONSEQUENCES: usize = 2;
/// Longest chain of causes that is followed; a lost computer, its proxy and an app are three.
const MAX_CHAIN_LEN: usize = 4;

impl Node {
    /// Links each problem to its cause, and adds the causes that only their consequences reveal.
    pub(super) fn link_incidents(&self, problems: &mut Vec<ProblemView>, nodes: &[NodeView]) {
        // A notice is a cause only while Covey works on it, as in the first minutes of an update.
        let mut causes = problems.clone();
        causes.retain(|cause| !cause.is_notice() || cause.next.is_some());
        causes.sort_by_key(|cause| (cause.severity, cause.kind));
        for problem in problems.iter_mut() {
            // A detector may have named a cause that is not open.
            let named = problem.cause.take();
            let named = causes.iter().find(|cause| named.is_some() && cause.key() == named);
            let cause = named.or_else(|| causes.iter().find(|cause| self.explains(cause, problem)));
            problem.cause = cause.and_then(ProblemView::key);
        }

        for node in nodes {
            if let Some(notice) = self.return_notice(node) {
                let has_news = !notice.detail.is_empty() || notice.next.is_some();
                let minimum = if has_news { 0 } else { MIN_CONSEQUENCES };
                self.add_cause(notice, minimum, problems);
            }
            if let Some(cause) = possible_cause(node) {
                self.add_cause(cause, MIN_CONSEQUENCES, problems);
            }
        }

        let linked = problems.clone();
        for problem in problems {
            problem.cause = root_cause(problem, &linked);

            // People may live with an almost full disk or a computer that is off. It is news to
            // them once agents suffer.
            let is_absence = problem.kind == ProblemKind::NodeDown
                && problem
                    .subject
                    .node()
                    .is_some_and(|node| !self.membership.is_present(node));
            if is_absence || problem.kind == ProblemKind::DiskFull {
                let key = problem.key();
                let effects = linked.iter().filter(|it| {
                    it.cause == key && it.kind != ProblemKind::Threshold && !self.is_dismissed(it)
                });
                problem.severity = effects.map(|it| it.severity).fold(problem.severity, Ord::min);
            }
        }
    }

    /// Remembers the agents that have outlived the loss of their computer. If one of them stops a
    /// week later, that is a new incident, although the computer is still missing.
    pub(super) fn note_resettled_agents(&mut self, problems: &[ProblemView]) {
        let mut resettled = std::mem::take(&mut self.problem_watch.resettled);
        resettled.retain(|(node, _)| self.membership.state(*node) == PeerState::Down);

        for outage in problems.iter().filter(|it| {
            it.kind == ProblemKind::NodeDown && !it.is_notice() && !self.is_settling(it)
        }) {
            for agent in &outage.affects {
                if let Subject::Node(lost) = outage.subject
                    && let Some((_, status)) = self.supervision.host_of(agent, self.local_view())
                    && status.phase == AgentPhase::Running
                {
                    resettled.insert((lost, agent.clone()));
                }
            }
        }
        self.problem_watch.resettled = resettled;
    }

    /// Adds `cause` to the list if it explains at least `minimum` problems that have no cause yet.
    fn add_cause(&self, cause: ProblemView, minimum: usize, problems: &mut Vec<ProblemView>) {
        let consequences: Vec<&mut ProblemView> = problems
            .iter_mut()
            .filter(|problem| problem.cause.is_none() && self.explains(&cause, problem))
            .collect();
        if consequences.len() < minimum {
            return;
        }

        for problem in consequences {
            problem.cause = cause.key();
        }
        problems.push(cause);
    }

    /// Returns `true` if `problem` follows from `cause`.
    fn explains(&self, cause: &ProblemView, problem: &ProblemView) -> bool {
        use ProblemKind as Kind;

        match (cause.kind, &cause.subject) {
            (Kind::CutOff, _) => self.members().any(|(node, _, state)| {
                state == PeerState::Down && self.follows_absence(node, cause, problem)
            }),
            (Kind::NodeDown, Subject::Node(node)) if self.membership.is_present(*node) => {
                self.follows_return(*node, cause, problem)
            }
            (Kind::NodeDown, Subject::Node(node)) => self.follows_absence(*node, cause, problem),
            (Kind::DiskFull | Kind::DiskFailing, Subject::Node(node)) => {
                self.follows_disk(*node, cause, problem)
            }
            (Kind::EngineSilent, _) => {
                let needs_engine = matches!(
                    problem.kind,
                    Kind::AgentUnplaced | Kind::SnapshotFailing | Kind::DataUnprotected
                );
                is_affected(cause, problem) && (needs_engine || is_failure_to_serve(problem))
            }
            (Kind::UpdateFailed, Subject::Agent(agent)) => {
                let base = |name: &Name| self.spec(name).map(|spec| spec.name.clone());
                cause.next.is_some()
                    && is_failure_to_serve(problem)
                    && problem
                        .subject
                        .agent()
                        .is_some_and(|other| base(other) == base(agent))
            }
            (Kind::AgentUnhealthy | Kind::AgentUnplaced | Kind::DataWaiting, subject) => {
                problem.kind == Kind::Unreachable && problem.subject == *subject
            }
            _ => false,
        }
    }

    /// Returns `true` if `problem` exists because the member `absent` is lost, off or asleep.
    fn follows_absence(&self, absent: NodeId, cause: &ProblemView, problem: &ProblemView) -> bool {
        if problem.waits_for == Some(absent) {
            return true;
        }

        let is_affected = is_affected(cause, problem);
        let has_resettled = || {
            problem.subject.agent().is_some_and(|agent| {
                self.problem_watch.resettled.contains(&(absent, agent.clone()))
            })
        };
        match problem.kind {
            ProblemKind::NoQuorum => self.supervision.voters().is_lost(),
            ProblemKind::AgentUnplaced | ProblemKind::DataWaiting => {
                (is_affected && !has_resettled()) || cause.kind == ProblemKind::CutOff
            }
            ProblemKind::AddressDown | ProblemKind::NoFailover => is_affected,
            ProblemKind::DataUnconfirmed => problem.subject.agent().is_some(),
            ProblemKind::DataUnprotected => {
                // A laptop is away for days, and must not take the blame for everything meanwhile.
                let was_needed = is_affected || !self.local_view().is_portable(absent);
                self.present() == 1
                    || (was_needed && problem.waits_for.is_none() && self.is_new(problem))
            }
            ProblemKind::BackupFailed => self.backup_waits_for(absent),
            // The network itself may be down, as during a restart of the router.
            ProblemKind::NotificationsFailing => {
                self.present() == 1 && self.is_settling(cause) && self.is_new(problem)
            }
            _ => self.is_settling(cause) && self.follows_move(cause, problem),
        }
    }

    /// Returns `true` if `problem` is left over from the outage of the member `returned`.
    fn follows_return(&self, returned: NodeId, cause: &ProblemView, problem: &ProblemView) -> bool {
        let is_leftover = problem.is_notice() && problem.waits_for == Some(returned);
        if !self.is_settling(cause) {
            let awaits_return =
                problem.kind == ProblemKind::OriginalsDiffer && cause.next.is_some();
            return is_leftover && (awaits_return || problem.kind == ProblemKind::DataConflict);
        }

        let is_catching_up = problem.kind == ProblemKind::DataUnprotected
            && problem.waits_for.is_none()
            && self.is_new(problem);
        is_leftover || is_catching_up || self.follows_move(cause, problem)
    }

    /// Returns `true` if `problem` is usual while the agents of `cause` start on another computer.
    fn follows_move(&self, cause: &ProblemView, problem: &ProblemView) -> bool {
        let is_load = problem.rule == Some(AlertRule::Cpu) && !cause.affects.is_empty();
        let is_slow_start = is_affected(cause, problem) && is_failure_to_serve(problem);
        (is_load || is_slow_start) && self.is_new(problem)
    }

    /// Returns `true` if `problem` follows from the full or failing disk of `node`.
    fn follows_disk(&self, node: NodeId, cause: &ProblemView, problem: &ProblemView) -> bool {
        let rejects_writes = cause.severity == ProblemSeverity::Critical;
        if problem.rule == Some(AlertRule::Disk) {
            // A warning may be about another disk, so it must not hold back this one's message.
            return problem.subject == cause.subject && (rejects_writes || !self.is_new(problem));
        }

        if cause.kind == ProblemKind::DiskFailing && follows_failed_disk(node, cause, problem) {
            return true;
        }

        let needs_disk = matches!(
            problem.kind,
            ProblemKind::SnapshotFailing
                | ProblemKind::DataUnprotected
                | ProblemKind::AgentUnhealthy
        );
        let host = || {
            Some(
                self.supervision
                    .host_of(problem.subject.agent()?, self.local_view())?
                    .0,
            )
        };
        needs_disk
            && problem.waits_for.or_else(host) == Some(node)
            && (mentions_full_disk(problem) || (rejects_writes && self.is_new(problem)))
    }

    /// Returns `false` for a problem that has raised an alert of its own, and so is older than the
    /// incident that might otherwise explain it.
    fn is_new(&self, problem: &ProblemView) -> bool {
        problem
            .key()
            .is_none_or(|key| key.active_alert(&self.gossip).is_none())
    }

    fn is_settling(&self, cause: &ProblemView) -> bool {
        cause
            .since
            .is_none_or(|since| self.now.wall.since(since) < SETTLING_TIME)
    }
}

/// Leaves one problem for an agent that lacks both its newest data and a computer to run on.
pub(super) fn merge_waits(problems: &mut Vec<ProblemView>) {
    let unplaced: Vec<ProblemView> = problems
        .extract_if(.., |it| it.kind == ProblemKind::AgentUnplaced)
        .collect();

    for problem in unplaced {
        let wait = problems
            .iter_mut()
            .find(|it| it.kind == ProblemKind::DataWaiting && it.subject == problem.subject);
        match wait {
            Some(wait) => {
                wait.detail += " At the moment, no other computer can run it.";
                wait.remedies.extend(problem.remedies);
            }
            None => problems.push(problem),
        }
    }
}

/// Remedies for a computer without room for snapshots.
pub(super) const ROOM_ADVICE: &str = "Free some disk space there. Or, in its Settings, raise “Space for \
    snapshots” or choose another disk for them.";

/// Returns the state of a member that is no problem by itself, but may be the cause of several.
fn possible_cause(node: &NodeView) -> Option<ProblemView> {
    let name = &node.name;
    let subject = Subject::Node(node.id);
    let cause = match node.state {
        NodeState::Left | NodeState::Sleeping => {
            ProblemView::new(ProblemKind::NodeDown, subject, format!("{name} is off or asleep"))
                .detail(format!("Covey waits for {name}. Switch it on, or start Covey there."))
                .since(node.since)
        }
        NodeState::Alive | NodeState::Suspect | NodeState::Resuming => {
            ProblemView::new(ProblemKind::DiskFull, subject, format!("Not enough space on {name}"))
                .detail(ROOM_ADVICE)
        }
        NodeState::Down | NodeState::Unseen => return None,
    };
    Some(cause.quiet().remedy(Remedy::view_node(node.id, name)))
}

/// Returns the start of the chain of causes of `problem`; `None` without a cause, or in a cycle.
fn root_cause(problem: &ProblemView, all: &[ProblemView]) -> Option<ProblemKey> {
    let mut key = problem.cause.as_ref()?;
    for _ in 0..MAX_CHAIN_LEN {
        match &all.iter().find(|cause| cause.has_key(key))?.cause {
            Some(earlier) => key = earlier,
            None => return Some(key.clone()),
        }
    }
    None
}

/// Returns `true` if `problem` is to be expected while a disk of `node` fails.
fn follows_failed_disk(node: NodeId, cause: &ProblemView, problem: &ProblemView) -> bool {
    use ProblemKind as Kind;

    let is_about_agent = matches!(
        problem.kind,
        Kind::AgentUnhealthy
            | Kind::AgentUnplaced
            | Kind::DataDamaged
            | Kind::DataUnprotected
            | Kind::DataWaiting
            | Kind::NoFailover
            | Kind::OriginalsDiffer
            | Kind::SnapshotFailing
            | Kind::Unreachable
    );
    let is_about_store =
        problem.kind == Kind::DataDamaged && problem.subject == Subject::Node(node);

    // Edits in original folders are a decision between two versions, unless they are only stale.
    let is_decision = problem.kind == Kind::OriginalsDiffer && !problem.is_notice();
    !cause.affects.is_empty()
        && (is_about_store || (is_about_agent && !is_decision && is_affected(cause, problem)))
}

fn is_affected(cause: &ProblemView, problem: &ProblemView) -> bool {
    problem
        .subject
        .agent()
        .is_some_and(|agent| cause.affects.contains(agent))
}

/// Returns `true` for the problems of an agent that has a computer, but fails its clients.
fn is_failure_to_serve(problem: &ProblemView) -> bool {
    problem.kind == ProblemKind::Unreachable
        || matches!(problem.rule, Some(AlertRule::Restarts | AlertRule::Errors))
}

/// Returns `true` if `problem` quotes a lack of space. Other nodes know such errors only as text.
pub(super) fn mentions_full_disk(problem: &ProblemView) -> bool {
    const PHRASES: [&str; 4] =
        ["disk is almost full", "No space left", "disk is full", "store is full"];
    PHRASES
        .iter()
        .any(|phrase| problem.text.contains(phrase) || problem.detail.contains(phrase))
}

/// Moves each consequence into its cause. `problems` is sorted, the most severe first.
pub(in crate::node) fn fold_incidents(problems: Vec<ProblemView>) -> Vec<ProblemView> {
    use ProblemKind::{BackupFailed, DataDamaged, DiskFull, SecretExposed, Unreachable};

    let (causes, consequences): (Vec<_>, Vec<_>) =
        problems.into_iter().partition(|problem| problem.cause.is_none());

    let mut entries: Vec<ProblemView> = Vec::new();
    for problem in causes.into_iter().chain(consequences) {
        let entry = entries.iter_mut().find(|entry| match &problem.cause {
            // Dismissing a cause must not hide that an agent is down, or that its data is in
            // danger.
            Some(cause) => entry.has_key(cause) && !(entry.dismissed && is_grave(&problem)),
            // These causes have several detectors, whose problems are dismissed together.
            None => {
                matches!(
                    problem.kind,
                    BackupFailed | DataDamaged | DiskFull | SecretExposed | Unreachable
                ) && entry.key() == problem.key()
            }
        });
        let Some(entry) = entry else {
            entries.push(problem);
            continue;
        };

        if !entry.dismissed {
            entry.severity = entry.severity.min(problem.severity);
        }
        entry.consequences.push(problem);
    }

    entries.sort_by_key(|entry| (entry.dismissed, entry.severity, entry.kind));
    entries
}

fn is_grave(problem: &ProblemView) -> bool {
    let is_critical = problem.severity == ProblemSeverity::Critical;
    (is_critical && problem.kind != ProblemKind::NoQuorum)
        || problem.kind == ProblemKind::AgentUnplaced
}
