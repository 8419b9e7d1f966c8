//! Groups the snapshots of a repository into runs, and finds each agent's backup as of a run.
//!
//! Sequence numbers give the order, because the clock of a writer may have been wrong.

use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

use covey_restic::Snapshot;
use covey_types::{
    Name, Wall,
    agent::{AgentSpec, Handoff},
};

use crate::{
    manifest::{ClusterManifest, SavedAgent},
    restore::view::{StoredAgent, StoredRun},
};

/// State of a cluster as of one run.
pub(crate) struct RunContents {
    pub(crate) run: StoredRun,
    /// Snapshots of the run, and the earlier ones of its writer; the newest first.
    pub(crate) history: Vec<Snapshot>,
    /// Ids of the snapshots that a check has found to lack data.
    pub(crate) affected: BTreeSet<String>,
    /// Newest snapshot of the cluster; `None` if it is missing or damaged.
    pub(crate) cluster: Option<(Snapshot, ClusterManifest)>,
    pub(crate) notes: Vec<String>,
    /// Reasons why the run cannot bring back the whole cluster.
    pub(crate) errors: Vec<String>,
}

/// Lists the runs, beginning with the default: the newest of a writer that has finished any run.
/// The runs of `own_writer` come before those of other such writers.
pub(super) fn list(snapshots: &[Snapshot], own_writer: Option<&str>) -> Vec<StoredRun> {
    let mut labels: Vec<_> = snapshots.iter().map(|snapshot| &snapshot.labels).collect();
    let ends = labels.iter().filter(|it| it.agent.is_none());
    let writers: BTreeSet<&String> = ends.map(|it| &it.writer).collect();
    labels.sort_by_key(|it| {
        let is_own = own_writer == Some(it.writer.as_str());
        Reverse((writers.contains(&it.writer), is_own, it.sequence, it.time_ms, it.run.clone()))
    });

    let mut runs = Vec::new();
    for run in labels.chunk_by(|a, b| a.run == b.run) {
        let Some(first) = run.first() else { continue };
        runs.push(StoredRun {
            id: first.run.clone(),
            writer: first.writer.clone(),
            time: Wall(first.time_ms),
            is_complete: run.iter().all(|it| it.complete)
                && run.iter().any(|it| it.agent.is_none()),
            is_damaged: false,
        });
    }
    runs
}

/// Returns [`RunContents::history`].
pub(super) fn history(snapshots: &[Snapshot], run: &StoredRun) -> Vec<Snapshot> {
    let mut history = snapshots.to_vec();
    history.retain(|snapshot| snapshot.labels.writer == run.writer);
    history.sort_by_key(|Snapshot { labels, .. }| {
        Reverse((labels.sequence, labels.time_ms, labels.complete, labels.data_time_ms))
    });
    history
        .into_iter()
        .skip_while(|snapshot| snapshot.labels.run != run.id)
        .collect()
}

impl RunContents {
    /// Returns the agents that the cluster had.
    pub(crate) fn saved_agents(&self) -> &[SavedAgent] {
        self.cluster.as_ref().map_or(&[], |(_, manifest)| &manifest.agents)
    }

    /// Returns `true` if the run was meant to write snapshots of this agent.
    pub(crate) fn has_files_of(&self, spec: &AgentSpec) -> bool {
        let lacks_states = self
            .cluster
            .as_ref()
            .is_some_and(|(_, manifest)| !manifest.has_states);
        if lacks_states && spec.handoff.state {
            return AgentSpec { handoff: Handoff::default(), ..spec.clone() }.has_files();
        }
        spec.has_files()
    }

    /// Returns the newest snapshot of an agent or a replica.
    pub(crate) fn newest(&self, name: &Name) -> Option<&Snapshot> {
        self.history
            .iter()
            .find(|it| it.labels.agent.as_deref() == Some(name.as_str()))
    }

    /// Returns the newest complete snapshot of the same data as `snapshot`.
    pub(crate) fn last_complete(&self, snapshot: &Snapshot) -> Option<&Snapshot> {
        self.history.iter().find(|Snapshot { labels, .. }| {
            labels.complete
                && labels.agent == snapshot.labels.agent
                && labels.data_set == snapshot.labels.data_set
        })
    }

    /// Returns `true` if a snapshot is complete, and not known to be damaged.
    pub(crate) fn is_whole(&self, snapshot: &Snapshot) -> bool {
        snapshot.labels.complete && !self.affected.contains(&snapshot.id)
    }

    /// Returns the sentences for a snapshot that is older than the run, partial or damaged.
    pub(crate) fn warning(&self, snapshot: &Snapshot) -> Option<String> {
        let labels = &snapshot.labels;
        let extent = match (labels.run == self.run.id, labels.complete) {
            (true, true) => None,
            (true, false) => Some("Its backup is partial: some files are missing or out of date."),
            (false, true) => {
                Some("Its files are from an earlier backup, because this one missed it.")
            }
            (false, false) => Some("Its files are from an earlier backup, which is partial."),
        };
        let live = labels.live.then_some(
            "Its files were copied without a snapshot, so a database may be inconsistent. If it is, \
             choose an earlier backup.",
        );
        let damage = self
            .affected
            .contains(&snapshot.id)
            .then_some("The last check found that some of its files can't be restored.");

        let sentences = Vec::from_iter([extent, live, damage].into_iter().flatten());
        (!sentences.is_empty()).then(|| sentences.join(" "))
    }

    /// Lists the agents and replicas by name, including removed ones.
    pub(crate) fn agents(&self) -> Vec<StoredAgent> {
        let mut agents = BTreeMap::new();
        for SavedAgent { spec, .. } in self.saved_agents() {
            let has_files = self.has_files_of(spec);
            for name in spec.instances() {
                let row = match has_files.then(|| self.newest(&name)).flatten() {
                    Some(snapshot) => self.row(name.clone(), snapshot),
                    None => StoredAgent {
                        name: name.clone(),
                        snapshot: None,
                        time: self.run.time,
                        size: 0,
                        is_removed: false,
                        warning: has_files.then(|| "No backup has its files.".to_owned()),
                    },
                };
                agents.insert(name, row);
            }
        }

        // An agent that the cluster's snapshot lacks was removed, unless its own snapshot is newer.
        let listed_at = self.cluster.as_ref().map(|(snapshot, _)| snapshot.labels.sequence);
        for snapshot in &self.history {
            let Some(Ok(name)) = snapshot.labels.agent.as_deref().map(Name::new) else {
                continue;
            };

            let mut row = self.row(name.clone(), snapshot);
            row.is_removed = match listed_at {
                Some(sequence) => snapshot.labels.sequence <= sequence,
                None => snapshot.labels.run != self.run.id,
            };
            if row.is_removed && self.is_whole(snapshot) {
                row.warning = None;
            }
            agents.entry(name).or_insert(row);
        }
        agents.into_values().collect()
    }

    fn row(&self, name: Name, snapshot: &Snapshot) -> StoredAgent {
        StoredAgent {
            name,
            snapshot: Some(snapshot.id.clone()),
            time: Wall(snapshot.labels.data_time_ms),
            size: snapshot.bytes,
            is_removed: false,
            warning: self.warning(snapshot),
        }
    }
}

#[cfg(test)]
mod tests {
    use covey_restic::Labels;
    use serde_json::json;

    use super::*;

    #[test]
    fn default_run_follows_the_sequence_and_skips_a_writer_that_never_finished() {
        let snapshots =
            [snapshot("a", 1, None), snapshot("b", 2, None), snapshot("c", 3, Some("wiki"))];

        assert_eq!(list(&snapshots, None)[0].id, "b2");
        assert_eq!(list(&snapshots, Some("a"))[0].id, "a1");
    }

    #[test]
    fn interrupted_run_has_the_last_backup_of_each_agent() {
        let snapshots = [
            snapshot("a", 1, Some("gone")),
            snapshot("a", 2, Some("wiki")),
            snapshot("a", 2, None),
            snapshot("b", 3, Some("wiki")),
            snapshot("a", 4, Some("new")),
        ];
        let spec = json!({ "name": "wiki", "data": {}, "runtime": { "kind": "program", "command": ["true"] } });
        let agents = json!([{ "spec": spec, "should_run": true, "stopped_services": [] }]);
        let manifest = ClusterManifest {
            agents: serde_json::from_value(agents).unwrap(),
            ..ClusterManifest::default()
        };
        let run = list(&snapshots, None).remove(0);
        let contents = RunContents {
            history: history(&snapshots, &run),
            run,
            affected: BTreeSet::new(),
            cluster: Some((snapshots[2].clone(), manifest)),
            notes: Vec::new(),
            errors: Vec::new(),
        };

        let [gone, new, wiki] = contents.agents().try_into().unwrap();

        assert!(!contents.run.is_complete && gone.is_removed && !new.is_removed);
        assert_eq!(wiki.snapshot.as_deref(), Some("a2"));
        assert!(wiki.warning.is_some() && new.warning.is_none());
    }

    #[test]
    fn only_a_backup_with_states_misses_the_snapshot_of_a_state() {
        let snapshots = [snapshot("a", 1, None)];
        let spec = json!({
            "name": "tally", "handoff": { "state": true, "checkpoint_ms": 1_000 },
            "runtime": { "kind": "builtin", "agent": "counter" },
        });
        let mut manifest = serde_json::to_value(ClusterManifest::default()).unwrap();
        manifest["agents"] = json!([{ "spec": spec, "should_run": true, "stopped_services": [] }]);
        manifest.as_object_mut().unwrap().remove("has_states");
        let former: ClusterManifest = serde_json::from_value(manifest).unwrap();
        let present = ClusterManifest { has_states: true, ..former.clone() };

        let is_missed = [former, present].map(|manifest| {
            let contents = RunContents {
                history: snapshots.to_vec(),
                run: list(&snapshots, None).remove(0),
                affected: BTreeSet::new(),
                cluster: Some((snapshots[0].clone(), manifest)),
                notes: Vec::new(),
                errors: Vec::new(),
            };
            contents.agents()[0].warning.is_some()
        });

        assert_eq!(is_missed, [false, true]);
    }

    /// Returns a snapshot of a writer whose clock runs backwards.
    fn snapshot(writer: &str, sequence: u64, agent: Option<&str>) -> Snapshot {
        let mut snapshot = Snapshot::default();
        snapshot.id = format!("{writer}{sequence}");
        snapshot.labels = Labels {
            writer: writer.to_owned(),
            run: snapshot.id.clone(),
            sequence,
            agent: agent.map(str::to_owned),
            complete: true,
            time_ms: 100 - sequence,
            ..Labels::default()
        };
        snapshot
    }
}
