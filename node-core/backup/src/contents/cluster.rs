//! Snapshot of what people have set up in the cluster, apart from the files of agents.
//!
//! Everything is read from this node's own copy, so a backup needs no majority. Identities and
//! work in progress are left out, because they mean nothing to another cluster.

use std::{sync::Arc, time::Duration};

use covey_cluster_logic::cluster_state::ClusterState;
use covey_node::{NodeHandle, former_cluster::ArchivedGroup, operations};
use covey_node_logic::{
    Node,
    crdt::CrdtScope,
    records::{SharedKey, SharedValue, UsageDate},
};
use covey_os::clock;
use covey_restic::{Labels, Writer};

use super::{ContentsError, Draft, SavedSnapshot, addresses, state};
use crate::{
    layout,
    manifest::{ClusterManifest, FORMAT, SavedAllowance},
    source::SourceTree,
};

/// State that no backup has.
const ALWAYS_LEFT_OUT: [&str; 3] = [
    "Computers and their own options, such as labels, paired phones and the keys of AI \
     assistants, aren't in the backup. Pair them and set them up again.",
    "Logs, activity, earlier versions, unfinished jobs, reservations and credits aren't in the \
     backup.",
    "Neither are invites, join keys, the token for metrics, dismissed problems, frozen placement, \
     registered names and groups, locks, running workflows, open questions, leftover files, or \
     the archives of former clusters.",
];

/// Writes the snapshot that ends a run.
pub(crate) async fn back_up_cluster(
    node: &NodeHandle,
    writer: &Arc<Writer>,
    labels: Labels,
) -> Result<SavedSnapshot, ContentsError> {
    let mut manifest = node.read(read_shared_values).await?;
    if let Ok(schedules) = operations::contents::schedules(node).await
        && let Some(group) = node.consensus().group()
    {
        manifest.schedules = schedules;
        group.read_local(|state| add_raft_state(&mut manifest, state));
    } else {
        let gap = "The settings and schedules are missing, because this computer has no copy of \
                   them yet. Switch your other computers on, and back up again.";
        manifest.gaps.push(gap.to_owned());
    }

    let mut draft = Draft::default();
    add_schedule_files(node, &mut manifest, &mut draft).await;
    draft.add_entries(layout::cluster_files(&manifest)?);

    let labels = Labels {
        agent: None,
        data_set: "cluster".to_owned(),
        data_time_ms: manifest.time.0,
        ..labels
    };
    draft.publish(writer, labels, manifest.gaps, manifest.left_out).await
}

fn read_shared_values(node: &Node) -> ClusterManifest {
    let mut manifest = ClusterManifest {
        format: FORMAT,
        time: clock::wall(),
        computers: state::computers(node),
        agents: node.specs().map(|spec| state::agent(node, spec)).collect(),
        has_states: true,
        options: node.backup_options(),
        counters: node.crdt_counters().collect(),
        variables: node.crdt_variables(CrdtScope::Global, usize::MAX),
        left_out: left_out(node),
        ..ClusterManifest::default()
    };
    manifest.secrets = state::secrets(node, |_| true, &mut manifest.gaps);
    addresses::save_cluster(node, &mut manifest);

    // A restore would make a void key valid again. The date only selects the usage.
    let keys = node.model_keys(UsageDate::default()).into_iter();
    manifest.model_keys = keys.filter(|key| !key.is_void).map(|state| state.key).collect();

    for entry in node.shared().iter() {
        if let (SharedKey::Namespace(name), SharedValue::Namespace(backend)) = entry {
            manifest.namespaces.insert(name.clone(), *backend);
        }
    }
    manifest
}

fn left_out(node: &Node) -> Vec<String> {
    let mut sentences = Vec::from(ALWAYS_LEFT_OUT.map(str::to_owned));
    if node.tls_authority().is_some() {
        let sentence = "The key for HTTPS isn't in the backup. After a restore, turn HTTPS on \
                        again, and install the new certificate on your devices.";
        sentences.push(sentence.to_owned());
    }

    for name in node.data_names() {
        if node
            .data_status(&name)
            .is_some_and(|status| !status.earlier.is_empty())
        {
            sentences.push(format!(
                "The data that you kept when you removed {name} gets no new backups. To save it, \
                 use `covey data get`."
            ));
        }
    }
    sentences
}

fn add_raft_state(manifest: &mut ClusterManifest, state: &ClusterState) {
    let group = ArchivedGroup::from(state);
    manifest.settings = group.settings;
    manifest.counters.extend(group.counters);
    manifest.variables.extend(group.variables);
    manifest.decisions = group.decisions;

    manifest.strategy = state.tasks().default_strategy();
    for (queue, strategy) in state.tasks().chosen() {
        manifest.queue_strategies.insert(queue.to_string(), strategy);
    }

    for view in state.market_state().allowances().views(state.clock(), &[]) {
        manifest.allowances.push(SavedAllowance {
            account: view.account,
            amount: view.amount,
            interval: Duration::from_millis(view.interval_ms),
        });
    }
}

async fn add_schedule_files(node: &NodeHandle, manifest: &mut ClusterManifest, draft: &mut Draft) {
    for schedule in &manifest.schedules {
        let Some(job) = &schedule.job else { continue };
        for tree in Vec::from_iter(job.files()) {
            let path = format!("{}/{tree}", layout::FILES);
            match SourceTree::open(node, tree).await {
                Ok(files) => {
                    draft.add_tree(&files, &path);
                    manifest.files.insert(tree, path);
                }
                Err(error) => manifest.gaps.push(format!(
                    "The files of the schedule {} are missing: {error}.",
                    schedule.name
                )),
            }
        }
    }
}
