//! Snapshots, and Covey's labels on them.

use std::collections::BTreeMap;

use rayon::iter::{IntoParallelIterator as _, ParallelIterator as _};
use rustic_core::{
    Id, StringList, TreeId,
    jiff::{Timestamp, tz::TimeZone},
    repofile::SnapshotFile,
};

use crate::{Repository, backend::in_pool, error::Result, files::Fetched, storage::FileKind};

/// Origin and meaning of a snapshot. They are stored as tags, which `restic copy` preserves.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Labels {
    /// Identity of the cluster that wrote the snapshot.
    pub writer: String,
    pub run: String,
    /// Number of the run. It orders runs whatever the clocks say.
    pub sequence: u64,
    /// Name of the agent; `None` for the snapshot of the cluster.
    pub agent: Option<String>,
    /// Distinguishes the series of snapshots of one agent, such as those of its replicas.
    pub data_set: String,
    pub complete: bool,
    /// `true` if the data folder was read while in use, so that its files are not of one instant.
    pub live: bool,
    /// Start of the run, in milliseconds since the Unix epoch.
    pub time_ms: u64,
    /// Time of the data, in milliseconds since the Unix epoch.
    pub data_time_ms: u64,
}

impl Labels {
    /// Returns the key that successive snapshots of the same data share.
    pub(crate) fn series(&self) -> (Option<&str>, &str) {
        (self.agent.as_deref(), &self.data_set)
    }

    pub(crate) fn time(&self) -> Timestamp {
        let milliseconds = self.time_ms.try_into().unwrap_or_default();
        Timestamp::from_millisecond(milliseconds).unwrap_or_default()
    }

    pub(crate) fn write_to(&self, file: &mut SnapshotFile) {
        file.time = self.time().to_zoned(TimeZone::UTC);

        // `restic forget` groups snapshots by path, so each agent needs a path of its own.
        file.paths = StringList::default();
        file.paths
            .add(format!("/{}", self.agent.as_deref().unwrap_or_default()));

        let tags = &mut file.tags;
        tags.add(format!("covey:writer={}", self.writer));
        tags.add(format!("covey:run={}", self.run));
        tags.add(format!("covey:sequence={}", self.sequence));
        tags.add(format!("covey:data-set={}", self.data_set));
        tags.add(format!("covey:data-time={}", self.data_time_ms));
        tags.add(
            if self.complete {
                "covey:complete"
            } else {
                "covey:partial"
            }
            .to_owned(),
        );
        if self.live {
            tags.add("covey:live".to_owned());
        }
        if let Some(agent) = &self.agent {
            tags.add(agent.clone());
            tags.add(format!("covey:agent={agent}"));
        } else {
            tags.add("covey:cluster".to_owned());
        }
    }

    fn read_from(file: &SnapshotFile) -> Option<Self> {
        let mut values: BTreeMap<_, _> = file
            .tags
            .iter()
            .filter_map(|tag| tag.strip_prefix("covey:")?.split_once('='))
            .map(|(name, value)| (name, value.to_owned()))
            .collect();

        Some(Self {
            writer: values.remove("writer")?,
            run: values.remove("run")?,
            sequence: values.remove("sequence")?.parse().ok()?,
            agent: values.remove("agent"),
            data_set: values.remove("data-set")?,
            complete: file.tags.contains("covey:complete"),
            live: file.tags.contains("covey:live"),
            time_ms: file.time.timestamp().as_millisecond().try_into().ok()?,
            data_time_ms: values.remove("data-time")?.parse().ok()?,
        })
    }
}

/// A snapshot that Covey has published.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Snapshot {
    /// Restic's id, as 64 hexadecimal digits.
    pub id: String,
    pub labels: Labels,
    pub host: String,
    /// Number of files and links.
    pub files: u64,
    /// Total size of the files.
    pub bytes: u64,
    /// Space that the snapshot added to the repository.
    pub added_bytes: u64,
    pub(crate) tree: TreeId,
}

impl Snapshot {
    pub(crate) fn new(id: Id, labels: Labels, file: SnapshotFile) -> Self {
        let summary = file.summary.unwrap_or_default();
        Self {
            id: id.to_hex().to_string(),
            labels,
            host: file.hostname,
            files: summary.total_files_processed,
            bytes: summary.total_bytes_processed,
            added_bytes: summary.data_added_packed,
            tree: file.tree,
        }
    }
}

/// The snapshots of a repository.
#[derive(Clone, Debug, Default)]
pub struct SnapshotList {
    /// Snapshots of all Covey clusters, oldest run first.
    pub snapshots: Vec<Snapshot>,
    /// Ids of the snapshot files that are altered, unreadable, or in an unknown format.
    pub damaged: Vec<String>,
    /// Roots of the snapshots of other programs.
    pub(crate) foreign_trees: Vec<TreeId>,
}

impl Repository {
    /// Lists the snapshots, and writes nothing. A file that cannot be read counts as damaged, so
    /// that one bad sector prevents neither backups nor the restore of other snapshots.
    ///
    /// # Errors
    ///
    /// Returns an error if the target fails.
    pub fn snapshots(&self) -> Result<SnapshotList> {
        let listed = self.files.list(FileKind::Snapshot)?;
        let fetched: Vec<(Id, Option<Fetched<SnapshotFile>>)> = in_pool(|| {
            listed
                .into_par_iter()
                .map(|(id, _)| Ok((id, self.fetch_snapshot(id)?)))
                .collect()
        })?;

        let mut list = SnapshotList::default();
        for (id, file) in fetched {
            match file {
                Some(Fetched::Intact(file)) => match Labels::read_from(&file) {
                    Some(labels) => list.snapshots.push(Snapshot::new(id, labels, file)),
                    None => list.foreign_trees.push(file.tree),
                },
                Some(Fetched::Altered(_)) | None => list.damaged.push(id.to_hex().to_string()),
                Some(Fetched::Missing) => {}
            }
        }
        list.snapshots
            .sort_by_key(|snapshot| (snapshot.labels.sequence, snapshot.labels.time_ms));
        Ok(list)
    }

    fn fetch_snapshot(&self, id: Id) -> Result<Option<Fetched<SnapshotFile>>> {
        self.if_readable(|| self.files.fetch_json(FileKind::Snapshot, id))
    }
}
