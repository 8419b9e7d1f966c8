//! Maps: batches of jobs that run one command for each of many inputs, like GNU parallel.
//!
//! Each map has a *runner* (`runner.rs`), which submits its jobs to the cluster, and an *owner*,
//! which creates the jobs when the runner asks for them and receives their results. A map or a job
//! is *open* until it has ended. There are two kinds of owner:
//!
//! - The owner of an *attached* map is a connected `covey map`, and the map ends with it.
//! - The owner of a *recorded* map is this node (`recorded.rs`), so the map continues without a
//!   client, and after a restart. The panel and `covey map --detach` start such maps.
//!
//! The cluster state has no maps. Each job names its position in a map, and every node derives the
//! progress from the jobs. Only the starting node records the inputs and their outcomes.

mod cancellation;
mod detached;
mod download;
mod expansion;
mod files;
mod plan;
mod recorded;
mod replacement;
mod runner;
mod screening;
mod script;
mod view;

pub(crate) use detached::JobOutcome;
pub use download::{Downloads, FetchPattern};
pub use expansion::{MapCommand, MapJob, split_input};
pub use files::{UploadRetries, check_paths, pack};
pub(crate) use plan::{MapPlan, PreparedJobs, find_inputs};
pub(crate) use runner::{EndedJob, JobSupply, MapChannels, MapEvent, MapOptions};
pub use view::{MapItemView, MapKind, MapView};

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    io::{self, Write as _},
    path::{Path, PathBuf},
    sync::Arc,
};

use covey_cluster_logic::tasks::TaskPhase;
use covey_net::Net;
use covey_os::{clock, folder, task::spawn_blocking};
use covey_raft::{ConsensusHandle, ProposeError};
use covey_types::NodeId;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tempfile::NamedTempFile;
use tokio::sync::watch;

use self::{runner::MapRunner, view::MapJobs};
use crate::{
    base::{Base, supervisor::Supervisor},
    jobs::Jobs,
};

/// Number of records above which the oldest ended maps are forgotten. With the largest maps,
/// the records then take about 100 MB.
const MAX_RECORDS: usize = 50;

/// Reason why a command or its files cannot become jobs. Nothing was started.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct JobSetupError(String);

/// Reason why a map was not started, read or changed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum MapError {
    /// The map is no longer retained, or never existed.
    #[error("there is no such job any more")]
    Unknown,
    /// The map is open or complete, or this node has no record of it.
    #[error(
        "you can resume a map only after it has ended with failed or cancelled jobs, and only if this \
         computer started it in the panel or with `--detach`"
    )]
    NotResumable,
    /// The map is open, or the panel of this node has not started it.
    #[error("you can run a job again after it has ended, on the computer whose panel started it")]
    NotRepeatable,
    /// This node has no record of the map, or has delivered its results to a folder.
    #[error("you can wait only for a map that this computer started with `covey map --detach`")]
    NotDetached,
    /// Files that a client has sent were evicted; the client has to send them again.
    #[error(
        "some of the sent files were deleted to make room: run `covey map` again without \
         `--detach`, or raise the setting `content.quota`"
    )]
    FilesEvicted,
    /// The node that submits the jobs of the map has not confirmed a cancellation.
    #[error(
        "the computer that started these jobs does not respond, and may start the remaining ones: \
         cancel them there"
    )]
    Unconfirmed,
    /// The record cannot be written; the remedy is free space on the disk.
    #[error("the job cannot be saved: {0}")]
    Disk(#[from] io::Error),
    /// The cluster state cannot be read.
    #[error(transparent)]
    State(#[from] ProposeError),
}

/// Maps of the cluster, and the runners of those that this node drives; cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct Maps {
    node: NodeId,
    net: Net,
    consensus: ConsensusHandle,
    supervisor: Supervisor,
    jobs: Jobs,
    /// Folder with one file for each record.
    folder: PathBuf,
    records: Arc<Mutex<BTreeMap<u64, MapRecord>>>,
    /// Signals each new outcome in a record.
    progress: watch::Sender<()>,
    /// Cancellation flag of each runner, by the id of its map.
    cancellations: Arc<Mutex<BTreeMap<u64, watch::Sender<bool>>>>,
    /// Id of the latest map of this node.
    last_id: Arc<Mutex<u64>>,
    /// Held while a record is written, so that an older version never replaces a newer version.
    disk: Arc<Mutex<()>>,
}

/// Map that continues without a client.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct MapRecord {
    plan: Arc<MapPlan>,
    /// Lowest job number of the current run. Jobs with lower numbers date from before the map was
    /// resumed, and are ignored.
    first_job: u64,
    is_cancelled: bool,
    /// Outcome of each input; `None` until it has one. A success is recorded only after its files
    /// have reached the results folder.
    outcomes: Vec<Option<MapItemView>>,
}

/// Loads the records in `folder`, and continues the open maps.
pub(crate) fn start(base: &Base, jobs: Jobs, folder: PathBuf) -> Maps {
    let records = load_all(&folder);
    let open_ids: Vec<u64> = records
        .iter()
        .filter(|(_, record)| record.is_open())
        .map(|(id, _)| *id)
        .collect();

    let last_id = records.keys().next_back().copied().unwrap_or(0);
    let maps = Maps {
        node: base.id,
        net: base.net.clone(),
        consensus: base.consensus.clone(),
        supervisor: base.supervisor.clone(),
        jobs,
        folder,
        last_id: Arc::new(Mutex::new(last_id)),
        records: Arc::new(Mutex::new(records)),
        progress: watch::Sender::new(()),
        cancellations: Arc::default(),
        disk: Arc::default(),
    };

    cancellation::serve(base, maps.clone());
    for id in open_ids {
        maps.spawn_runner(id);
    }

    maps
}

/// Reads all records. The folder does not exist until the first record is saved.
fn load_all(folder: &Path) -> BTreeMap<u64, MapRecord> {
    let Ok(entries) = fs::read_dir(folder) else {
        return BTreeMap::new();
    };
    entries.flatten().filter_map(|entry| load(&entry.path())).collect()
}

/// Reads the record in a file that is named after the id of its map.
fn load(path: &Path) -> Option<(u64, MapRecord)> {
    let file_name = path.file_name()?.to_str()?;
    let id = file_name.strip_suffix(".json")?.parse().ok()?;

    let result =
        fs::read(path).and_then(|bytes| serde_json::from_slice(&bytes).map_err(io::Error::other));
    match result {
        Ok(record) => Some((id, record)),
        Err(error) => {
            tracing::warn!(%error, path = %path.display(), "record of a map cannot be read");
            None
        }
    }
}

impl MapRecord {
    /// Whether some input has no outcome yet.
    fn is_open(&self) -> bool {
        self.outcomes.iter().any(Option::is_none)
    }

    fn unfinished_indexes(&self) -> BTreeSet<usize> {
        self.outcomes
            .iter()
            .enumerate()
            .filter(|(_, outcome)| outcome.is_none())
            .map(|(index, _)| index)
            .collect()
    }

    fn has_outcome(&self, state: TaskPhase) -> bool {
        self.outcomes.iter().flatten().any(|outcome| outcome.state == state)
    }

    fn can_repeat(&self) -> bool {
        !self.is_open() && self.plan.prepared.is_none()
    }

    fn can_resume(&self) -> bool {
        !self.is_open()
            && (self.has_outcome(TaskPhase::Failed) || self.has_outcome(TaskPhase::Cancelled))
    }
}

impl Maps {
    /// Creates the runner of a map whose owner is a client, and the client's ends of its channels.
    pub(crate) fn attach(&self, options: MapOptions) -> (MapRunner, MapChannels) {
        MapRunner::new(self, self.new_id(), options)
    }

    /// Starts a map, and returns its id. On return, the map survives a restart of the node.
    pub(crate) async fn add(&self, plan: MapPlan) -> Result<u64, MapError> {
        self.check_files(&plan).await?;

        let record = MapRecord {
            first_job: self.next_job()?,
            is_cancelled: false,
            outcomes: vec![None; plan.size()],
            plan: Arc::new(plan),
        };
        let id = self.new_id();
        self.records.lock().insert(id, record);

        if let Err(error) = self.save(id).await {
            self.records.lock().remove(&id);
            // The failed save may have left a file. Saving a record that no longer exists deletes
            // it.
            let _ = self.save(id).await;
            return Err(error.into());
        }

        self.spawn_runner(id);
        if let Some(oldest) = self.forget_oldest() {
            self.save_or_warn(oldest).await;
        }

        Ok(id)
    }

    /// Lists the maps of the cluster: the open ones first, then the newest.
    pub(crate) fn list(&self) -> Result<Vec<MapView>, MapError> {
        self.read(view::list)
    }

    /// Lists the jobs of a map, the failed ones first.
    pub(crate) fn items(&self, id: u64) -> Result<Vec<MapItemView>, MapError> {
        self.read(|maps| maps.get(&id).map(MapJobs::item_views))?
            .ok_or(MapError::Unknown)
    }

    /// Returns the jobs of a map that have not ended.
    pub(crate) fn open_jobs(&self, id: u64) -> Result<Vec<u64>, MapError> {
        self.read(|maps| maps.get(&id).map(MapJobs::open_jobs))?
            .ok_or(MapError::Unknown)
    }

    /// Runs the failed and the cancelled jobs of an ended map again.
    pub(crate) async fn resume(&self, id: u64) -> Result<(), MapError> {
        let plan = self.record(id).ok_or(MapError::NotResumable)?.plan;
        self.check_files(&plan).await?;

        let first_job = self.next_job()?;
        let is_resumed = self.update(id, |record| {
            if !record.can_resume() {
                return false;
            }

            record.first_job = first_job;
            record.is_cancelled = false;
            // Clear every outcome that is not a success, so that its input runs again.
            for outcome in &mut record.outcomes {
                outcome.take_if(|outcome| outcome.state != TaskPhase::Done);
            }
            true
        });
        if is_resumed != Some(true) {
            return Err(MapError::NotResumable);
        }

        self.spawn_runner(id);
        self.save_or_warn(id).await;
        Ok(())
    }

    /// Returns the plan of an ended map, for another run.
    pub(crate) fn plan_to_repeat(&self, id: u64) -> Result<MapPlan, MapError> {
        match self.record(id) {
            Some(record) if record.can_repeat() => Ok(MapPlan::clone(&record.plan)),
            _ => Err(MapError::NotRepeatable),
        }
    }

    fn spawn_runner(&self, id: u64) {
        let maps = self.clone();
        let run = move || recorded::run(maps.clone(), id);
        self.supervisor.spawn(self.supervisor.supervise("map", run));
    }

    /// Returns a new map id: the current time in milliseconds, or the last id plus one if that is
    /// larger.
    fn new_id(&self) -> u64 {
        let mut last_id = self.last_id.lock();
        *last_id = clock::wall().0.max(*last_id + 1);
        *last_id
    }

    fn record(&self, id: u64) -> Option<MapRecord> {
        self.records.lock().get(&id).cloned()
    }

    /// Returns the number that the cluster will give to the next job.
    fn next_job(&self) -> Result<u64, ProposeError> {
        let group = self.consensus.group().ok_or(ProposeError::NoLeader)?;
        Ok(group.read_tasks(|state| state.tasks().next_id()))
    }

    /// Reads all maps, by id.
    fn read<T>(&self, read: impl FnOnce(&BTreeMap<u64, MapJobs<'_>>) -> T) -> Result<T, MapError> {
        let group = self.consensus.group().ok_or(ProposeError::NoLeader)?;
        let records = self.records.lock();
        Ok(group.read_tasks(|state| read(&view::collect(state, &records))))
    }

    /// Changes a record in memory; returns `None` if there is no such record.
    fn update<T>(&self, id: u64, change: impl FnOnce(&mut MapRecord) -> T) -> Option<T> {
        self.records.lock().get_mut(&id).map(change)
    }

    /// If there are more than [`MAX_RECORDS`] records, removes the oldest ended one from memory,
    /// and returns its id.
    fn forget_oldest(&self) -> Option<u64> {
        let mut records = self.records.lock();
        if records.len() <= MAX_RECORDS {
            return None;
        }

        // Ids are times, so the first ended record is the oldest.
        let (&oldest, _) = records.iter().find(|(_, record)| !record.is_open())?;
        records.remove(&oldest);
        Some(oldest)
    }

    /// Writes a record to its file, or deletes the file if the record no longer exists. Also
    /// protects the map's input files from eviction while it is open, and releases them afterwards.
    async fn save(&self, id: u64) -> io::Result<()> {
        let maps = self.clone();
        spawn_blocking(move || maps.save_blocking(id))
            .await
            .map_err(io::Error::other)?
    }

    fn save_blocking(&self, id: u64) -> io::Result<()> {
        // The record is read under this lock, so that the last write has the newest version.
        let _writing = self.disk.lock();
        let path = self.folder.join(format!("{id}.json"));
        let Some(record) = self.record(id) else {
            // Passing no plan releases the input files.
            self.keep_files(id, None)?;
            return fs::remove_file(path);
        };

        folder::create_private(&self.folder)?;
        let mut file = NamedTempFile::new_in(&self.folder)?;
        file.write_all(&serde_json::to_vec(&record)?)?;
        file.as_file().sync_all()?;
        file.persist(path)?;
        folder::sync(&self.folder)?;

        let open_plan = if record.is_open() { Some(&*record.plan) } else { None };
        self.keep_files(id, open_plan)
    }

    /// Saves progress, and only logs a failure. At worst a restart then repeats some work; no
    /// result is lost.
    async fn save_or_warn(&self, id: u64) {
        if let Err(error) = self.save(id).await {
            tracing::warn!(%error, map = id, "progress of a map cannot be saved");
        }
    }
}
