//! Lineage of an agent's data across the members: the snapshot with which the agent continues, and
//! the preconditions of a start.
//!
//! The lineage is the ancestry of all snapshots of an agent's state or folder. Every member derives it
//! from the published records, to decide where the agent may start without losing data. This
//! enforces the invariants that are listed in `data_folders`.
//!
//! - A *data set* is the data of one agent from its creation on. An earlier agent of the same name
//!   had another data set.
//! - A *tip* is a snapshot without a descendant. The *head* is the tip that the agent continues
//!   from, and the other tips of the data set are *conflicts*.
//! - The *primary* is the node that used the folder last. Each new primary has a higher *term*.
//! - A folder is *open* while it may have changes that are in no snapshot. It is *closed* once the
//!   agent has stopped and a final snapshot was taken.
//! - A member is *present* while it is online, and *absent* otherwise. One whose disk has failed may
//!   count as absent too; see `step_down`.

pub(crate) mod conversion;
mod loss;
mod originals;
mod sides;
mod synchronous;

use covey_types::{
    agent::{AgentSpec, DataSetId, DataSnapshot, DataStart, Primary, PrimaryState, Version},
    hlc::Stamp,
    ids::{Name, NodeId},
};

use crate::{
    gossip::GossipState,
    records::{DataRecord, Discarded, NodeRecord, NodeRecordKey, SharedKey, SharedValue},
    supervision::{
        DesiredState, LocalView, desired_state,
        placement::{Exclusion, PlacementCandidate},
        replacement::replacing_node,
        step_down::is_out_of_order,
        unused_trials, versions_of,
    },
};

/// Data of one agent, as the members publish it.
#[derive(Debug)]
pub struct Lineage<'a> {
    view: LocalView<'a>,
    /// Data set of the agent; `None` if no agent of this name has a state or a data folder.
    set: Option<DataSetId>,
    /// Records of the members, including the last known records of absent members.
    records: Vec<(NodeId, &'a DataRecord)>,
    /// Online members that count as absent, because they cannot use their storage.
    out_of_order: Vec<NodeId>,
    discarded: &'a [Discarded],
    /// Update and host of each trial that no client could reach.
    unused_trials: &'a [(Stamp, NodeId)],
    primary: Option<&'a Primary>,
    /// Tips on present members, of all data sets.
    tips: Vec<&'a DataSnapshot>,
    head: Option<&'a DataSnapshot>,
    /// Node that is about to overwrite the files at a user's request, as in a restore.
    replacing: Option<NodeId>,
    /// Member that imported the agent's initial data, for as long as its record has not arrived.
    importer: Option<NodeId>,
    /// Wait for a state that is still in the database of a member.
    conversion_gate: Option<DataGate>,
    /// See [`AgentSpec::home_of_data`].
    original_node: Option<NodeId>,
    is_synchronous: bool,
}

/// Precondition of the start of an agent with data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DataGate {
    /// Any node may start from the head.
    Open,
    /// Only this primary may start the agent, because it has changes that it failed to snapshot.
    Only(NodeId),
    /// This present node has not reported the last snapshot of its folder yet.
    Closing(NodeId),
    /// This absent primary may have later data than any present member.
    Awaits(NodeId),
}

impl<'a> Lineage<'a> {
    /// Collects the records about an agent's data.
    #[must_use]
    pub fn of(name: &Name, view: LocalView<'a>) -> Self {
        let desired = desired_state(view.gossip, name).filter(|desired| desired.spec.keeps_state());
        let set = desired.as_ref().map(|desired| desired.intent.data_set);

        let mut records = Vec::new();
        for (node, _) in view.roster.iter() {
            if let Some(record) = data_record(view.gossip, node, name) {
                records.push((node, record));
            }
        }

        let primary = latest_primary(&records, set);
        let unused = desired.as_ref().filter(|_| primary.is_none());
        let importer = unused.and_then(|desired| importer_of(desired, view));
        let conversion_gate = unused.and_then(|desired| conversion::gate(desired, view));

        let primary_node = primary.map(|primary| primary.node);
        let out_of_order = records
            .iter()
            .filter(|(node, record)| {
                is_out_of_order(view.gossip, *node, name, record, primary_node)
            })
            .map(|(node, _)| *node)
            .collect();

        let mut lineage = Self {
            view,
            set,
            records,
            out_of_order,
            discarded: discarded(view.gossip, name),
            unused_trials: unused_trials(view.gossip, name),
            primary,
            tips: Vec::new(),
            head: None,
            replacing: None,
            original_node: desired.as_ref().and_then(|desired| desired.spec.home_of_data()),
            importer,
            conversion_gate,
            is_synchronous: desired.as_ref().is_some_and(|desired| desired.spec.is_synchronous()),
        };

        // Each of these fields is derived from the ones before it.
        lineage.tips = lineage.maximal_tips();
        lineage.head = lineage.choose_head();
        lineage.replacing = replacing_node(name, &lineage, view);
        lineage
    }

    /// Returns `true` if a snapshot is from a trial that ended before a client could reach it.
    pub(crate) fn is_unused_trial(&self, snapshot: &DataSnapshot) -> bool {
        let Some(trial) = snapshot.trial else { return false };

        // After a takeover from an older copy, the snapshot also has changes from before the trial
        // that the head lacks.
        self.unused_trials.contains(&(trial.update, snapshot.node))
            && self.head.is_some_and(|head| {
                head.version.may_descend_from(&snapshot.version.up_to(trial.position))
            })
    }

    /// Returns the tip of the agent's data set that prevails over the others.
    fn choose_head(&self) -> Option<&'a DataSnapshot> {
        let mut head: Option<&'a DataSnapshot> = None;
        for &tip in &self.tips {
            if !self.is_current(&tip.version) {
                continue;
            }

            // `prevails_over` is not transitive: a tip that has already lost to one tip could still
            // beat a third, and so become the head again. We therefore skip such tips entirely.
            let is_overruled = self.tips.iter().any(|other| other.overrules(tip));
            if !is_overruled && head.is_none_or(|head| tip.prevails_over(head)) {
                head = Some(tip);
            }
        }

        head
    }

    /// Merges the tips of all present members, in an order that is the same on every node.
    fn maximal_tips(&self) -> Vec<&'a DataSnapshot> {
        let mut tips: Vec<&DataSnapshot> = Vec::new();
        for tip in self.present().flat_map(|(_, record)| &record.tips) {
            let is_covered = tips.iter().any(|listed_tip| listed_tip.includes(tip));
            if !is_covered && !self.is_discarded(&tip.version) {
                // The tip of one member may be an ancestor of the tip of another.
                tips.retain(|listed_tip| !tip.version.descends_from(&listed_tip.version));
                tips.push(tip);
            }
        }

        tips.sort_by_key(|tip| (tip.term, tip.node, tip.change.writer));
        tips
    }

    /// Returns the latest primary that any member knows.
    #[must_use]
    pub fn primary(&self) -> Option<&'a Primary> {
        self.primary
    }

    /// Returns the snapshot with which the agent continues, among those of present members.
    #[must_use]
    pub fn head(&self) -> Option<&'a DataSnapshot> {
        self.head
    }

    /// Returns the head, unless it is the empty folder with which the data set began.
    #[must_use]
    pub fn written_head(&self) -> Option<&'a DataSnapshot> {
        self.head.filter(|head| !head.version.is_empty())
    }

    /// Returns the version of the head, or the empty one; `None` for an agent without data.
    #[must_use]
    pub fn head_version(&self) -> Option<Version> {
        match self.head {
            Some(head) => Some(head.version.clone()),
            None => self.set.map(Version::empty),
        }
    }

    /// Excludes a candidate whose operating system is not the one that wrote the head, unless
    /// `spec` lists its systems. Names, modes and formats of files differ between systems.
    #[must_use]
    pub fn system_exclusion(
        &self,
        spec: &AgentSpec,
        candidate: &PlacementCandidate<'_>,
    ) -> Option<Exclusion> {
        // A start that failed leaves an empty folder, which must not bind the agent. A state is
        // JSON, which is the same on every system.
        let head = self.head?;
        if head.files.count == 0 || spec.handoff.state {
            return None;
        }

        let data_os = head.os.as_ref()?;
        let lists_systems = !spec.placement.os.is_empty();
        if lists_systems || candidate.summary?.os == *data_os {
            return None;
        }

        Some(Exclusion::DataSystem(data_os.clone()))
    }

    /// Returns the snapshots with changes that the head lacks.
    pub fn conflicts(&self) -> impl Iterator<Item = &'a DataSnapshot> {
        self.tips
            .iter()
            .copied()
            .filter(|tip| Some(*tip) != self.head && self.is_current(&tip.version))
    }

    /// Returns the earlier snapshots that present members keep even without room. A snapshot that
    /// several members have is listed repeatedly.
    pub fn floor(&self) -> impl Iterator<Item = &'a DataSnapshot> {
        self.present()
            .flat_map(|(_, record)| &record.floor)
            .filter(|snapshot| {
                let is_earlier = self.head.is_some_and(|head| {
                    head.version != snapshot.version
                        && head.version.descends_from(&snapshot.version)
                });
                is_earlier && !self.is_discarded(&snapshot.version)
            })
    }

    /// Returns the last snapshots of other data sets under this name.
    pub fn earlier(&self) -> impl Iterator<Item = &'a DataSnapshot> {
        self.tips
            .iter()
            .copied()
            .filter(|tip| !self.is_current(&tip.version) && !tip.version.is_empty())
    }

    /// Returns `true` if a version belongs to the agent's data set.
    #[must_use]
    pub fn is_current(&self, version: &Version) -> bool {
        Some(version.set) == self.set
    }

    /// Returns `true` if a person has discarded the snapshot with this version.
    #[must_use]
    pub fn is_discarded(&self, version: &Version) -> bool {
        self.discarded.iter().any(|discarded| discarded.covers(version))
    }

    /// Returns the records of the present members.
    pub fn present(&self) -> impl Iterator<Item = (NodeId, &'a DataRecord)> {
        self.records
            .iter()
            .copied()
            .filter(|(node, _)| self.is_present(*node))
    }

    fn is_present(&self, node: NodeId) -> bool {
        self.view.membership.is_present(node) && !self.out_of_order.contains(&node)
    }

    /// Returns the newest snapshot with files on a present member other than `node`, and that
    /// member.
    pub(crate) fn copy_beside(&self, node: NodeId) -> Option<(NodeId, &'a DataSnapshot)> {
        self.copy_among(|member| member != node)
    }

    /// Like [`Self::copy_beside`], for the members that `is_eligible` accepts.
    pub(crate) fn copy_among(
        &self,
        is_eligible: impl Fn(NodeId) -> bool,
    ) -> Option<(NodeId, &'a DataSnapshot)> {
        self.present()
            .filter(|(member, _)| is_eligible(*member))
            .flat_map(|(member, record)| record.intact_tips().map(move |tip| (member, tip)))
            .filter(|(_, tip)| {
                !tip.version.is_empty() && self.head.is_some_and(|head| head.includes(tip))
            })
            .max_by_key(|(_, tip)| tip.version.position())
    }

    /// Returns the patterns of files that are excluded from snapshots, and that some member,
    /// present or not, has set aside on its disk.
    pub(crate) fn stashed(&self) -> impl Iterator<Item = &'a String> {
        self.records.iter().flat_map(|&(_, record)| &record.stashed)
    }

    /// Returns the last known record of a member.
    #[must_use]
    pub fn record(&self, node: NodeId) -> Option<&'a DataRecord> {
        self.records
            .iter()
            .find(|(member, _)| *member == node)
            .map(|(_, record)| *record)
    }

    /// Returns the members, present or not, that store a version or a descendant of it.
    pub fn members_with(&self, version: &Version) -> impl Iterator<Item = NodeId> {
        self.records
            .iter()
            .filter(move |(_, record)| self.stores_version(record, version))
            .map(|(node, _)| *node)
    }

    /// Whether `record` has a tip that contains `version` and was not discarded.
    fn stores_version(&self, record: &DataRecord, version: &Version) -> bool {
        record
            .tips
            .iter()
            .any(|tip| tip.version.descends_from(version) && !self.is_discarded(&tip.version))
    }

    /// Like [`Self::members_with`], without the members whose copy is damaged.
    pub(crate) fn intact_copies(&self, version: &Version) -> impl Iterator<Item = NodeId> {
        self.members_with(version).filter(|node| {
            let Some(record) = self.record(*node) else { return false };
            record.intact_tips().any(|tip| tip.version.descends_from(version))
        })
    }

    /// Returns a present member with a damaged copy of the head or of a conflict.
    pub(crate) fn damaged_member(&self) -> Option<NodeId> {
        for (node, record) in self.present() {
            if record.damaged.is_empty() {
                continue;
            }

            let mut tips = self.head.into_iter().chain(self.conflicts());
            if tips.any(|tip| record.damaged.contains(&tip.files.content)) {
                return Some(node);
            }
        }

        None
    }

    /// Returns the present members that store a version or a descendant of it.
    #[must_use]
    pub fn sources(&self, version: &Version) -> Vec<NodeId> {
        self.members_with(version)
            .filter(|node| self.is_present(*node))
            .collect()
    }

    /// Returns the latest version on a present member that contains `ancestor`.
    #[must_use]
    pub fn latest_from(&self, ancestor: &Version) -> Option<Version> {
        // Skip edits that a person made to a stack's own folders while it ran elsewhere. The agent
        // never continues from those unless that person decides so.
        let conflicts = self.conflicts().filter(|tip| tip.precedence.edits.is_none());
        for tip in self.head.into_iter().chain(conflicts) {
            if tip.version.descends_from(ancestor) {
                return Some(tip.version.clone());
            }
        }

        // An empty folder needs no snapshot, so every member has it.
        if ancestor.is_empty() {
            Some(ancestor.clone())
        } else {
            None
        }
    }

    /// Returns where the agent may start now without losing data, or which node it has to wait for.
    #[must_use]
    pub fn gate(&self) -> DataGate {
        match self.replacing {
            Some(node) => DataGate::Closing(node),
            None => self.primary_gate(),
        }
    }

    /// Returns the gate while the agent's state has yet to be converted; see `migration::conversion`.
    pub(crate) fn conversion_gate(&self) -> Option<DataGate> {
        self.conversion_gate
    }

    /// Returns `true` while no instance may run, because a node is ready to replace the files.
    pub(crate) fn is_being_replaced(&self) -> bool {
        self.replacing.is_some()
    }

    /// Like [`Self::gate`], but ignores a pending replacement of the files.
    pub(crate) fn primary_gate(&self) -> DataGate {
        // An open folder may have changes that are in no snapshot yet, so wait for it to close.
        for (node, record) in self.present() {
            if self.has_open_folder(record) && record.failure.is_none() {
                return DataGate::Closing(node);
            }
        }

        if let Some(gate) = self.conversion_gate.or_else(|| self.synchronous_gate()) {
            return gate;
        }

        let Some(primary) = self.primary else {
            return self.importer.map_or(DataGate::Open, DataGate::Awaits);
        };
        let node = primary.node;

        let is_present = self.view.roster.role(node).is_some() && self.is_present(node);
        if !is_present {
            return if self.may_continue_without(primary) {
                DataGate::Open
            } else {
                DataGate::Awaits(node)
            };
        }

        // After a network split, we may hear of the primary from a third member first. Wait for the
        // primary's own record, which lists its snapshots.
        let Some(record) = self.record(node) else {
            return DataGate::Closing(node);
        };
        if record.primary.as_ref() != Some(primary) {
            return DataGate::Closing(node);
        }

        // If the folder is still open at this point, its snapshot has failed.
        if self.has_open_folder(record) {
            DataGate::Only(node)
        } else {
            DataGate::Open
        }
    }

    /// Whether `record` shows an open folder of the agent's data set.
    fn has_open_folder(&self, record: &DataRecord) -> bool {
        let Some(folder) = &record.folder else { return false };
        folder.is_open() && self.is_current(&folder.version)
    }

    /// Whether the present members have data from which the agent may continue, although `primary`
    /// is absent. In each state, `last` is the primary's last known version.
    fn may_continue_without(&self, primary: &Primary) -> bool {
        let LocalView { roster, membership, .. } = self.view;
        let is_member = roster.role(primary.node).is_some();

        match &primary.state {
            PrimaryState::Released(last) => self.latest_from(last).is_some(),
            // A later snapshot shows that the primary has run again since it was declared lost.
            PrimaryState::Lost(last) => self.latest_from(last).as_ref() == Some(last),
            // A primary that is still a member may have reopened the folder without our knowledge.
            PrimaryState::Closed(last) => !is_member && self.latest_from(last).is_some(),
            // The primary never closed its folder. If a person removed it from the cluster, its
            // loss is accepted; all members must be present, so that none hides newer data.
            PrimaryState::Open => {
                let all_present = roster.iter().all(|(member, _)| membership.is_present(member));
                !is_member && all_present && self.written_head().is_some()
            }
        }
    }

    /// Returns the data for a start from the head, regardless of the gate; `None` for an agent
    /// without data.
    #[must_use]
    pub fn start(&self) -> Option<DataStart> {
        self.start_from(self.head)
    }

    /// Returns the data with which an instance on `me` begins; `None` if it may not begin.
    #[must_use]
    pub fn start_on(&self, me: NodeId) -> Option<DataStart> {
        match self.gate() {
            DataGate::Open if self.originals_exclusion(me).is_some() => None,
            DataGate::Open => self.start(),
            DataGate::Only(node) if node == me => {
                let record = self.record(me)?;
                let version = &record.folder.as_ref()?.version;
                self.start_from(record.tips.iter().find(|tip| tip.version == *version))
            }
            DataGate::Only(_) | DataGate::Closing(_) | DataGate::Awaits(_) => None,
        }
    }

    /// Returns the data for a new instance on `me` that simply keeps using the folder that the
    /// previous instance left open; `None` if the folder has to be closed first.
    pub(crate) fn continuation_on(&self, me: NodeId) -> Option<DataStart> {
        let record = self.record(me)?;
        let folder = record.folder.as_ref()?;
        let holds_open_folder = folder.is_open() && self.primary?.node == me;
        if !holds_open_folder || self.is_being_replaced() || self.is_displaced(me) {
            return None;
        }

        self.start_from(record.tips.iter().find(|tip| tip.version == folder.version))
    }

    /// Describes a start from `snapshot`, or from an empty folder; `None` for an agent without
    /// data.
    fn start_from(&self, snapshot: Option<&DataSnapshot>) -> Option<DataStart> {
        let set = self.set?;
        let sources = match snapshot {
            Some(snapshot) => self.sources(&snapshot.version),
            None => Vec::new(),
        };
        let conflicts = self
            .conflicts()
            .filter(|tip| Some(*tip) != snapshot)
            .map(|tip| tip.change)
            .collect();

        Some(DataStart {
            snapshot: snapshot.cloned(),
            sources,
            predecessor: self.primary.cloned(),
            conflicts,
            ..DataStart::empty(set)
        })
    }

    /// Returns the primary if it is present and still has the folder, so that a start there copies
    /// nothing.
    #[must_use]
    pub fn home(&self) -> Option<NodeId> {
        let primary = self.primary?;
        let (node, record) = self.present().find(|(node, _)| *node == primary.node)?;
        let folder = record.folder.as_ref()?;

        if folder.primary.term == primary.term {
            Some(node)
        } else {
            None
        }
    }

    /// Whether the instance on `me` has to stop, because another node has become the primary or has
    /// data that prevails over ours.
    ///
    /// Stopping takes a final snapshot. Only then can the two sides be compared exactly, to decide
    /// which one the agent continues from.
    #[must_use]
    pub fn is_displaced(&self, me: NodeId) -> bool {
        let Some(record) = self.record(me) else { return false };
        let Some(folder) = &record.folder else { return false };
        if !folder.is_open() {
            return false;
        }

        let is_other_data_set = !self.is_current(&folder.version);
        let has_later_primary =
            self.primary.is_some_and(|primary| primary.term > folder.primary.term);
        let is_outranked = self.head.is_some_and(|head| {
            // The standby may publish a commit before this node does.
            let is_own_commit = (self.is_synchronous || head.is_commit)
                && (head.node, head.term) == (me, folder.primary.term)
                && head.version.descends_from(&folder.version);
            !is_own_commit && !folder.version.descends_from(&head.version)
        });
        let can_take_snapshot = record.failure.is_none();

        is_other_data_set || has_later_primary || (is_outranked && can_take_snapshot)
    }
}

/// Returns the latest primary of the data set `set` that any of the records names.
fn latest_primary<'a>(
    records: &[(NodeId, &'a DataRecord)],
    set: Option<DataSetId>,
) -> Option<&'a Primary> {
    let set = set?;

    let mut latest: Option<&'a Primary> = None;
    for &(_, record) in records {
        let folder_primary = record.folder.as_ref().map(|folder| &folder.primary);
        for primary in record.primary.iter().chain(folder_primary) {
            if primary.set == set && latest.is_none_or(|latest| primary.supersedes(latest)) {
                latest = Some(primary);
            }
        }
    }

    latest
}

/// Returns the member that imported the agent's initial data, if it has any. We may hear of the
/// agent before we hear of that data, and must not start it with an empty folder in the meantime.
fn importer_of(desired: &DesiredState<'_>, view: LocalView<'_>) -> Option<NodeId> {
    // A node that is alone has no records to wait for.
    let is_alone = view.roster.iter().nth(1).is_none();
    if !desired.intent.has_first_data || is_alone {
        return None;
    }

    let versions = versions_of(view.gossip, &desired.spec.name);
    let first = versions.first()?;

    // Replicas that were added later have no initial data.
    let existed_at_first =
        first.number == 1 && first.spec.instances().any(|instance| instance == desired.name);
    if !existed_at_first {
        return None;
    }

    Some(first.written.node)
}

/// Returns the data of an agent on `node`, as that node publishes it.
#[must_use]
pub fn data_record<'a>(
    gossip: &'a GossipState,
    node: NodeId,
    name: &Name,
) -> Option<&'a DataRecord> {
    match gossip.record_of(node, &NodeRecordKey::Data(name.clone()))? {
        NodeRecord::Data(record) => Some(record),
        _ => None,
    }
}

/// Returns the snapshots of an agent that people have discarded, oldest first.
pub(crate) fn discarded<'a>(gossip: &'a GossipState, name: &Name) -> &'a [Discarded] {
    match gossip.shared().get(&SharedKey::Discarded(name.clone())) {
        Some(SharedValue::Discarded(discarded)) => discarded,
        _ => &[],
    }
}
