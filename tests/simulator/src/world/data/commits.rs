//! Synchronous replication on the simulated hosts: held responses, and rounds of commits.
//!
//! A round has three steps, and any fault may fall between them: the primary takes the commit, the
//! standby stores it, and the primary receives the acknowledgement. A state needs the first step
//! under every policy, because only its commits are on the disk.

use covey_types::{
    Name, Wall,
    agent::{Capture, CommitPolicy, DataOutcome, DataSnapshot, Primary, SnapshotCause},
};

use super::{DataStep, Stage};
use crate::{
    planted::Planted,
    world::{World, shell::SimEvent},
};

/// Commit loop of one agent, which ends with the process of its node.
#[derive(Clone, Debug, Default)]
pub(super) struct CommitLoop {
    policy: Option<CommitPolicy>,
    /// Writes whose responses are held.
    held: Vec<usize>,
    /// `true` once a round has succeeded under the policy.
    has_reported: bool,
    is_busy: bool,
    /// Number of rounds that have failed in a row.
    failures: u32,
}

/// Next step of a round.
#[derive(Debug)]
pub(crate) enum CommitStep {
    Begin,
    Store(Box<Round>),
    Acknowledge(Box<Round>),
}

/// Commit on its way.
#[derive(Debug)]
pub(crate) struct Round {
    policy: CommitPolicy,
    standby: usize,
    primary: Primary,
    snapshot: DataSnapshot,
    /// Writes whose responses were held when the round began.
    writes: Vec<usize>,
}

impl World {
    /// Number of failed rounds, a second apart, after which a host reports a stall.
    const STALL_ROUNDS: u32 = 5;

    /// Returns the indices of the writes whose clients have received a success, in that order.
    #[must_use]
    pub fn answered_writes(&self) -> &[usize] {
        &self.data.answered
    }

    pub(super) fn set_commit_policy(&mut self, machine: usize, name: &Name, policy: CommitPolicy) {
        let commits = &mut self.stored_agent_mut(machine, name).commits;
        commits.policy = Some(policy);
        commits.has_reported = false;
        commits.failures = 0;
        self.wake_commits(machine, name);
    }

    /// Answers the client of a write, or holds the response.
    pub(super) fn respond(&mut self, machine: usize, name: &Name, write: usize) {
        let is_synchronous = self.instance(machine, name).is_some_and(|it| it.is_synchronous);
        if is_synchronous && self.setup.planted != Some(Planted::EarlyAnswer) {
            self.stored_agent_mut(machine, name).commits.held.push(write);
            self.wake_commits(machine, name);
        } else {
            self.data.answered.push(write);
        }
    }

    /// Fails the responses of earlier instances, and makes the first round for a new one.
    pub(super) fn restart_commits(&mut self, machine: usize, name: &Name) {
        self.stored_agent_mut(machine, name).commits.held.clear();
        self.wake_commits(machine, name);
    }

    fn wake_commits(&mut self, machine: usize, name: &Name) {
        let holds_state = self.holds_state(machine, name);
        let commits = &mut self.stored_agent_mut(machine, name).commits;
        let Some(policy) = commits.policy else { return };
        let was_busy = std::mem::replace(&mut commits.is_busy, true);

        if !holds_state && !matches!(policy, CommitPolicy::Replicate { .. }) {
            let released = std::mem::take(&mut commits.held);
            self.data.answered.extend(released);
        }
        if !was_busy {
            self.schedule_data_step(machine, name.clone(), DataStep::Commit(CommitStep::Begin));
        }
    }

    pub(super) fn commit_step(&mut self, machine: usize, name: Name, step: CommitStep) {
        let next = match step {
            CommitStep::Begin => {
                let Some(round) = self.begin_round(machine, &name) else {
                    self.stored_agent_mut(machine, &name).commits.is_busy = false;
                    return;
                };
                CommitStep::Store(Box::new(round))
            }
            CommitStep::Store(round) if self.accepts_commit(machine, &name, &round) => {
                let snapshot = round.snapshot.clone();
                self.update_catalog(round.standby, &name, |catalog| catalog.add(snapshot));
                self.report(round.standby, name.clone(), DataOutcome::Committed);
                CommitStep::Acknowledge(round)
            }
            CommitStep::Acknowledge(round) if self.passes(round.standby, machine) => {
                self.finish_round(machine, &name, *round);
                CommitStep::Begin
            }
            CommitStep::Store(round) | CommitStep::Acknowledge(round) => {
                return self.fail_round(machine, name, round.policy);
            }
        };

        self.schedule_data_step(machine, name, DataStep::Commit(next));
    }

    /// Takes a commit if one is due; returns `None` unless it has to go to the standby.
    fn begin_round(&mut self, machine: usize, name: &Name) -> Option<Round> {
        let instance = self.instance(machine, name).filter(|it| it.stage != Stage::Waiting)?;
        let commits = self.stored_agent_mut(machine, name).commits.clone();
        let policy = commits.policy?;
        let standby = match policy {
            CommitPolicy::Alone => None,
            CommitPolicy::CatchUp { standby, .. } | CommitPolicy::Replicate { standby, .. } => {
                Some(standby)
            }
        };
        let is_due = !commits.held.is_empty() || (standby.is_some() && !commits.has_reported);
        let lacks_room = instance.holds_state && self.full_disks.contains(&machine);
        if !is_due || lacks_room || self.has_dead_disk(machine) {
            return None;
        }

        let capture = Capture {
            files: self.files(machine, name),
            taken: self.local_time(machine).wall,
            boot_time: Wall(0),
            cause: SnapshotCause::Running,
            pause: None,
            has_served: true,
            is_incidental: false,
            writer: self.rng.below(u64::MAX),
            os: Some(self.system(machine)),
        };
        self.update_catalog(machine, name, |catalog| catalog.commit(&capture));
        let catalog = self.catalog(machine, name);
        self.report(machine, name.clone(), DataOutcome::Committed);

        if !matches!(policy, CommitPolicy::Replicate { .. }) {
            let released = std::mem::take(&mut self.stored_agent_mut(machine, name).commits.held);
            self.data.answered.extend(released);
        }
        Some(Round {
            policy,
            standby: self.index(standby?)?,
            primary: catalog.folder.as_ref()?.primary.clone(),
            snapshot: catalog.folder_snapshot()?.clone(),
            writes: commits.held,
        })
    }

    fn accepts_commit(&self, machine: usize, name: &Name, round: &Round) -> bool {
        let process = self.machine(round.standby).process.as_ref();
        process.is_some_and(|process| !process.frozen())
            && self.passes(machine, round.standby)
            && !self.full_disks.contains(&round.standby)
            && !self.has_dead_disk(round.standby)
            && self.catalog(round.standby, name).accepts_commits_of(&round.primary)
    }

    fn finish_round(&mut self, machine: usize, name: &Name, round: Round) {
        let commits = &mut self.stored_agent_mut(machine, name).commits;
        if commits.policy != Some(round.policy) {
            return;
        }

        commits.failures = 0;
        let had_reported = std::mem::replace(&mut commits.has_reported, true);
        let released: Vec<usize> = commits
            .held
            .extract_if(.., |write| round.writes.contains(write))
            .collect();
        self.data.answered.extend(released);

        let outcome = match round.policy {
            CommitPolicy::Alone => return,
            CommitPolicy::CatchUp { attempt, .. } => DataOutcome::CaughtUp { attempt },
            CommitPolicy::Replicate { attempt, .. } => {
                DataOutcome::InSync { attempt, version: round.snapshot.version }
            }
        };
        if !had_reported {
            self.report(machine, name.clone(), outcome);
        }
    }

    fn fail_round(&mut self, machine: usize, name: Name, policy: CommitPolicy) {
        let commits = &mut self.stored_agent_mut(machine, &name).commits;
        commits.failures += 1;
        if commits.failures >= Self::STALL_ROUNDS
            && let CommitPolicy::CatchUp { attempt, .. } | CommitPolicy::Replicate { attempt, .. } =
                policy
        {
            let reason = "the standby does not acknowledge".to_owned();
            self.report(machine, name.clone(), DataOutcome::CommitStalled { attempt, reason });
        }

        let boot_count = self.machine(machine).boot_count;
        let step = DataStep::Commit(CommitStep::Begin);
        self.after(1_000_000, SimEvent::Data { machine, boot_count, name, step });
    }
}
