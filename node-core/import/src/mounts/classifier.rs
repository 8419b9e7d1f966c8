//! Choice of a class for each mount of a planned stack.

use std::collections::{BTreeMap, BTreeSet};

use covey_types::agent::{
    DataFolder, MountClass, MountReason, MountRecord, PlacementStrategy, Project, Runtime,
    SystemPath, path_within,
};

use super::facts::{ComputerFacts, MountFacts, MountKind};
use crate::plan::{ImportedAgent, PlannedMount};

/// Classification in progress.
struct Classifier<'a> {
    /// Project as the file states it.
    project: &'a Project,
    stored: Option<&'a Project>,
    computer: &'a ComputerFacts,
    /// Paths that the stack mounts, without symbolic links.
    mounted: BTreeSet<&'a str>,
    records: BTreeMap<String, MountRecord>,
    /// Size of the mounts that have become data so far.
    used_bytes: u64,
}

impl ImportedAgent {
    /// Gives each mount of a stack its class. `stored` is the stack as the cluster has it.
    pub fn classify_mounts(&mut self, stored: Option<&Project>, computer: &ComputerFacts) {
        let Runtime::Project(project) = &mut self.spec.runtime else { return };
        let shared_folders = self.spec.placement.shared_folders;

        let mut classifier = Classifier::new(project, stored, computer);
        let mut outcomes = BTreeMap::new();
        for source in classifier.sources_in_order() {
            let choice = self.mount_choices.get(source).copied();
            let mut record = classifier.unchosen_record(source);
            if shared_folders && classifier.is_new_and_outside(source, &record) {
                record.class = MountClass::NetworkShare;
                record.reason = MountReason::Chosen;
            }

            let obstacle = classifier.choose(source, &mut record, choice).err();
            outcomes.insert(source.to_owned(), (classifier.choices(source, &record), obstacle));
            classifier.add(source, record);
        }
        project.mounts = classifier.records;

        let stated = project.home.filter(|home| Some(*home) == computer.node);
        project.home = computer.node;
        let kept =
            stored.and_then(|old| old.home_of_mounts().or(project.home_of_mounts()).or(old.home));
        project.home = stated.or(kept).or(computer.node);
        if !project.data_roots().is_empty() {
            self.spec.data.get_or_insert_with(DataFolder::default);
        }

        // The reader of the file has pinned the stack for the system paths that it knows by name.
        let is_unnamed_tie = |(source, record): (&String, &MountRecord)| {
            record.class == MountClass::System && SystemPath::of(source).is_none()
        };
        if project.mounts.iter().any(is_unnamed_tie) && !shared_folders {
            self.spec.placement.strategy = PlacementStrategy::Pinned;
        }

        let rows = outcomes.into_iter().map(|(source, (choices, obstacle))| PlannedMount {
            choices,
            obstacle,
            ..PlannedMount::new(project, source, computer)
        });
        self.mounts = rows.collect();
    }

    /// Returns the sentences on mounts that prevent the plan.
    #[must_use]
    pub fn mount_obstacles(&self) -> Vec<String> {
        let is_known = |source: &String| self.mounts.iter().any(|mount| mount.source == *source);
        let unknown = self.mount_choices.keys().filter(|source| !is_known(source));
        let unknown =
            unknown.map(|source| format!("{} has no mount {source} with a class", self.spec.name));
        self.mounts.iter().filter_map(|mount| mount.obstacle.clone()).chain(unknown).collect()
    }
}

impl PlannedMount {
    fn new(project: &Project, source: String, computer: &ComputerFacts) -> Self {
        let class = project.mount_class(&source);
        let (bytes, files) = computer.mounts.get(&source).and_then(|facts| facts.size).unzip();
        let is_root = class == MountClass::Data && project.data_root_of(&source).0 == source;
        Self {
            class,
            reason: project.mount_reason(&source),
            bytes,
            files,
            needed_bytes: bytes.filter(|_| is_root).map(|bytes| bytes.saturating_mul(2)),
            choices: Vec::new(),
            obstacle: None,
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

    /// Returns outer mounts before those within them. Otherwise small ones get the room first, so
    /// that a film library cannot displace a database.
    fn sources_in_order(&self) -> Vec<&'a str> {
        let all = self.project.mount_sources();
        let mut sources = Vec::from_iter(all.iter().copied());
        sources.sort_by_cached_key(|source| {
            let depth = all.iter().filter(|outer| self.contains(outer, source)).count();
            (depth, self.bytes(source))
        });
        sources
    }

    fn add(&mut self, source: &str, record: MountRecord) {
        if record.class == MountClass::Data && self.enclosing_data(source).is_none() {
            self.used_bytes = self.used_bytes.saturating_add(self.bytes(source).unwrap_or(0));
        }
        self.records.insert(source.to_owned(), record);
    }

    /// Returns the stored record of a source, or else its default.
    fn unchosen_record(&self, source: &str) -> MountRecord {
        if let Some(record) = self.stored_record(source) {
            return record.with_share_of(self.project.mounts.get(source));
        }

        let record = self.located_record(source);
        let (class, reason) = self.default_class(source, &record);
        MountRecord { class, reason, ..record }
    }

    fn stored_record(&self, source: &str) -> Option<MountRecord> {
        let stored = self.stored.filter(|stored| stored.mount_sources().contains(source))?;
        let record = stored.mounts.get(source).cloned().unwrap_or_default();
        Some(MountRecord { class: stored.mount_class(source), ..record })
    }

    /// Returns the record that the file states, with the location that the facts show.
    fn located_record(&self, source: &str) -> MountRecord {
        let mut record = self.project.mounts.get(source).cloned().unwrap_or_default();
        let Some(facts) = self.computer.mounts.get(source) else { return record };

        if source.starts_with('/') {
            record.real_path = Some(facts.path.clone()).filter(|path| path != source);
            record.disk.clone_from(&facts.disk);
            record.share = None;
        }
        if let (MountKind::Share(address), None) = (&facts.kind, &record.driver_options) {
            record.share = Some(address.clone());
        }
        record
    }

    fn default_class(&self, source: &str, record: &MountRecord) -> (MountClass, MountReason) {
        let is_written = self.project.writes_to(source);
        let facts = self.computer.mounts.get(source);
        let is_special = facts.is_some_and(|facts| facts.kind == MountKind::Special);
        if SystemPath::of(source).is_some() || is_special || source == "/" && !is_written {
            return (MountClass::System, MountReason::System);
        }
        if record.share.is_some() {
            let class = if is_written { MountClass::StaysHere } else { MountClass::NetworkShare };
            return (class, MountReason::Share);
        }

        let objection = match facts {
            None if self.is_outside(source) => Some(MountReason::Unexamined),
            None => return (MountClass::Data, MountReason::Unexamined),
            Some(_) if self.enclosing_data(source).is_some() => None,
            Some(facts) => self.objection(source, facts),
        };
        objection
            .map_or((MountClass::Data, MountReason::Own), |reason| (MountClass::StaysHere, reason))
    }

    fn objection(&self, source: &str, facts: &MountFacts) -> Option<MountReason> {
        let objection = self.computer.objection(self.project.engine_source(source), facts);
        if let Some(reason) = objection.or_else(|| self.computer.impediment(facts, &self.mounted)) {
            return Some(reason);
        }

        // The first snapshot may take half of the room; the rest is for the history and a restore.
        let Some((bytes, _)) = facts.size else { return Some(MountReason::TooManyFiles) };
        let fits = self.used_bytes.saturating_add(bytes) <= self.computer.room_bytes / 2;
        (!fits).then_some(MountReason::TooLarge)
    }

    /// Applies the choice of a person to `record`, and checks the result.
    fn choose(
        &self,
        source: &str,
        record: &mut MountRecord,
        choice: Option<MountClass>,
    ) -> Result<(), String> {
        let facts = self.computer.mounts.get(source);
        if let Some(MountKind::Unavailable(cause)) = facts.map(|facts| &facts.kind) {
            return Err(format!("cannot use {source}: {cause}"));
        }

        if let Some(class) = choice {
            // A choice confirms a new location, unless that looks like a bare mount point.
            let MountRecord { real_path, disk, share, .. } = self.located_record(source);
            let is_moved = facts.is_some_and(|facts| facts.has_files || record.disk.is_none());
            if is_moved && (share.is_some() || class != MountClass::NetworkShare) {
                *record = MountRecord { real_path, disk, share, ..record.clone() };
            }
            if let Some(cause) = self.refusal(source, record, class) {
                return Err(format!("{source} can't have the class {}: {cause}", class.keyword()));
            }
            if class != record.class || class == MountClass::NetworkShare {
                (record.class, record.reason) = (class, MountReason::Chosen);
            }
        }
        self.check(source, record)
    }

    /// Checks that a record still fits the file.
    fn check(&self, source: &str, record: &MountRecord) -> Result<(), String> {
        if let (MountClass::StaysHere, Some(outer)) = (record.class, self.enclosing_data(source)) {
            return Err(format!("{source} is part of {outer}: give both the same class"));
        }
        if (record.class, &record.reason) == (MountClass::NetworkShare, &MountReason::Share)
            && self.project.writes_to(source)
        {
            return Err(format!(
                "the stack would now write to the share {source}: choose stays_here, or choose \
                 network_share to keep failover although two computers may then write at once"
            ));
        }

        let stated = self.project.mounts.get(source).and_then(|record| record.volume.as_ref());
        match stated.zip(record.volume.as_ref()) {
            Some((new, old)) if new != old => Err(format!(
                "the volume {source} can't change its name from {old} to {new}: add a second volume"
            )),
            Some(_) | None => Ok(()),
        }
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
            (MountClass::NetworkShare, MountClass::StaysHere) => return None,
            _ if is_remote => "Covey takes snapshots of local disks only",
            _ if self.computer.node.is_none() => "choose that on the computer that has its files",
            _ if facts.is_none() => "Docker doesn't hold the files of this volume",
            (_, MountClass::StaysHere) => {
                return self.enclosing_data(source).map(|outer| format!("it is part of {outer}"));
            }
            (_, MountClass::Data) => return self.refusal_as_data(source, record, facts?),
        };
        Some(cause.to_owned())
    }

    fn refusal_as_data(
        &self,
        source: &str,
        record: &MountRecord,
        facts: &MountFacts,
    ) -> Option<String> {
        if let Some(disk) = record.disk.as_ref().filter(|_| record.disk != facts.disk) {
            return Some(format!("the disk at {disk} is not mounted"));
        }

        let total = self.used_bytes.saturating_add(self.bytes(source).unwrap_or(0));
        let is_too_large =
            total > self.computer.room_bytes && self.enclosing_data(source).is_none();
        let impediment = self.computer.impediment(facts, &self.mounted);
        impediment.or(is_too_large.then_some(MountReason::TooLarge)).map(|cause| cause.to_string())
    }

    fn choices(&self, source: &str, record: &MountRecord) -> Vec<MountClass> {
        // The facts of a stored mount are gathered only once a person has chosen.
        let is_fixed = record.class == MountClass::Data
            && (record.reason == MountReason::Unexamined || self.enclosing_data(source).is_some());
        if self.stored_record(source).is_some() && !is_fixed {
            return record.class_choices();
        }
        let classes = MountClass::ALL.into_iter();
        classes.filter(|class| self.refusal(source, record, *class).is_none()).collect()
    }

    /// Returns a mount of the class data whose snapshots contain `source`.
    fn enclosing_data(&self, source: &str) -> Option<&str> {
        let data = self.records.iter().filter(|(_, record)| record.class == MountClass::Data);
        data.map(|(outer, _)| outer.as_str()).find(|outer| self.contains(outer, source))
    }

    /// Returns `true` if the path `outer` contains the path `inner`, on the same disk.
    fn contains(&self, outer: &str, inner: &str) -> bool {
        let locate = |source: &str| {
            let record = self.stored_record(source).unwrap_or_else(|| self.located_record(source));
            (record.real_path.unwrap_or_else(|| source.to_owned()), record.disk)
        };
        let ((outer_path, outer_disk), (inner_path, inner_disk)) = (locate(outer), locate(inner));
        outer != inner
            && outer_disk == inner_disk
            && path_within(&inner_path, &outer_path).is_some()
    }

    fn is_new_and_outside(&self, source: &str, record: &MountRecord) -> bool {
        self.is_outside(source)
            && record.class != MountClass::System
            && self.stored_record(source).is_none()
    }

    /// Returns `true` for a source that Covey cannot create in its own folder.
    fn is_outside(&self, source: &str) -> bool {
        source.starts_with('/') || self.project.external_volumes.contains(source)
    }

    fn bytes(&self, source: &str) -> Option<u64> {
        Some(self.computer.mounts.get(source)?.size?.0)
    }
}
