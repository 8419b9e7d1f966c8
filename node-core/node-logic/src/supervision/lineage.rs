//! Lineage of an agent's data across the members: the snapshot with which the agent continues, and
//! the preconditions of a start.

mod originals;

use covey_types::{
    agent::{AgentSpec, DataSetId, DataSnapshot, DataStart, Holder, HolderState, Version},
    ids::{Name, NodeId},
};

use crate::{
    gossip::GossipState,
    records::{DataRecord, Discarded, NodeRecord, NodeRecordKey, SharedKey, SharedValue},
    supervision::{
        DesiredState, LocalView, desired_state,
        placement::{Exclusion, PlacementCandidate},
        replacement::replacing_node,
        versions_of,
    },
};

/// Data of one agent, as the members publish it.
#[derive(Debug)]
pub struct Lineage<'a> {
    view: LocalView<'a>,
    /// Data set of the agent; `None` if no agent of this name has a data folder.
    set: Option<DataSetId>,
    /// Records of the members, also the last ones of absent members.
    records: Vec<(NodeId, &'a DataRecord)>,
    discarded: &'a [Discarded],
    holder: Option<&'a Holder>,
    /// Snapshots on present members from which no other one descends, of all data sets.
    tips: Vec<&'a DataSnapshot>,
    head: Option<&'a DataSnapshot>,
    /// Node that is ready to replace the files.
    replacing: Option<NodeId>,
    /// Member with the first files of the data set, while no record shows them.
    origin: Option<NodeId>,
    /// See [`AgentSpec::home_of_data`].
    original_node: Option<NodeId>,
}

/// Precondition of the start of an agent with data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DataGate {
    /// Any node may start from the head.
    Open,
    /// This holder has changes of which it cannot take a snapshot, so no other node may start.
    Only(NodeId),
    /// This present node has not reported the last snapshot of its folder yet.
    Closing(NodeId),
    /// This absent holder may have later data than any present member.
    Awaits(NodeId),
}

impl<'a> Lineage<'a> {
    /// Collects the records about an agent's data.
    #[must_use]
    pub fn of(name: &Name, view: LocalView<'a>) -> Self {
        let desired =
            desired_state(view.gossip, name).filter(|desired| desired.spec.data.is_some());
        let set = desired.as_ref().map(|desired| desired.intent.data_set);
        let record = |(node, _)| Some((node, data_record(view.gossip, node, name)?));
        let records: Vec<(NodeId, &DataRecord)> = view.roster.iter().filter_map(record).collect();
        let holder = records
            .iter()
            .flat_map(|(_, record)| {
                record.holder.iter().chain(record.folder.iter().map(|folder| &folder.holder))
            })
            .filter(|holder| Some(holder.set) == set)
            .reduce(|latest, holder| if holder.supersedes(latest) { holder } else { latest });
        let discarded = discarded(view.gossip, name);
        let mut lineage = Self {
            view,
            set,
            records,
            discarded,
            holder,
            tips: Vec::new(),
            head: None,
            replacing: None,
            original_node: desired.as_ref().and_then(|desired| desired.spec.home_of_data()),
            origin: desired.filter(|_| holder.is_none()).and_then(|desired| origin(&desired, view)),
        };
        lineage.tips = lineage.maximal_tips();
        let current_tips =
            lineage.tips.iter().copied().filter(|tip| lineage.is_current(&tip.version));
        // Precedence is not transitive, so a side that was set aside must not displace a third one.
        let is_overruled =
            |tip: &DataSnapshot| lineage.tips.iter().any(|other| other.overrules(tip));
        lineage.head = current_tips
            .filter(|tip| !is_overruled(tip))
            .reduce(|head, tip| if tip.prevails_over(head) { tip } else { head });
        lineage.replacing = replacing_node(name, &lineage, view);
        lineage
    }

    /// Returns the tips in an order that is the same on every node.
    fn maximal_tips(&self) -> Vec<&'a DataSnapshot> {
        let mut tips: Vec<&DataSnapshot> = Vec::new();
        for tip in self.present().flat_map(|(_, record)| &record.tips) {
            let is_covered = tips.iter().any(|listed_tip| listed_tip.includes(tip));
            if !is_covered && !self.is_discarded(&tip.version) {
                tips.retain(|listed_tip| !tip.version.descends_from(&listed_tip.version));
                tips.push(tip);
            }
        }
        tips.sort_by_key(|tip| (tip.term, tip.node, tip.change.writer));
        tips
    }

    /// Returns the latest holder that any member knows.
    #[must_use]
    pub fn holder(&self) -> Option<&'a Holder> {
        self.holder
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
        self.head.map(|head| head.version.clone()).or(self.set.map(Version::empty))
    }

    /// Excludes a candidate whose system differs from that of the head, unless `spec` lists its
    /// systems. Names, modes and formats of files differ between systems.
    #[must_use]
    pub fn system_exclusion(
        &self,
        spec: &AgentSpec,
        candidate: &PlacementCandidate<'_>,
    ) -> Option<Exclusion> {
        // A start that failed leaves an empty folder, which must not bind the agent.
        let os = self.head.filter(|head| head.files.count > 0)?.os.as_ref()?;
        let is_excluded = spec.placement.os.is_empty() && candidate.summary?.os != *os;
        is_excluded.then(|| Exclusion::DataSystem(os.clone()))
    }

    /// Returns the snapshots with changes that the head lacks.
    pub fn conflicts(&self) -> impl Iterator<Item = &'a DataSnapshot> {
        let other_tips = self.tips.iter().copied().filter(|tip| Some(*tip) != self.head);
        other_tips.filter(|tip| self.is_current(&tip.version))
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
        self.records.iter().copied().filter(|(node, _)| self.view.membership.is_present(*node))
    }

    /// Returns the patterns of the excluded files that members have set aside, also absent ones.
    pub(crate) fn stashed(&self) -> impl Iterator<Item = &'a String> {
        self.records.iter().flat_map(|&(_, record)| &record.stashed)
    }

    /// Returns the last known record of a member.
    #[must_use]
    pub fn record(&self, node: NodeId) -> Option<&'a DataRecord> {
        self.records.iter().find(|(member, _)| *member == node).map(|(_, record)| *record)
    }

    /// Returns the members, present or not, that store a version or a descendant of it.
    pub fn members_with(&self, version: &Version) -> impl Iterator<Item = NodeId> {
        let stores_version = |record: &DataRecord| {
            let mut tips = record.tips.iter().map(|tip| &tip.version);
            tips.any(|tip| tip.descends_from(version) && !self.is_discarded(tip))
        };
        self.records.iter().filter(move |(_, record)| stores_version(record)).map(|(node, _)| *node)
    }

    /// Like [`Self::members_with`], without the members whose copy is damaged.
    pub(crate) fn intact_copies(&self, version: &Version) -> impl Iterator<Item = NodeId> {
        self.members_with(version).filter(|node| {
            let mut tips = self.record(*node).into_iter().flat_map(DataRecord::intact_tips);
            tips.any(|tip| tip.version.descends_from(version))
        })
    }

    /// Returns a present member with a damaged copy of the head or of a conflict.
    pub(crate) fn damaged_member(&self) -> Option<NodeId> {
        let is_damaged = |record: &DataRecord| {
            let mut tips = self.head.into_iter().chain(self.conflicts());
            !record.damaged.is_empty()
                && tips.any(|tip| record.damaged.contains(&tip.files.content))
        };
        self.present().find(|(_, record)| is_damaged(record)).map(|(node, _)| node)
    }

    /// Returns the present members that store a version or a descendant of it.
    #[must_use]
    pub fn sources(&self, version: &Version) -> Vec<NodeId> {
        self.members_with(version).filter(|node| self.view.membership.is_present(*node)).collect()
    }

    /// Returns the latest version on a present member that contains `ancestor`.
    #[must_use]
    pub fn latest_from(&self, ancestor: &Version) -> Option<Version> {
        let sides = self.conflicts().filter(|side| side.precedence.edits.is_none());
        let tips = self.head.into_iter().chain(sides);
        let descendant = tips.map(|tip| &tip.version).find(|tip| tip.descends_from(ancestor));
        descendant.or(ancestor.is_empty().then_some(ancestor)).cloned()
    }

    /// Returns the precondition of a start (D1, D2).
    #[must_use]
    pub fn gate(&self) -> DataGate {
        self.replacing.map_or_else(|| self.holder_gate(), DataGate::Closing)
    }

    /// Returns `true` while no instance may run, because a node is ready to replace the files.
    pub(crate) fn is_being_replaced(&self) -> bool {
        self.replacing.is_some()
    }

    /// Returns the precondition of a new snapshot after the head.
    pub(crate) fn holder_gate(&self) -> DataGate {
        let is_open = |record: &DataRecord| {
            record
                .folder
                .as_ref()
                .is_some_and(|folder| folder.is_open() && self.is_current(&folder.version))
        };
        let closing_member =
            self.present().find(|(_, record)| is_open(record) && record.failure.is_none());
        if let Some((node, _)) = closing_member {
            return DataGate::Closing(node);
        }
        let Some(latest_holder @ Holder { node, state, .. }) = self.holder else {
            return self.origin.map_or(DataGate::Open, DataGate::Awaits);
        };
        let LocalView { roster, membership, .. } = self.view;
        let is_member = roster.role(*node).is_some();
        if is_member && membership.is_present(*node) {
            // After a split, another member may report the holder before its own record arrives.
            let is_up_to_date =
                |record: &&DataRecord| record.holder.as_ref() == Some(latest_holder);
            return match self.record(*node).filter(is_up_to_date) {
                None => DataGate::Closing(*node),
                Some(record) if is_open(record) => DataGate::Only(*node),
                Some(_) => DataGate::Open,
            };
        }
        let may_continue = match state {
            HolderState::Released(last) => self.latest_from(last).is_some(),
            // A later snapshot shows that the holder has run again since it was declared lost.
            HolderState::Lost(last) => self.latest_from(last).as_ref() == Some(last),
            HolderState::Closed(last) => !is_member && self.latest_from(last).is_some(),
            // The holder never closed its folder. If a person removed it from the cluster, its loss
            // is accepted; all members must be present, so that none hides newer data.
            HolderState::Open => {
                let all_present = roster.iter().all(|(member, _)| membership.is_present(member));
                !is_member && all_present && self.written_head().is_some()
            }
        };
        if may_continue { DataGate::Open } else { DataGate::Awaits(*node) }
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
            DataGate::Open => self.start().filter(|_| self.originals_exclusion(me).is_none()),
            DataGate::Only(node) if node == me => {
                let record = self.record(me)?;
                let version = &record.folder.as_ref()?.version;
                self.start_from(record.tips.iter().find(|tip| tip.version == *version))
            }
            DataGate::Only(_) | DataGate::Closing(_) | DataGate::Awaits(_) => None,
        }
    }

    /// Returns the data with which an instance on `me` continues in the open folder of its
    /// predecessor; `None` if the folder has to be closed first.
    pub(crate) fn continuation_on(&self, me: NodeId) -> Option<DataStart> {
        let record = self.record(me)?;
        let folder = record.folder.as_ref().filter(|folder| folder.is_open())?;
        if self.is_being_replaced() || self.is_displaced(me) || self.holder?.node != me {
            return None;
        }
        self.start_from(record.tips.iter().find(|tip| tip.version == folder.version))
    }

    fn start_from(&self, snapshot: Option<&DataSnapshot>) -> Option<DataStart> {
        Some(DataStart {
            snapshot: snapshot.cloned(),
            sources: snapshot.map(|snapshot| self.sources(&snapshot.version)).unwrap_or_default(),
            predecessor: self.holder.cloned(),
            conflicts: self
                .conflicts()
                .filter(|tip| Some(*tip) != snapshot)
                .map(|tip| tip.change)
                .collect(),
            ..DataStart::empty(self.set?)
        })
    }

    /// Returns the holder if it is present and still has the folder, so that a start there copies
    /// nothing.
    #[must_use]
    pub fn home(&self) -> Option<NodeId> {
        let holder = self.holder?;
        let (node, record) = self.present().find(|(node, _)| *node == holder.node)?;
        (record.folder.as_ref()?.holder.term == holder.term).then_some(node)
    }

    /// Returns `true` if the instance that runs on `me` has to stop, because it has a successor or
    /// other data prevails over its last snapshot.
    ///
    /// The snapshot taken after its end then decides where the agent continues (D3).
    #[must_use]
    pub fn is_displaced(&self, me: NodeId) -> bool {
        let Some(record) = self.record(me) else { return false };
        let Some(folder) = record.folder.as_ref().filter(|folder| folder.is_open()) else {
            return false;
        };
        let is_outranked =
            self.head.is_some_and(|head| !folder.version.descends_from(&head.version));
        !self.is_current(&folder.version)
            || self.holder.is_some_and(|holder| holder.term > folder.holder.term)
            || is_outranked && record.failure.is_none()
    }
}

/// Returns the member that gave an agent its first files. Its record may arrive after the agent.
fn origin(desired: &DesiredState<'_>, view: LocalView<'_>) -> Option<NodeId> {
    // A node that is alone has all records.
    if !desired.intent.has_first_data || view.roster.iter().nth(1).is_none() {
        return None;
    }

    // Replicas that were added later have no first files.
    let versions = versions_of(view.gossip, &desired.spec.name);
    let first = versions.first().filter(|first| {
        first.number == 1 && first.spec.instances().any(|instance| instance == desired.name)
    })?;
    Some(first.written.node)
}

/// Returns the data of an agent on `node`, as that node publishes it.
#[must_use]
pub fn data_record<'a>(
    gossip: &'a GossipState,
    node: NodeId,
    name: &Name,
) -> Option<&'a DataRecord> {
    let value = gossip.record_of(node, &NodeRecordKey::Data(name.clone()))?;
    if let NodeRecord::Data(record) = value { Some(record) } else { None }
}

/// Returns the snapshots of an agent that people have discarded, oldest first.
pub(crate) fn discarded<'a>(gossip: &'a GossipState, name: &Name) -> &'a [Discarded] {
    match gossip.shared().get(&SharedKey::Discarded(name.clone())) {
        Some(SharedValue::Discarded(discarded)) => discarded,
        Some(_) | None => &[],
    }
}
