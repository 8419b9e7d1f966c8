//! Restores on the simulated hosts.

use covey_node_logic::{
    Command,
    procedures::restore::{self, SnapshotStanding},
};
use covey_types::{
    Name, Wall,
    agent::{Capture, DataSnapshot, Replacement, ReplacementStage, ReplacementStep},
};

use super::{FULL_STORE_ERROR, Stage};
use crate::world::World;

impl World {
    /// Returns the id and the command of a restore of all files of `snapshot`.
    pub fn restore_command(
        &mut self,
        name: &Name,
        snapshot: &DataSnapshot,
        resolves_conflict: bool,
    ) -> (u64, Command) {
        let mut sources = Vec::new();
        for ((machine, agent), data) in &self.data.agents {
            if agent == name && data.catalog.snapshot(&snapshot.version).is_some() {
                sources.push(self.id(*machine));
            }
        }

        let id = self.offer_files(snapshot);
        let standing = if resolves_conflict {
            SnapshotStanding::Conflict
        } else {
            SnapshotStanding::Earlier
        };
        let replacement = restore::replacement(id, snapshot, standing, sources);
        (id, Command::ReplaceData { name: name.clone(), replacement: Box::new(replacement) })
    }

    /// Returns the id of a new replacement, for which the hosts find the files of `snapshot`.
    pub fn offer_files(&mut self, snapshot: &DataSnapshot) -> u64 {
        let id = self.rng.below(u64::MAX);
        self.data.replacements.insert(id, snapshot.files);
        id
    }

    /// Takes a step of a replacement. The error is the reason for its failure.
    pub(super) fn replace_files(
        &mut self,
        machine: usize,
        name: &Name,
        replacement: &Replacement,
        step: ReplacementStep,
    ) -> Result<(), &'static str> {
        if self.full_disks.contains(&machine) || self.has_dead_disk(machine) {
            return Err(FULL_STORE_ERROR);
        }
        let ReplacementStep::Apply(base) = step else {
            return self.prepare_files(machine, name, replacement);
        };
        if self
            .instance(machine, name)
            .is_some_and(|instance| instance.stage != Stage::Waiting)
        {
            return Err("it has started again");
        }

        if let Some(parent) = base.snapshot.clone() {
            self.fetch(machine, name, parent, &base.sources);
        }
        let capture = Capture {
            files: *self
                .data
                .replacements
                .get(&replacement.id)
                .ok_or("the files are unknown")?,
            taken: self.local_time(machine).wall,
            boot_time: Wall(0),
            cause: replacement.cause,
            pause: None,
            has_served: false,
            is_incidental: false,
            writer: self.rng.below(u64::MAX),
            os: None,
        };
        let me = self.id(machine);
        self.update_catalog(machine, name, |catalog| {
            catalog.replace(me, &base, replacement, &capture);
        });
        Ok(())
    }

    fn prepare_files(
        &mut self,
        machine: usize,
        name: &Name,
        replacement: &Replacement,
    ) -> Result<(), &'static str> {
        let can_deliver = |source: usize| {
            let runs = self
                .machine(source)
                .process
                .as_ref()
                .is_some_and(|process| !process.frozen());
            source == machine
                || runs && self.passes(source, machine) && self.passes(machine, source)
        };
        if !replacement
            .sources
            .iter()
            .filter_map(|node| self.index(*node))
            .any(can_deliver)
        {
            return Err("the new files are on no reachable computer");
        }

        let stage = ReplacementStage::Prepared { id: replacement.id, content: replacement.content };
        self.update_catalog(machine, name, |catalog| catalog.replacement = Some(stage));
        Ok(())
    }
}
