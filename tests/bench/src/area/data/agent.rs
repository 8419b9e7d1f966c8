//! Shell script with a data folder, which notes its starts and its ends in a file outside.

use std::{
    fs::{self, File},
    io::{self, Read as _, Seek as _, SeekFrom},
    path::{Path, PathBuf},
    time::Duration,
};

use serde_json::{Value, json};
use tokio::time::sleep;

use crate::{
    error::BenchError,
    machine::shared_now,
    node::Node,
    site::Site,
    wait::{PATIENCE, until},
};

/// Time limit of a snapshot, and of a move: the first has 2 GiB.
const COPY_TIMEOUT: Duration = Duration::from_secs(180);
/// Pause between two looks at the snapshots, below the precision of their ages.
const CHECK_INTERVAL: Duration = Duration::from_millis(50);
/// The same while traffic is counted: a look takes about 2 kB of loopback.
const QUIET_INTERVAL: Duration = Duration::from_secs(2);

/// Agent with a data folder.
#[derive(Debug)]
pub(super) struct DataAgent<'a> {
    name: String,
    /// Node that answers questions.
    node: &'a Node,
    /// File with a line for each start and each end: the time in nanoseconds, and the folder.
    notes: PathBuf,
}

/// Snapshot on a second node.
#[derive(Clone, Debug)]
pub(super) struct CopiedSnapshot {
    pub(super) taken: Duration,
    pub(super) pause: Duration,
    size: u64,
    standby: String,
}

impl<'a> DataAgent<'a> {
    /// Starts `script` in its data folder, on the first node.
    pub(super) async fn start(
        site: &Site,
        nodes: &'a [Node],
        name: &str,
        script: &str,
    ) -> Result<Self, BenchError> {
        let node = nodes.first().ok_or_else(|| BenchError::Ended { node: name.to_owned() })?;
        let notes = site.path().join(name).with_extension("notes");
        let script = format!(
            "note() {{ echo \"$(date +%s%N) $COVEY_DATA\" >> '{}'; }}\n\
             trap 'note; exit' TERM; note; cd \"$COVEY_DATA\"\n{script}",
            notes.display()
        );
        let start = ["start", name, "--on", node.id(), "--keep-data", "--", "sh", "-c", &script];
        node.covey(&start).await?;
        let agent = Self { name: name.to_owned(), node, notes };
        agent.await_notes(1, PATIENCE).await?;
        Ok(agent)
    }

    /// Stops the agent.
    pub(super) async fn stop(&self) -> Result<(), BenchError> {
        self.node.covey(&["stop", &self.name]).await.map(drop)
    }

    /// Moves a file or folder into the data folder.
    pub(super) fn receive(&self, path: &Path) -> Result<(), BenchError> {
        let target = self.folder().join(path.file_name().unwrap_or_default());
        fs::rename(path, target).map_err(BenchError::io("move files"))
    }

    /// Overwrites `length` bytes in the middle of a file in the data folder. Returns the time after that.
    pub(super) fn change(&self, file: &str, length: u64) -> Result<Duration, BenchError> {
        let change = || {
            let mut file = File::options().write(true).open(self.folder().join(file))?;
            file.seek(SeekFrom::Start(file.metadata()?.len() / 2))?;
            io::copy(&mut File::open("/dev/urandom")?.take(length), &mut file)
        };
        change().map(|_| shared_now()).map_err(BenchError::io("change a file"))
    }

    /// Waits for a current standby, changes a file as [`change`](Self::change) does, and moves the agent to
    /// the standby at once. Returns the time without an instance.
    pub(super) async fn move_after_change(
        &self,
        file: &str,
        length: u64,
    ) -> Result<Duration, BenchError> {
        let standby = self.snapshot_after(self.change(file, length)?, 0).await?.standby;
        let count = self.read_notes().len();
        self.change(file, length)?;
        self.node.covey(&["agent", "move", &self.name, &standby]).await?;
        let notes = self.await_notes(count + 2, COPY_TIMEOUT).await?;
        let time = |place: usize| notes.get(place).map(|(time, _)| *time).unwrap_or_default();
        Ok(time(count + 1).saturating_sub(time(count)))
    }

    /// Waits until a second node has a snapshot from after `time`, with at least `size` bytes.
    pub(super) async fn snapshot_after(
        &self,
        time: Duration,
        size: u64,
    ) -> Result<CopiedSnapshot, BenchError> {
        self.await_snapshot(CHECK_INTERVAL, |copy| copy.taken > time && copy.size >= size).await
    }

    /// Waits with little traffic until a second node has a snapshot from after `time`.
    pub(super) async fn await_quietly(&self, time: Duration) -> Result<(), BenchError> {
        self.await_snapshot(QUIET_INTERVAL, |copy| copy.taken > time).await.map(drop)
    }

    async fn await_snapshot(
        &self,
        interval: Duration,
        is_wanted: impl Fn(&CopiedSnapshot) -> bool,
    ) -> Result<CopiedSnapshot, BenchError> {
        until(format!("{} has another snapshot", self.name), COPY_TIMEOUT, async || {
            sleep(interval).await;
            let agents = self.node.ask("agent.list", &json!({})).await;
            let agents = agents.map_err(|error| error.to_string())?;
            let rows = agents.as_array().map(Vec::as_slice).unwrap_or_default();
            let row = rows.iter().find(|row| row.get("id").is_some_and(|id| *id == *self.name));
            let copy = row.and_then(|row| CopiedSnapshot::of(row.get("data")?));
            copy.filter(&is_wanted).ok_or_else(|| agents.to_string())
        })
        .await
    }

    async fn await_notes(
        &self,
        count: usize,
        within: Duration,
    ) -> Result<Vec<(Duration, PathBuf)>, BenchError> {
        until(format!("{} starts", self.name), within, async || {
            sleep(CHECK_INTERVAL).await;
            let notes = self.read_notes();
            if notes.len() >= count { Ok(notes) } else { Err(format!("{notes:?}")) }
        })
        .await
    }

    /// Returns the folder of the latest instance.
    fn folder(&self) -> PathBuf {
        self.read_notes().pop().map_or_else(|| self.notes.clone(), |(_, folder)| folder)
    }

    fn read_notes(&self) -> Vec<(Duration, PathBuf)> {
        let note = |line: &str| {
            let (time, folder) = line.split_once(' ')?;
            Some((Duration::from_nanos(time.parse().ok()?), folder.into()))
        };
        fs::read_to_string(&self.notes).unwrap_or_default().lines().filter_map(note).collect()
    }
}

impl CopiedSnapshot {
    /// Reads the newest snapshot of an agent; `None` if no second node has it.
    fn of(data: &Value) -> Option<Self> {
        let number = |field| data.get(field).and_then(Value::as_u64);
        Some(Self {
            taken: Duration::from_millis(number("taken")?),
            pause: Duration::from_micros(number("pause_us").unwrap_or_default()),
            size: number("size")?,
            standby: data.pointer("/nodes/0")?.as_str()?.to_owned(),
        })
    }
}
