//! Copies of the metric histories of other members, which are read while those members are off.
//!
//! The node that measured a history is its *owner*, and the two members that copy it are its
//! *keepers*. Every node works out from the member list which histories it has to keep, and pulls
//! the new bytes from their owners every ten seconds.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::PathBuf,
    time::Duration,
};

use covey_node_logic::{
    Node,
    metrics::Recorder,
    node::{NodeState, NodeView},
};
use covey_os::{task::spawn_blocking, volume};
use covey_types::{NodeId, certificate::Role};
use futures::future::join_all;

use super::history::MetricHistory;
use crate::{
    base::{Base, ticks::Ticks},
    rpc::NodeRpc,
};

/// Interval between two updates of a copy; an owner stores one new record in this time.
const INTERVAL: Duration = Duration::from_secs(Recorder::SLICE_SECONDS);
/// Copies of each history, so that one is left while two computers are off.
const KEEPERS: usize = 2;
/// Maximum number of exchanges with an owner per interval. They carry 8 MiB, which is a month of
/// metrics of a quiet computer.
const MAX_EXCHANGES: usize = 32;
/// Number of intervals, a day's worth, for which we keep a copy after other members have become its
/// keepers. A node that stands in every night for a sleeping computer thus need not download the
/// whole history each time.
const MAX_UNASSIGNED_INTERVALS: u32 = 8_640;
/// Copying pauses when the disk has less free space than this, well before the node's own stores
/// run out.
const MIN_FREE_BYTES: u64 = 16 * volume::MIN_FREE_BYTES;

/// Folder with one history for each copied member.
#[derive(Clone, Debug)]
pub(super) struct HistoryCopies(pub(super) PathBuf);

/// Member that is up, and may keep copies.
#[derive(Clone, Copy, Debug)]
struct KeeperCandidate {
    id: NodeId,
    is_portable: bool,
}

impl HistoryCopies {
    /// Returns the copy of a member's history, which may be empty.
    pub(super) fn of(&self, node: NodeId) -> MetricHistory {
        MetricHistory::new(self.folder_of(node))
    }

    fn folder_of(&self, node: NodeId) -> PathBuf {
        self.0.join(node.to_string())
    }

    /// Keeps the copies of `nodes`, and deletes all others.
    fn retain(&self, nodes: &[NodeId]) {
        let kept: BTreeSet<PathBuf> = nodes.iter().map(|node| self.folder_of(*node)).collect();
        let Ok(entries) = fs::read_dir(&self.0) else { return };

        for entry in entries.flatten() {
            let path = entry.path();
            if kept.contains(&path) {
                continue;
            }

            match fs::remove_dir_all(&path) {
                Ok(()) => tracing::debug!(path = %path.display(), "deleted a copy of metrics"),
                Err(error) => tracing::debug!(%error, "cannot delete a copy of metrics"),
            }
        }
    }

    /// Returns `false` if the disk is known to be short of space.
    fn has_room(&self) -> bool {
        // The folder does not exist before the first copy, so its parents are tried too.
        let room = self.0.ancestors().find_map(volume::room);
        room.is_none_or(|(free, _total)| free >= MIN_FREE_BYTES)
    }
}

/// Updates the copies that this node keeps, and deletes the others, until the node stops.
pub(super) async fn keep(base: Base, rpc: NodeRpc, copies: HistoryCopies) {
    let mut ticks = Ticks::new(INTERVAL, &base.inputs);
    // Owners whose copy was complete after the previous interval.
    let mut complete = BTreeSet::new();
    // For each member, how many intervals it has been online since we were last one of its keepers.
    let mut unassigned_intervals = BTreeMap::<NodeId, u32>::new();

    while ticks.next().await {
        let Ok(members) = base.requests.read(Node::nodes).await else {
            return;
        };
        let candidates: Vec<_> = members.iter().filter_map(candidate).collect();

        let mut owners = Vec::new();
        for member in members.iter().filter(|member| member.state == NodeState::Alive) {
            if keepers_of(member.id, &candidates).contains(&base.id) {
                unassigned_intervals.remove(&member.id);
                owners.push(member.id);
            } else {
                *unassigned_intervals.entry(member.id).or_default() += 1;
            }
        }

        // Delete the copies of former members, and those that we have not been responsible for in a
        // day.
        let mut kept: Vec<NodeId> = members.iter().map(|member| member.id).collect();
        kept.retain(|id| {
            unassigned_intervals
                .get(id)
                .is_none_or(|count| *count < MAX_UNASSIGNED_INTERVALS)
        });
        let folder = copies.clone();
        let has_room = spawn_blocking(move || {
            folder.retain(&kept);
            folder.has_room()
        });
        if !has_room.await.unwrap_or(false) {
            continue;
        }

        let updates = owners
            .into_iter()
            .map(|id| update(&rpc, id, copies.of(id), complete.contains(&id)));
        complete = join_all(updates).await.into_iter().flatten().collect();
    }
}

/// Updates our copy of `owner`'s history, and returns `owner` if the copy is then complete.
/// `is_complete` says whether it was complete last time, in which case only recent files are
/// compared.
async fn update(
    rpc: &NodeRpc,
    owner: NodeId,
    copy: MetricHistory,
    mut is_complete: bool,
) -> Option<NodeId> {
    for _ in 0..MAX_EXCHANGES {
        let reader = copy.clone();
        let query = spawn_blocking(move || reader.mirror_query(is_complete))
            .await
            .ok()?
            .ok()?;
        let update = rpc.query(owner, &query).await?;
        is_complete = update.is_complete;

        let writer = copy.clone();
        let result = spawn_blocking(move || writer.apply(&update)).await.ok()?;
        if let Err(error) = result {
            tracing::debug!(%owner, %error, "cannot copy metrics");
            return None;
        }

        if is_complete {
            return Some(owner);
        }
    }

    None
}

/// Returns `true` for this node, and for online members whose role is high enough that we trust
/// them to serve another member's metrics.
pub(crate) fn may_keep_copies(member: &NodeView) -> bool {
    member.this || (member.state == NodeState::Alive && member.role >= Role::Worker)
}

fn candidate(member: &NodeView) -> Option<KeeperCandidate> {
    if !may_keep_copies(member) {
        return None;
    }

    Some(KeeperCandidate { id: member.id, is_portable: member.portable })
}

/// Chooses the keepers of `owner`'s history: the members with the next higher ids, wrapping around.
/// Laptops are chosen only if there are too few stationary computers.
fn keepers_of(owner: NodeId, candidates: &[KeeperCandidate]) -> Vec<NodeId> {
    let mut others: Vec<_> = candidates.iter().filter(|other| other.id != owner).collect();
    // `false` sorts first, so the ids above the owner's id precede the ids that wrap around.
    others.sort_by_key(|other| (other.is_portable, other.id < owner, other.id));
    others.into_iter().take(KEEPERS).map(|keeper| keeper.id).collect()
}

#[cfg(test)]
mod tests {
    use covey_node_logic::metrics::MetricRecord;

    use super::*;

    #[test]
    fn two_other_members_keep_a_history_and_laptops_come_last() {
        let id = |number| NodeId([number; 32]);
        let all =
            [1, 2, 3, 4].map(|number| KeeperCandidate { id: id(number), is_portable: number == 1 });

        assert_eq!(keepers_of(id(3), &all), [id(4), id(2)]);
        assert_eq!(keepers_of(id(2), &all[..2]), [id(1)]);
        assert_eq!(keepers_of(id(1), &all[..1]), []);
    }

    #[test]
    fn copy_of_a_former_member_is_deleted() {
        let folder = tempfile::tempdir().unwrap();
        let copies = HistoryCopies(folder.path().to_owned());
        let nodes = [NodeId([1; 32]), NodeId([2; 32])];
        for node in nodes {
            copies.of(node).append(&MetricRecord::new(600)).unwrap();
        }

        copies.retain(&nodes[..1]);

        assert_eq!(nodes.map(|node| copies.of(node).end()), [Some(610), None]);
    }
}
