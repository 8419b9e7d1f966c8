//! Original folders of stacks on the simulated hosts.

use covey_node_logic::Input;
use covey_types::{
    Name, Wall,
    agent::{Capture, CrashWindow, DataOutcome, DataReport, DataStart, ExitReason, SnapshotCause},
};

use super::{FULL_STORE_ERROR, last_write};
use crate::world::{World, shell::SimEvent};

/// Reason of every failure of a folder whose disk is not mounted.
pub(super) const MISSING_DISK_ERROR: &str = "the disk is not mounted";

/// Folder of a user in which a stack runs. Its files outlast the stack.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct OriginalFolder {
    pub(super) is_unmounted: bool,
    /// `true` if a person has written since the last snapshot; a real host sees that in file times.
    is_edited: bool,
}

impl World {
    /// Makes the folder of a stack on a machine its original one.
    pub fn grant_folder(&mut self, machine: usize, name: &Name) {
        self.stored_agent_mut(machine, name).original.get_or_insert_default();
    }

    /// Copies an original folder to the store ahead of its first snapshot.
    ///
    /// # Errors
    ///
    /// The disk of the folder is not mounted, or the store is full.
    pub fn precopy_original(&mut self, machine: usize, name: &Name) -> Result<(), String> {
        self.check_mounted(machine, name)?;
        if self.full_disks.contains(&machine) {
            return Err(FULL_STORE_ERROR.to_owned());
        }
        Ok(())
    }

    /// Brings the original folder of a stopped stack to its newest snapshot.
    ///
    /// # Errors
    ///
    /// The folder may lack data of the stack.
    pub fn write_back(&mut self, machine: usize, name: &Name) -> Result<(), String> {
        self.check_mounted(machine, name)?;
        if self.instance(machine, name).is_some() {
            return Err(format!("{name} has not stopped yet"));
        }

        let newest = self.node(machine).and_then(|node| node.newest_data(name));
        let start = newest
            .or_else(|| self.catalog(machine, name).successor_start())
            .ok_or("its last snapshot is missing")?;
        let Some(snapshot) = &start.snapshot else { return Ok(()) };
        if self.catalog(machine, name).has_folder_for(&start) {
            return Ok(());
        }

        // The present files must be in a snapshot before they are overwritten.
        let mut outcome = self.fetch(machine, name, snapshot.clone(), &start.sources);
        if outcome == DataOutcome::Fetched && self.catalog(machine, name).folder.is_some() {
            outcome = self.snapshot(machine, name, SnapshotCause::Stopped);
        }
        if !matches!(outcome, DataOutcome::Fetched | DataOutcome::Verified) {
            return Err(format!("{outcome:?}"));
        }

        let me = self.id(machine);
        self.stored_agent_mut(machine, name).last = last_write(snapshot);
        self.update_catalog(machine, name, |catalog| catalog.open(me, &start));
        let outcome = self.snapshot(machine, name, SnapshotCause::Stopped);
        self.report(machine, name.clone(), outcome);
        Ok(())
    }

    /// Returns the indices of the writes in an original folder, the last first.
    #[must_use]
    pub fn original_folder(&self, machine: usize, name: &Name) -> Vec<usize> {
        let data = self.data.agents.get(&(machine, name.clone()));
        self.writes_up_to(data.filter(|data| data.original.is_some()).and_then(|data| data.last))
    }

    /// Appends a write of a person to an original folder that no instance uses, and returns its index.
    pub fn edit_original(&mut self, machine: usize, name: &Name) -> Option<usize> {
        self.unused_original(machine, name)?.is_edited = true;
        self.append_write(machine, name, true);
        self.stored_agent_mut(machine, name).last
    }

    /// Unmounts the disk of an original folder; returns `false` if an instance uses it.
    pub fn unmount_original(&mut self, machine: usize, name: &Name) -> bool {
        self.unused_original(machine, name)
            .map(|folder| folder.is_unmounted = true)
            .is_some()
    }

    /// Mounts the disk of an original folder.
    pub fn mount_original(&mut self, machine: usize, name: &Name) {
        if let Some(folder) = &mut self.stored_agent_mut(machine, name).original {
            folder.is_unmounted = false;
        }
    }

    /// Snapshots a closed original folder that has changed, as a node does from time to time.
    pub fn scan_original(&mut self, machine: usize, name: &Name) {
        let is_awake = self
            .machine(machine)
            .process
            .as_ref()
            .is_some_and(|node| !node.frozen());
        let is_closed = self
            .catalog(machine, name)
            .folder
            .as_ref()
            .is_some_and(|f| !f.is_open());
        let original = self.stored_agent_mut(machine, name).original;
        if is_awake && is_closed && original.is_some_and(|f| f.is_edited && !f.is_unmounted) {
            let outcome = self.snapshot(machine, name, SnapshotCause::Stopped);
            let report = DataReport { catalog: self.catalog(machine, name), outcome };
            let input = Input::Data { name: name.clone(), report };
            let boot_count = self.machine(machine).boot_count;
            self.after(0, SimEvent::Deliver { machine, boot_count, input });
        }
    }

    /// Returns the reason why no instance may start on an original folder.
    pub(in crate::world) fn check_original(
        &mut self,
        machine: usize,
        name: &Name,
    ) -> Option<ExitReason> {
        if self.stored_agent_mut(machine, name).original?.is_unmounted {
            return Some(ExitReason::CannotRun { error: MISSING_DISK_ERROR.to_owned() });
        }

        self.scan_original(machine, name);
        let catalog = self.catalog(machine, name);
        let folder = catalog.folder.as_ref()?;
        let is_unsaved = catalog.is_folder_outdated() && folder.is_behind && !folder.is_open();
        let error = "its original folders have changes".to_owned();
        (folder.has_edits || is_unsaved).then_some(ExitReason::NotStarted { error })
    }

    /// Lets a new data set begin with the files of an original folder.
    pub(super) fn adopt_original(&mut self, machine: usize, name: &Name, start: &DataStart) {
        let is_new = start.snapshot.is_none() && !self.catalog(machine, name).has_folder_for(start);
        if is_new && self.stored_agent_mut(machine, name).original.is_some() {
            let me = self.id(machine);
            self.update_catalog(machine, name, |catalog| catalog.adopt_folder(me, start.set));
            self.snapshot(machine, name, SnapshotCause::Stopped);
        }
    }

    /// Records a snapshot, and sets the edits in an outdated original folder aside.
    pub(super) fn record_snapshot(
        &mut self,
        machine: usize,
        name: &Name,
        capture: &Capture,
    ) -> DataOutcome {
        let original = self.stored_agent_mut(machine, name).original.as_mut();
        let is_edited = original.is_some_and(|folder| std::mem::take(&mut folder.is_edited));
        let window = CrashWindow { from: Wall(0), until: Wall(0) };
        let crash = (capture.cause == SnapshotCause::Crashed).then_some(window);

        self.update_catalog(machine, name, |catalog| {
            let is_closed = catalog.folder.as_ref().is_some_and(|folder| !folder.is_open());
            if is_edited && (is_closed || crash.is_some()) {
                catalog.capture_edits(capture, crash);
            } else {
                catalog.capture(capture);
            }
        });
        DataOutcome::Verified
    }

    fn check_mounted(&mut self, machine: usize, name: &Name) -> Result<(), String> {
        let original = self.stored_agent_mut(machine, name).original;
        if original.is_some_and(|folder| folder.is_unmounted) {
            return Err(MISSING_DISK_ERROR.to_owned());
        }
        Ok(())
    }

    fn unused_original(&mut self, machine: usize, name: &Name) -> Option<&mut OriginalFolder> {
        let is_used = self.node(machine).is_some() && self.instance(machine, name).is_some();
        let folder = self.stored_agent_mut(machine, name).original.as_mut();
        folder.filter(|folder| !is_used && !folder.is_unmounted)
    }
}
