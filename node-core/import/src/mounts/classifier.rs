//! Choice of a class for each mount of a planned stack.
//!
//! The class decides whether the files of a mount get snapshots and follow the stack to another
//! computer. Only mounts of the class `Data` do. A mount is identified by its *source*: an absolute
//! path, or the name of a volume. *Stored* refers to the version of the stack that the cluster
//! already has.
//!
//! The order of classification matters. Each data mount uses up disk space for snapshots, which
//! leaves less for later ones, and its snapshots include any mounts that are nested in it.

use std::collections::{BTreeMap, BTreeSet};

use covey_types::agent::{
    DataFolder, MountClass, MountReason, MountRecord, Project, Runtime, SharedFolder, SystemPath,
    path_within,
};

use super::facts::{ComputerFacts, MountFacts, MountKind, OwnMount};
use crate::plan::{ImportedAgent, PlannedMount};

/// Classification in progress.
struct Classifier<'a> {
    /// The new version of the project, as read from the file.
    project: &'a Project,
    /// Project as the cluster has it; `None` for a new stack.
    stored: Option<&'a Project>,
    computer: &'a ComputerFacts,
    /// Paths that the stack mounts, without symbolic links.
    mounted: BTreeSet<&'a str>,
    /// Records of the sources that have been classified so far.
    records: BTreeMap<String, MountRecord>,
    /// Size of the mounts that have become data so far.
    used_bytes: u64,
}

/// What the plan tells the user about a mount, besides its class.
struct MountOutcome {
    /// Classes that the user can ask for.
    choices: Vec<MountClass>,
    /// Reason why the plan cannot be applied.
    obstacle: Option<String>,
}

impl ImportedAgent {
    /// Gives each mount of a stack its class. `stored` is the stack as the cluster has it.
    pub fn classify_mounts(&mut self, stored: Option<&Project>, computer: &ComputerFacts) {
        let Runtime::Project(project) = &mut self.spec.runtime else {
            return;
        };
        let shared_folders = self.spec.placement.shared_folders;

        let mut classifier = Classifier::new(project, stored, computer);
        let mut outcomes = BTreeMap::new();
        for source in classifier.sources_in_order() {
            let choice = self.mount_choices.get(source).copied();
            let mut record = classifier.stored_or_default_record(source);
            // With `shared_folders`, the user declares that all computers see the same files.
            if shared_folders && classifier.is_new_and_external(source, &record) {
                record.class = MountClass::NetworkShare;
                record.reason = MountReason::Chosen;
                record.owner = None;
            }

            let obstacle = classifier.apply_choice(source, &mut record, choice).err();
            let choices = classifier.choices(source, &record);
            outcomes.insert(source.to_owned(), MountOutcome { choices, obstacle });
            classifier.add(source, record);
        }
        project.mounts = classifier.records;
        project.external_networks.extend(computer.networks.clone());

        choose_home(project, stored, computer);
        if !project.data_roots().is_empty() {
            self.spec.data.get_or_insert_with(DataFolder::default);
        }

        self.mounts = outcomes
            .into_iter()
            .map(|(source, outcome)| PlannedMount::new(project, source, outcome, computer))
            .collect();
        self.choose_home_services(computer);
    }

    /// Returns a sentence for each mount, or choice of a class, that prevents the plan.
    #[must_use]
    pub fn mount_obstacles(&self) -> Vec<String> {
        let mut obstacles: Vec<String> = self
            .mounts
            .iter()
            .filter_map(|mount| mount.obstacle.clone())
            .collect();

        for source in self.mount_choices.keys() {
            if !self.mounts.iter().any(|mount| mount.source == *source) {
                obstacles.push(format!("{} has no mount {source} with a class", self.spec.name));
            }
        }

        obstacles
    }
}

/// Sets the home of a project, which is the computer that its paths refer to.
fn choose_home(project: &mut Project, stored: Option<&Project>, computer: &ComputerFacts) {
    let is_already_home = project.home.is_some() && project.home == computer.node;
    if is_already_home {
        return;
    }

    // Default to this computer. Set it now, because `project.home_of_mounts()` below reads it.
    project.home = computer.node;

    // A stored stack keeps its home, unless only the new version has mounts that need one.
    if let Some(old) = stored
        && let Some(home) = old.home_of_mounts().or(project.home_of_mounts()).or(old.home)
    {
        project.home = Some(home);
    }
}

impl PlannedMount {
    fn new(
        project: &Project,
        source: String,
        outcome: MountOutcome,
        computer: &ComputerFacts,
    ) -> Self {
        let class = project.mount_class(&source);
        let (bytes, files) = computer.mounts.get(&source).and_then(|facts| facts.size).unzip();

        // Data needs room twice: for the files, and for a snapshot. A mount that lies within
        // another one is already counted there.
        let (data_root, _) = project.data_root_of(&source);
        let is_root = class == MountClass::Data && data_root == source;
        let needed_bytes = if is_root {
            bytes.map(|bytes| bytes.saturating_mul(2))
        } else {
            None
        };

        Self {
            class: project.shown_class(&source),
            reason: project.mount_reason(&source),
            bytes,
            files,
            needed_bytes,
            choices: outcome.choices,
            obstacle: outcome.obstacle,
            source,
        }
    }
}

impl<'a> Classifier<'a> {
    fn new(project: &'a Project, stored: Option<&'a Project>, computer: &'a ComputerFacts) -> Self {
        let mut mounted = project.mount_sources();
        mounted.extend(computer.mounts.values().map(|facts| facts.path.as_str()));
        Self { project, stored, computer, mounted, records: BTreeMap::new(), used_bytes: 0 }
    }

    /// Returns the sources with outer mounts before nested ones, and then by size. Small mounts get
    /// snapshot space first, so that a film library cannot displace a database.
    fn sources_in_order(&self) -> Vec<&'a str> {
        let all = self.project.mount_sources();
        let mut sources = Vec::from_iter(all.iter().copied());
        sources.sort_by_cached_key(|source| {
            let depth = all.iter().filter(|outer| self.contains(outer, source)).count();
            (depth, self.bytes(source))
        });
        sources
    }

    /// Records the class of a source, and counts the room that its snapshots take.
    fn add(&mut self, source: &str, record: MountRecord) {
        if record.class == MountClass::Data && self.enclosing_data(source).is_none() {
            self.used_bytes = self.used_bytes.saturating_add(self.bytes(source).unwrap_or(0));
        }
        self.records.insert(source.to_owned(), record);
    }

    /// Returns the stored record of a source, or else its default.
    fn stored_or_default_record(&self, source: &str) -> MountRecord {
        // A shared mount is classified again, because its owner may have been removed since.
        let is_examined = self.computer.mounts.contains_key(source);
        if let Some(record) = self.stored_record(source)
            && !(record.class == MountClass::Shared && is_examined)
        {
            return record.with_share_of(self.project.mounts.get(source));
        }

        let record = self.record_with_current_location(source);
        let (class, reason) = self.default_class(source, &record);
        let owner = self.owner(source).filter(|_| class == MountClass::Shared);
        MountRecord { class, reason, owner, ..record }
    }

    fn own_mount<'f>(&'f self, source: &'f str, facts: &'f MountFacts) -> OwnMount<'f> {
        let engine_source = self.project.engine_source(source);
        OwnMount { engine_source, facts, is_writable: self.project.writes_to(source) }
    }

    /// Returns the data of another stack that contains `source`, if this stack only reads it.
    fn owner(&self, source: &str) -> Option<SharedFolder> {
        let facts = self.computer.mounts.get(source)?;
        let is_local = matches!(facts.kind, MountKind::Local | MountKind::WholeDisk);
        if !is_local || self.project.writes_to(source) || self.enclosing_data(source).is_some() {
            return None;
        }

        self.computer.owner(self.own_mount(source, facts))
    }

    /// Returns the record that the cluster has; `None` if the stored stack lacks this source.
    fn stored_record(&self, source: &str) -> Option<MountRecord> {
        let stored = self.stored?;
        if !stored.mount_sources().contains(source) {
            return None;
        }

        let record = stored.mounts.get(source).cloned().unwrap_or_default();
        Some(MountRecord { class: stored.mount_class(source), ..record })
    }

    /// Returns the planned record, plus where the source is now: its real path, disk and share.
    fn record_with_current_location(&self, source: &str) -> MountRecord {
        let mut record = self.project.mounts.get(source).cloned().unwrap_or_default();
        let Some(facts) = self.computer.mounts.get(source) else {
            return record;
        };

        if source.starts_with('/') {
            record.real_path = if facts.path == source {
                None
            } else {
                Some(facts.path.clone())
            };
            record.disk.clone_from(&facts.disk);
            // For a path, only the facts decide whether it is on a share; see below.
            record.share = None;
        }
        if let MountKind::Share(address) = &facts.kind
            && record.driver_options.is_none()
        {
            record.share = Some(address.clone());
        }

        record
    }

    /// Returns the class that a new mount gets unless the user chooses one, and the reason for it.
    fn default_class(&self, source: &str, record: &MountRecord) -> (MountClass, MountReason) {
        let is_written = self.project.writes_to(source);
        let facts = self.computer.mounts.get(source);

        if SystemPath::is_engine_socket(source) && !self.project.suits_any_engine(source) {
            return (MountClass::System, MountReason::OwnEngine);
        }

        let is_special = facts.is_some_and(|facts| facts.kind == MountKind::Special);
        let is_read_only_root = source == "/" && !is_written;
        if SystemPath::of(source).is_some() || is_special || is_read_only_root {
            return (MountClass::System, MountReason::System);
        }

        if record.share.is_some() {
            // With failover, two computers might write to the share at once.
            let class = if is_written {
                MountClass::StaysHere
            } else {
                MountClass::NetworkShare
            };
            return (class, MountReason::Share);
        }

        let Some(facts) = facts else {
            let class = if self.is_external(source) {
                MountClass::StaysHere
            } else {
                MountClass::Data
            };
            return (class, MountReason::Unexamined);
        };

        if let Some(owner) = self.owner(source) {
            return (MountClass::Shared, MountReason::UsedBy(vec![owner.stack.to_string()]));
        }

        // A mount nested in a data mount ends up in its snapshots anyway, so objections are moot.
        if self.enclosing_data(source).is_none()
            && let Some(reason) = self.objection(source, facts)
        {
            return (MountClass::StaysHere, reason);
        }

        (MountClass::Data, MountReason::Own)
    }

    /// Returns the reason why a source does not become data by default.
    fn objection(&self, source: &str, facts: &MountFacts) -> Option<MountReason> {
        let own = self.own_mount(source, facts);
        if let Some(reason) = self.computer.objection(own) {
            return Some(reason);
        }
        if let Some(reason) = self.computer.impediment(own, &self.mounted) {
            return Some(reason);
        }

        // The first snapshot may take two thirds of the room; the rest is for the history.
        let Some((bytes, _)) = facts.size else {
            return Some(MountReason::TooManyFiles);
        };
        let fits = self.used_bytes.saturating_add(bytes) <= self.computer.room_bytes / 3 * 2;
        if fits { None } else { Some(MountReason::TooLarge) }
    }

    /// Applies the class that the user has chosen, if any, to `record`, and checks the result.
    fn apply_choice(
        &self,
        source: &str,
        record: &mut MountRecord,
        choice: Option<MountClass>,
    ) -> Result<(), String> {
        let facts = self.computer.mounts.get(source);
        if let Some(facts) = facts
            && let MountKind::Unavailable(cause) = &facts.kind
        {
            return Err(format!("cannot use {source}: {cause}"));
        }

        let Some(class) = choice else {
            self.check_new_writer(source, record)?;
            return self.check(source, record);
        };

        // A socket remains a path of the system. The choice only says whose socket the stack uses.
        if SystemPath::is_engine_socket(source) && record.class_choices(source).contains(&class) {
            record.reason = if class == MountClass::StaysHere {
                MountReason::OwnEngine
            } else {
                MountReason::Chosen
            };
            return Ok(());
        }

        // The source may have moved to another disk or share since it was recorded. By choosing a
        // class, the user confirms the new location. But an empty folder where a disk or a share
        // used to be is probably just not mounted, so then we keep the old location.
        let located = self.record_with_current_location(source);
        let is_plausible = facts.is_some_and(|facts| facts.has_files || record.disk.is_none());
        let is_share_missing = class == MountClass::NetworkShare && located.share.is_none();
        if is_plausible && !is_share_missing {
            record.real_path = located.real_path;
            record.disk = located.disk;
            record.share = located.share;
        }

        if let Some(cause) = self.refusal(source, record, class) {
            return Err(format!("{source} can't have the class {}: {cause}", class.keyword()));
        }

        // Record the choice of `NetworkShare` even if that is the class already. `check` lets a
        // stack write to a share only if the user has chosen this class explicitly.
        if class != record.class || class == MountClass::NetworkShare {
            record.class = class;
            record.reason = MountReason::Chosen;
            record.owner = self.owner(source).filter(|_| class == MountClass::Shared);
        }

        self.check(source, record)
    }

    /// Refuses a mount that would begin to write to the data of another stack.
    fn check_new_writer(&self, source: &str, record: &MountRecord) -> Result<(), String> {
        let was_written = self.stored.is_some_and(|stored| stored.writes_to(source));
        let Some(facts) = self.computer.mounts.get(source) else {
            return Ok(());
        };
        let own = self.own_mount(source, facts);
        if was_written || !own.is_writable {
            return Ok(());
        }

        if let Some(SharedFolder { stack, .. }) = self.computer.owner(own) {
            return Err(format!(
                "{source} is data of {stack}, whose rollback would undo what this stack writes: add \
                 `:ro`, or first give that folder the class stays_here in {stack}"
            ));
        }
        if record.class == MountClass::Data
            && let Some(reason) = self.computer.rival_copies(own)
        {
            return Err(format!(
                "the stack would now write to {source}, which is {reason} as data: first give it \
                 the class stays_here there"
            ));
        }

        Ok(())
    }

    /// Checks that a record still fits the file.
    fn check(&self, source: &str, record: &MountRecord) -> Result<(), String> {
        if record.class == MountClass::StaysHere
            && let Some(outer) = self.enclosing_data(source)
        {
            return Err(format!("{source} is part of {outer}: give both the same class"));
        }

        if let Some(SharedFolder { stack, .. }) = &record.owner
            && self.project.writes_to(source)
        {
            return Err(format!(
                "the stack would now write to {source}, which is data of {stack}: add `:ro`, or \
                 choose stays_here"
            ));
        }

        let is_share_by_default =
            record.class == MountClass::NetworkShare && record.reason == MountReason::Share;
        if is_share_by_default && self.project.writes_to(source) {
            return Err(format!(
                "the stack would now write to the share {source}: choose stays_here, or choose \
                 network_share to keep failover although two computers may then write at once"
            ));
        }

        if let Some(planned) = self.project.mounts.get(source)
            && let (Some(new), Some(old)) = (&planned.volume, &record.volume)
            && new != old
        {
            return Err(format!(
                "the volume {source} can't change its name from {old} to {new}: add a second volume"
            ));
        }

        Ok(())
    }

    /// Returns the reason why a source cannot change to `class`.
    fn refusal(&self, source: &str, record: &MountRecord, class: MountClass) -> Option<String> {
        let facts = self.computer.mounts.get(source);
        let is_remote = record.share.is_some()
            || facts.is_some_and(|facts| matches!(facts.kind, MountKind::Driver(_)));

        let cause = match (record.class, class) {
            (old, new) if old == new => return None,
            (MountClass::System, _) => "it is part of the system",
            (_, MountClass::System) => "it is not part of the system",
            (_, MountClass::NetworkShare) if is_remote => return None,
            (_, MountClass::NetworkShare) => "it is not on a network share",
            (MountClass::NetworkShare | MountClass::Shared, MountClass::StaysHere) => return None,
            (_, MountClass::Shared) if self.owner(source).is_some() => return None,
            (_, MountClass::Data) if record.owner.is_some() || self.owner(source).is_some() => {
                "another stack has it as data; choose shared to use that copy"
            }
            (_, MountClass::Shared) => "that needs `:ro`, and another stack that has it as data",
            // The remaining changes start or end snapshots, which needs facts about local files.
            _ if is_remote => "Covey takes snapshots of local disks only",
            _ if self.computer.node.is_none() => "choose that on the computer that has its files",
            _ if facts.is_none() => "Docker doesn't hold the files of this volume",
            (_, MountClass::StaysHere) => {
                return self
                    .enclosing_data(source)
                    .map(|outer| format!("it is part of {outer}"));
            }
            (_, MountClass::Data) => return self.refusal_as_data(source, record, facts?),
        };

        Some(cause.to_owned())
    }

    /// Returns the reason why a local source cannot become data, even by the user's choice.
    fn refusal_as_data(
        &self,
        source: &str,
        record: &MountRecord,
        facts: &MountFacts,
    ) -> Option<String> {
        if let Some(disk) = &record.disk
            && record.disk != facts.disk
        {
            return Some(format!("the disk at {disk} is not mounted"));
        }
        let own = self.own_mount(source, facts);
        if let Some(impediment) = self.computer.impediment(own, &self.mounted) {
            return Some(impediment.to_string());
        }

        // Unlike the default, a choice may use all of the room.
        let total = self.used_bytes.saturating_add(self.bytes(source).unwrap_or(0));
        if total > self.computer.room_bytes && self.enclosing_data(source).is_none() {
            return Some(MountReason::TooLarge.to_string());
        }

        None
    }

    /// Returns the classes that the user can choose for a source.
    fn choices(&self, source: &str, record: &MountRecord) -> Vec<MountClass> {
        // A stored mount is examined only after the user has chosen a class for it. Until then we
        // lack the facts to rule classes out, so we offer all that its record allows.
        let is_fixed = record.class == MountClass::Data
            && (record.reason == MountReason::Unexamined || self.enclosing_data(source).is_some());
        if (self.stored_record(source).is_some() && !is_fixed)
            || SystemPath::is_engine_socket(source)
        {
            return record.class_choices(source);
        }

        MountClass::ALL
            .into_iter()
            .filter(|class| self.refusal(source, record, *class).is_none())
            .collect()
    }

    /// Returns the data mount in which `source` is nested, if any.
    fn enclosing_data(&self, source: &str) -> Option<&str> {
        self.records
            .iter()
            .filter(|(_, record)| record.class == MountClass::Data)
            .map(|(outer, _)| outer.as_str())
            .find(|outer| self.contains(outer, source))
    }

    /// Returns `true` if the path `outer` contains the path `inner`, on the same disk.
    fn contains(&self, outer: &str, inner: &str) -> bool {
        let (outer_path, outer_disk) = self.location(outer);
        let (inner_path, inner_disk) = self.location(inner);

        outer != inner
            && outer_disk == inner_disk
            && path_within(&inner_path, &outer_path).is_some()
    }

    /// Returns the path of a source without symbolic links, and the mount point of its disk.
    fn location(&self, source: &str) -> (String, Option<String>) {
        let record = self
            .stored_record(source)
            .unwrap_or_else(|| self.record_with_current_location(source));
        let path = record.real_path.unwrap_or_else(|| source.to_owned());
        (path, record.disk)
    }

    /// Whether `source` is a newly added path or external volume, and not part of the system.
    fn is_new_and_external(&self, source: &str, record: &MountRecord) -> bool {
        self.is_external(source)
            && record.class != MountClass::System
            && self.stored_record(source).is_none()
    }

    /// Whether `source` is a path or an external volume, rather than a volume that the stack owns.
    fn is_external(&self, source: &str) -> bool {
        source.starts_with('/') || self.project.external_volumes.contains(source)
    }

    /// Returns the size of a source, if it was measured.
    fn bytes(&self, source: &str) -> Option<u64> {
        let (bytes, _files) = self.computer.mounts.get(source)?.size?;
        Some(bytes)
    }
}
