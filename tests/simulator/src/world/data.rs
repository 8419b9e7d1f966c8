//! Data folders and states on the simulated hosts, with the real catalogs.
//!
//! A program only appends, so the last write of a folder identifies all of its content.

mod commits;
mod failures;
mod originals;
mod replacement;
mod state;

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use covey_node_logic::Input;
use covey_types::{
    ContentId, Epoch, Name, NodeId, Wall,
    agent::{
        AgentSpec, AgentState, Capture, Catalog, DataOperation, DataOutcome, DataReport,
        DataSnapshot, DataStart, ExitReason, SnapshotCause, SnapshotFiles,
    },
};

pub use self::failures::DiskFailure;
use self::{
    commits::{CommitLoop, CommitStep},
    failures::DISK_ERROR,
    originals::{MISSING_DISK_ERROR, OriginalFolder},
};
use crate::{
    rng::micros,
    world::{World, shell::SimEvent},
};

/// Write of a program to its folder.
#[derive(Clone, Debug)]
pub struct Write {
    /// Agent.
    pub name: Name,
    /// Machine of the program.
    pub machine: usize,
    /// World time.
    pub at: Duration,
    /// `false` for a write that a program makes at its start.
    pub is_acknowledged: bool,
    /// Idempotency key of the call that made the write.
    key: Option<u64>,
    /// Index of the write before it in the folder.
    previous: Option<usize>,
    /// Number of acknowledged writes up to this one.
    count: u64,
}

/// Data of all agents on all disks.
#[derive(Debug, Default)]
pub(super) struct DataDisks {
    writes: Vec<Write>,
    /// Indices of the writes whose clients have received a success.
    answered: Vec<usize>,
    /// Files of each replacement, by its id.
    replacements: BTreeMap<u64, SnapshotFiles>,
    pub(super) agents: BTreeMap<(usize, Name), StoredAgent>,
    failed_disks: BTreeMap<usize, DiskFailure>,
    /// Indices of the writes that replace all files.
    rewrites: Vec<usize>,
}

/// Data of one agent on one disk.
#[derive(Clone, Debug, Default)]
pub(super) struct StoredAgent {
    catalog: Arc<Catalog>,
    /// Last write in the folder.
    last: Option<usize>,
    instance: Option<DataInstance>,
    original: Option<OriginalFolder>,
    commits: CommitLoop,
}

#[derive(Clone, Copy, Debug)]
struct DataInstance {
    boot_count: u64,
    epoch: Epoch,
    stage: Stage,
    has_served: bool,
    is_synchronous: bool,
    holds_state: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    Waiting,
    Open,
    Moving,
}

/// Step of a host that takes time.
#[derive(Debug)]
pub(crate) enum DataStep {
    Open(Epoch, Box<DataStart>),
    Operate(DataOperation),
    Commit(CommitStep),
    TestDisk,
}

/// Reason of every failure on a machine in [`World::full_disks`].
const FULL_STORE_ERROR: &str = "the content store is full";

impl World {
    /// Returns all writes of all programs, in order.
    #[must_use]
    pub fn writes(&self) -> &[Write] {
        &self.data.writes
    }

    /// Returns the indices of the writes in the folder of an agent on a machine, the last first.
    #[must_use]
    pub fn folder(&self, machine: usize, name: &Name) -> Vec<usize> {
        let data = self.data.agents.get(&(machine, name.clone()));
        self.writes_up_to(
            data.filter(|data| data.catalog.folder.is_some())
                .and_then(|data| data.last),
        )
    }

    /// Returns the indices of the writes in a snapshot, the last first.
    #[must_use]
    pub fn writes_in(&self, snapshot: &DataSnapshot) -> Vec<usize> {
        self.writes_up_to(last_write(snapshot))
    }

    /// Returns the catalog of an agent on the disk of a machine.
    #[must_use]
    pub fn catalog(&self, machine: usize, name: &Name) -> Arc<Catalog> {
        let data = self.data.agents.get(&(machine, name.clone()));
        data.map(|data| Arc::clone(&data.catalog)).unwrap_or_default()
    }

    fn writes_up_to(&self, last: Option<usize>) -> Vec<usize> {
        std::iter::successors(last, |index| self.data.writes.get(*index)?.previous).collect()
    }

    /// Reads the catalogs of a machine whose node starts.
    pub(super) fn catalogs(&mut self, machine: usize) -> Vec<(Name, Arc<Catalog>)> {
        let mut catalogs = Vec::new();
        for ((_, name), data) in self.data.agents.iter_mut().filter(|(key, _)| key.0 == machine) {
            Arc::make_mut(&mut data.catalog).after_restart();
            data.commits = CommitLoop::default();
            data.drop_uncommitted_state();
            catalogs.push((name.clone(), Arc::clone(&data.catalog)));
        }
        catalogs
    }

    pub(super) fn begin_data_instance(&mut self, machine: usize, spec: &AgentSpec, epoch: Epoch) {
        let (name, is_synchronous) = (&spec.name, spec.is_synchronous());
        let boot_count = self.machine(machine).boot_count;
        let instance = DataInstance {
            boot_count,
            epoch,
            stage: Stage::Waiting,
            has_served: false,
            is_synchronous,
            holds_state: spec.handoff.state,
        };
        self.stored_agent_mut(machine, name).instance = Some(instance);
    }

    /// Returns `true` if an instance has a data folder or a state.
    pub(super) fn has_data(&self, machine: usize, name: &Name, epoch: Epoch) -> bool {
        self.instance(machine, name)
            .is_some_and(|instance| instance.epoch == epoch)
    }

    pub(super) fn schedule_data_step(&mut self, machine: usize, name: Name, step: DataStep) {
        if let DataStep::Operate(DataOperation::SetCommitPolicy(policy)) = step {
            return self.set_commit_policy(machine, &name, policy);
        }

        let boot_count = self.machine(machine).boot_count;
        // A state is small, so a step takes little more than a write to the disk.
        let default_delay = if self.holds_state(machine, &name) {
            self.rng
                .log_micros(500, self.machine(machine).disk.sync_micros.max(20_000))
        } else {
            self.rng.log_micros(1_000, 300_000)
        };
        let is_fetch = if let DataStep::Open(_, start) = &step {
            let catalog = self.catalog(machine, &name);
            start
                .snapshot
                .as_ref()
                .is_some_and(|head| catalog.tips().all(|tip| tip.version != head.version))
        } else {
            matches!(step, DataStep::Operate(DataOperation::Fetch { .. }))
        };
        let slow_copy = self.slow_links.get(&machine).copied().or(self.slow_copies);
        let delay = slow_copy.filter(|_| is_fetch).map_or(default_delay, micros);
        self.after(delay, SimEvent::Data { machine, boot_count, name, step });
    }

    pub(super) fn data_step(
        &mut self,
        machine: usize,
        boot_count: u64,
        name: Name,
        step: DataStep,
    ) {
        let Some(process) = self.process_mut(machine, boot_count) else {
            return;
        };
        if process.frozen() {
            self.after(1_000_000, SimEvent::Data { machine, boot_count, name, step });
            return;
        }
        match step {
            DataStep::Open(epoch, start) => self.open_folder(machine, name, epoch, *start),
            DataStep::Commit(step) => self.commit_step(machine, name, step),
            DataStep::TestDisk => self.test_disk(machine),
            DataStep::Operate(operation) => {
                let outcome = self.operate(machine, &name, operation);
                self.report(machine, name, outcome);
            }
        }
    }

    fn open_folder(&mut self, machine: usize, name: Name, epoch: Epoch, start: DataStart) {
        if !self.has_data(machine, &name, epoch) {
            return;
        }
        let boot_count = self.machine(machine).boot_count;
        let has_failed_disk = self.data.failed_disks.contains_key(&machine);
        if has_failed_disk || (start.undoes_trial && start.trial_to_undo().is_none()) {
            let reason = ExitReason::CannotRun { error: FULL_STORE_ERROR.to_owned() };
            self.after(0, SimEvent::Ended { machine, boot_count, name, epoch, reason });
            return;
        }
        self.adopt_original(machine, &name, &start);
        let start = &self.undo_trial(machine, &name, start);
        let old_catalog = self.catalog(machine, &name);
        if !old_catalog.has_folder_for(start) {
            let fetch = |snapshot: &DataSnapshot| {
                self.fetch(machine, &name, snapshot.clone(), &start.sources)
            };
            let mut outcome = start.snapshot.as_ref().map_or(DataOutcome::Fetched, fetch);
            if outcome == DataOutcome::Fetched && old_catalog.folder.is_some() {
                outcome = self.snapshot(machine, &name, SnapshotCause::Stopped);
            }
            let error = format!("{outcome:?}");
            let failure = match outcome {
                DataOutcome::Unavailable => Some(ExitReason::NotStarted { error }),
                DataOutcome::Refused(_) | DataOutcome::SnapshotFailed(_) => {
                    Some(ExitReason::CannotRun { error })
                }
                DataOutcome::Fetched
                | DataOutcome::Verified
                | DataOutcome::Scanned { .. }
                | DataOutcome::ReplacementStep { .. }
                | DataOutcome::Slowed(_)
                | DataOutcome::HistoryShed(_)
                | DataOutcome::Committed
                | DataOutcome::CaughtUp { .. }
                | DataOutcome::InSync { .. }
                | DataOutcome::CommitStalled { .. }
                | DataOutcome::CommitDelayed(_)
                | DataOutcome::Done => None,
            };
            if let Some(reason) = failure {
                self.after(0, SimEvent::Ended { machine, boot_count, name, epoch, reason });
                return;
            }
            self.stored_agent_mut(machine, &name).last =
                start.snapshot.as_ref().and_then(last_write);
        }
        let own_id = self.id(machine);
        let holds_state = self.instance(machine, &name).is_some_and(|it| it.holds_state);
        self.update_catalog(machine, &name, |catalog| {
            catalog.open(own_id, start);
            catalog.holds_state = holds_state;
        });
        self.stored_agent_mut(machine, &name)
            .instance
            .iter_mut()
            .for_each(|instance| instance.stage = Stage::Open);
        self.restart_commits(machine, &name);
        if self.writing_at_start.contains(&name) {
            self.append_write(machine, &name, false);
        }
        let was_open = old_catalog.has_folder_for(start)
            && old_catalog.folder.as_ref().is_some_and(|folder| folder.is_open());
        let outcome = if holds_state {
            self.snapshot(machine, &name, SnapshotCause::Running)
        } else if was_open {
            DataOutcome::Done
        } else {
            DataOutcome::Verified
        };
        self.report(machine, name.clone(), outcome);
        let count = self.files(machine, &name).size;
        self.restore_count(machine, name, epoch, count);
    }

    /// Returns the start from the files before a failed trial, if `start` asks for that.
    fn undo_trial(&mut self, machine: usize, name: &Name, mut start: DataStart) -> DataStart {
        let Some((trial, snapshot)) = start.trial_to_undo().zip(start.snapshot.clone()) else {
            return start;
        };
        if self.fetch(machine, name, snapshot, &start.sources) != DataOutcome::Fetched {
            return start;
        }
        let content = ContentId([0; 32]);
        let empty = SnapshotFiles { content, digest: content, size: 0, count: 0 };
        let capture = Capture {
            files: trial.before.unwrap_or(empty),
            taken: self.local_time(machine).wall,
            boot_time: Wall(0),
            cause: SnapshotCause::Restored,
            pause: None,
            has_served: false,
            is_incidental: false,
            writer: self.rng.below(u64::MAX),
            os: None,
        };
        let own_id = self.id(machine);
        self.update_catalog(machine, name, |catalog| {
            start = catalog.undo_trial(own_id, &start, &capture);
        });
        start
    }

    fn operate(&mut self, machine: usize, name: &Name, operation: DataOperation) -> DataOutcome {
        let is_used = self
            .instance(machine, name)
            .is_some_and(|instance| instance.stage != Stage::Waiting);
        let folder = self.catalog(machine, name).folder.clone().filter(|_| !is_used);
        match operation {
            DataOperation::Fetch { snapshot, sources, .. } => {
                return self.fetch(machine, name, *snapshot, &sources);
            }
            DataOperation::Close(primary)
                if folder.as_ref().is_some_and(|folder| folder.primary == primary) =>
            {
                return self.snapshot(machine, name, SnapshotCause::Crashed);
            }
            DataOperation::Retire(version) => {
                if folder.is_some_and(|folder| !folder.is_open() && folder.version == version) {
                    self.update_catalog(machine, name, |catalog| catalog.folder = None);
                }
            }
            DataOperation::Replace(replacement, step) => {
                let failure = self
                    .replace_files(machine, name, &replacement, step)
                    .err()
                    .map(str::to_owned);
                return DataOutcome::ReplacementStep { id: replacement.id, failure };
            }
            DataOperation::AbandonReplacement(id) => {
                self.update_catalog(machine, name, |catalog| catalog.abandon_replacement(id));
            }
            DataOperation::RecordPrimary(primary) => {
                self.update_catalog(machine, name, |catalog| catalog.record_primary(primary));
            }
            DataOperation::RecordCopies(copies) => {
                self.update_catalog(machine, name, |catalog| catalog.copies = copies);
            }
            DataOperation::RecordSynchronousStandby(standby) => {
                self.update_catalog(machine, name, |catalog| catalog.synchronous_standby = standby);
            }
            DataOperation::Confirm(confirmation) => {
                self.update_catalog(machine, name, |catalog| catalog.confirm(confirmation));
            }
            DataOperation::Forget(ids) => {
                self.update_catalog(machine, name, |catalog| catalog.forget(&ids));
            }
            DataOperation::ReleaseEdits(version) => {
                self.update_catalog(machine, name, |catalog| catalog.release_edits(&version));
            }
            DataOperation::EndTrial(update) => {
                self.update_catalog(machine, name, |catalog| catalog.end_trial(update));
            }
            DataOperation::ImportState { set, state } => {
                return self.import_state(machine, name, set, &state);
            }
            DataOperation::Close(_)
            | DataOperation::EndStandby
            | DataOperation::SetCommitPolicy(_) => {}
        }
        DataOutcome::Done
    }

    fn fetch(
        &mut self,
        machine: usize,
        name: &Name,
        snapshot: DataSnapshot,
        sources: &[NodeId],
    ) -> DataOutcome {
        if self.has_dead_disk(machine) {
            return DataOutcome::Refused(DISK_ERROR.to_owned());
        }
        let has_snapshot = |index: usize| {
            !self.has_dead_disk(index)
                && self.catalog(index, name).snapshot(&snapshot.version).is_some()
        };
        let can_deliver = |index: usize| {
            let is_running = self
                .machine(index)
                .process
                .as_ref()
                .is_some_and(|process| !process.frozen());
            is_running
                && has_snapshot(index)
                && self.passes(index, machine)
                && self.passes(machine, index)
        };
        if has_snapshot(machine) {
            self.update_catalog(machine, name, |catalog| catalog.add(snapshot));
            DataOutcome::Fetched
        } else if self.full_disks.contains(&machine) {
            DataOutcome::Refused(FULL_STORE_ERROR.to_owned())
        } else if sources.iter().filter_map(|node| self.index(*node)).any(can_deliver) {
            self.update_catalog(machine, name, |catalog| catalog.add(snapshot));
            DataOutcome::Fetched
        } else {
            DataOutcome::Unavailable
        }
    }

    /// Appends an acknowledged write, if the instance has a data folder.
    pub(super) fn write_data(&mut self, machine: usize, name: &Name, epoch: Epoch) {
        if self.has_data(machine, name, epoch) && !self.data.failed_disks.contains_key(&machine) {
            self.stored_agent_mut(machine, name)
                .instance
                .iter_mut()
                .for_each(|instance| instance.has_served = true);
            self.append_write(machine, name, true);
            self.respond(machine, name, self.data.writes.len() - 1);
        }
    }

    /// Appends an acknowledged write that a running program makes without a client.
    pub fn write_unasked(&mut self, machine: usize, name: &Name) {
        if !self.data.failed_disks.contains_key(&machine) {
            self.append_write(machine, name, true);
        }
    }

    /// Copies a snapshot to a machine at once; returns `false` if that fails.
    pub fn copy_snapshot(
        &mut self,
        name: &Name,
        snapshot: DataSnapshot,
        from: usize,
        to: usize,
    ) -> bool {
        let outcome = self.fetch(to, name, snapshot, &[self.id(from)]);
        self.report(to, name.clone(), DataOutcome::Done);
        outcome == DataOutcome::Fetched
    }

    fn append_write(&mut self, machine: usize, name: &Name, is_acknowledged: bool) {
        let index = self.data.writes.len();
        let at = self.now();
        let count = self.files(machine, name).size + u64::from(is_acknowledged);
        let previous = self.stored_agent_mut(machine, name).last.replace(index);
        let name = name.clone();
        self.data.writes.push(Write {
            name,
            machine,
            at,
            is_acknowledged,
            key: None,
            previous,
            count,
        });
    }

    /// Snapshots the folder of a running program.
    pub(super) fn snapshot_running_folder(&mut self, machine: usize, name: &Name) {
        let is_running = self
            .machine(machine)
            .process
            .as_ref()
            .is_some_and(|process| !process.frozen());
        if is_running
            && self
                .instance(machine, name)
                .is_some_and(|instance| instance.stage != Stage::Waiting)
        {
            let began = self.local_time(machine).wall;
            let outcome = match self.snapshot(machine, name, SnapshotCause::Running) {
                DataOutcome::Verified => DataOutcome::Scanned { began },
                failure => failure,
            };
            self.report(machine, name.clone(), outcome);
        }
    }

    /// Marks an instance as handing off. When the instance ends, its last snapshot becomes the
    /// start of its successor.
    pub(super) fn begin_data_hand_off(&mut self, machine: usize, name: &Name) {
        let instance = self.stored_agent_mut(machine, name).instance.as_mut();
        instance
            .filter(|instance| instance.stage == Stage::Open)
            .into_iter()
            .for_each(|instance| instance.stage = Stage::Moving);
    }

    /// Takes the last snapshot of an instance that has ended.
    pub(super) fn end_data_instance(
        &mut self,
        machine: usize,
        name: &Name,
        epoch: Epoch,
        reason: &ExitReason,
    ) {
        let Some(instance) = self
            .instance(machine, name)
            .filter(|instance| instance.epoch == epoch)
        else {
            return;
        };
        if instance.stage != Stage::Waiting {
            if *reason != ExitReason::Stopped {
                self.stored_agent_mut(machine, name).drop_uncommitted_state();
            }
            let outcome = self.snapshot(machine, name, SnapshotCause::Stopped);
            self.report(machine, name.clone(), outcome);
        }
        self.stored_agent_mut(machine, name).instance = None;
        if instance.stage == Stage::Moving {
            let start = self.catalog(machine, name).successor_start();
            let result = start
                .as_ref()
                .map(AgentState::from)
                .ok_or_else(|| FULL_STORE_ERROR.to_owned());
            let input = Input::AgentSuspended { name: name.clone(), epoch, result };
            self.deliver(machine, instance.boot_count, input);
        }
    }

    fn snapshot(&mut self, machine: usize, name: &Name, cause: SnapshotCause) -> DataOutcome {
        if self.has_dead_disk(machine) {
            return DataOutcome::SnapshotFailed(DISK_ERROR.to_owned());
        }
        if self
            .stored_agent_mut(machine, name)
            .original
            .is_some_and(|folder| folder.is_unmounted)
        {
            return DataOutcome::SnapshotFailed(MISSING_DISK_ERROR.to_owned());
        }

        let files = self.files(machine, name);
        if self.full_disks.contains(&machine) && !self.catalog(machine, name).is_unchanged(&files) {
            self.update_catalog(machine, name, |catalog| {
                catalog.folder.iter_mut().for_each(|folder| folder.is_behind = true);
            });
            return DataOutcome::SnapshotFailed(FULL_STORE_ERROR.to_owned());
        }
        let has_served = self
            .instance(machine, name)
            .is_some_and(|instance| instance.has_served);
        let taken = self.local_time(machine).wall;
        let writer = self.rng.below(u64::MAX);
        let os = Some(self.system(machine));
        let former = self
            .catalog(machine, name)
            .folder_snapshot()
            .map(|former| former.files.size);
        let is_incidental = files.size == former.unwrap_or(0);
        let capture = Capture {
            files,
            taken,
            boot_time: Wall(0),
            cause,
            pause: None,
            has_served,
            is_incidental,
            writer,
            os,
        };
        self.assess_losses(machine, name, &capture);
        self.record_snapshot(machine, name, &capture)
    }

    /// Describes a simulated folder as files. The file count encodes the index of the last write
    /// plus one, and the size encodes the number of acknowledged writes.
    fn files(&mut self, machine: usize, name: &Name) -> SnapshotFiles {
        let last = self.stored_agent_mut(machine, name).last;
        let count = last.map_or(0, |index| index as u64 + 1);
        let size = last
            .and_then(|index| self.data.writes.get(index))
            .map_or(0, |write| write.count);
        let mut content = ContentId([0; 32]);
        content.0[..8].copy_from_slice(&count.to_be_bytes());
        SnapshotFiles { content, digest: content, size, count }
    }

    fn update_catalog(&mut self, machine: usize, name: &Name, change: impl FnOnce(&mut Catalog)) {
        if self.has_dead_disk(machine) {
            return;
        }
        let data = self.stored_agent_mut(machine, name);
        let mut catalog = Catalog::clone(&data.catalog);
        change(&mut catalog);
        if catalog != *data.catalog {
            catalog.revision += 1;
            catalog.has_originals = data.original.is_some();
            data.catalog = Arc::new(catalog);
        }
    }

    fn report(&mut self, machine: usize, name: Name, outcome: DataOutcome) {
        let report = DataReport { catalog: self.catalog(machine, &name), outcome };
        self.deliver(machine, self.machine(machine).boot_count, Input::Data { name, report });
    }

    /// Returns the agent's instance on a machine, unless it belongs to an earlier process.
    fn instance(&self, machine: usize, name: &Name) -> Option<DataInstance> {
        let instance = self.data.agents.get(&(machine, name.clone()))?.instance;
        instance.filter(|instance| instance.boot_count == self.machine(machine).boot_count)
    }

    fn stored_agent_mut(&mut self, machine: usize, name: &Name) -> &mut StoredAgent {
        self.data.agents.entry((machine, name.clone())).or_default()
    }
}

fn last_write(snapshot: &DataSnapshot) -> Option<usize> {
    usize::try_from(snapshot.files.count).ok()?.checked_sub(1)
}
