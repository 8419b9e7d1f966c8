//! Agent with a data folder: a shell script that logs its starts and ends to a file outside the
//! folder.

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
    wait::{STEP_TIMEOUT, until},
};

/// Timeout of a snapshot or a move; long enough for the interval after a pause of three seconds.
const COPY_TIMEOUT: Duration = Duration::from_secs(330);
/// Polling interval for snapshots; shorter than the precision with which their ages are reported.
const CHECK_INTERVAL: Duration = Duration::from_millis(50);
/// Polling interval while traffic is counted, because each poll causes about 2 kB on loopback.
const QUIET_INTERVAL: Duration = Duration::from_secs(2);

/// Agent with a data folder.
#[derive(Debug)]
pub(crate) struct DataAgent<'a> {
    name: String,
    /// Node that receives the commands and queries.
    node: &'a Node,
    /// File with a line for each start and each end: the time in nanoseconds, and the folder.
    notes: PathBuf,
}

/// Snapshot on a second node.
#[derive(Clone, Debug)]
pub(super) struct CopiedSnapshot {
    /// Time of the snapshot, since the Unix epoch.
    pub(super) taken_at: Duration,
    /// Time for which the snapshot suspended the program.
    pub(super) pause: Duration,
    size: u64,
    /// Second node that holds the snapshot.
    standby: String,
}

impl<'a> DataAgent<'a> {
    /// Starts `script` in its data folder, on the first node.
    pub(crate) async fn start(
        site: &Site,
        nodes: &'a [Node],
        name: &str,
        script: &str,
    ) -> Result<Self, BenchError> {
        let node = nodes
            .first()
            .ok_or_else(|| BenchError::Ended { node: name.to_owned() })?;
        let notes = site.path().join(name).with_extension("notes");
        let script = format!(
            "note() {{ echo \"$(date +%s%N) $COVEY_DATA\" >> '{}'; }}\n\
             trap 'note; exit' TERM; note; cd \"$COVEY_DATA\"\n{script}",
            notes.display()
        );
        let start = ["start", name, "--on", node.id(), "--keep-data", "--", "sh", "-c", &script];
        node.covey(&start).await?;
        let agent = Self { name: name.to_owned(), node, notes };
        agent.await_notes(1, STEP_TIMEOUT).await?;
        Ok(agent)
    }

    /// Stops the agent.
    pub(crate) async fn stop(&self) -> Result<(), BenchError> {
        self.node.covey(&["stop", &self.name]).await.map(drop)
    }

    /// Moves a file or folder into the data folder.
    pub(crate) fn receive(&self, path: &Path) -> Result<(), BenchError> {
        let target = self.folder().join(path.file_name().unwrap_or_default());
        fs::rename(path, target).map_err(BenchError::io("move files"))
    }

    /// Overwrites `length` bytes in the middle of a file in the data folder. Returns the time on
    /// the shared clock after the write.
    pub(super) fn change(&self, file: &str, length: u64) -> Result<Duration, BenchError> {
        let change = || {
            let mut file = File::options().write(true).open(self.folder().join(file))?;
            file.seek(SeekFrom::Start(file.metadata()?.len() / 2))?;
            io::copy(&mut File::open("/dev/urandom")?.take(length), &mut file)
        };
        change()
            .map(|_| shared_now())
            .map_err(BenchError::io("change a file"))
    }

    /// Waits until a standby has a current snapshot, changes a file as [`change`](Self::change)
    /// does, and moves the agent to the standby at once. Returns the time during which no instance
    /// ran.
    pub(super) async fn move_after_change(
        &self,
        file: &str,
        length: u64,
    ) -> Result<Duration, BenchError> {
        let standby = self.snapshot_after(self.change(file, length)?, 0).await?.standby;
        let note_count = self.read_notes().len();
        self.change(file, length)?;
        self.node.covey(&["agent", "move", &self.name, &standby]).await?;
        // The move adds two notes: the end of the old instance, and the start of the new instance.
        let notes = self.await_notes(note_count + 2, COPY_TIMEOUT).await?;
        let time = |index: usize| notes.get(index).map(|(time, _)| *time).unwrap_or_default();
        Ok(time(note_count + 1).saturating_sub(time(note_count)))
    }

    /// Waits until a second node has a snapshot from after `time`, with at least `size` bytes.
    pub(super) async fn snapshot_after(
        &self,
        time: Duration,
        size: u64,
    ) -> Result<CopiedSnapshot, BenchError> {
        self.await_snapshot(CHECK_INTERVAL, |copy| copy.taken_at > time && copy.size >= size)
            .await
    }

    /// Waits with little traffic until a second node has a snapshot from after `time`.
    pub(super) async fn await_quietly(&self, time: Duration) -> Result<(), BenchError> {
        self.await_snapshot(QUIET_INTERVAL, |copy| copy.taken_at > time)
            .await
            .map(drop)
    }

    async fn await_snapshot(
        &self,
        interval: Duration,
        is_wanted: impl Fn(&CopiedSnapshot) -> bool,
    ) -> Result<CopiedSnapshot, BenchError> {
        until(format!("{} has another snapshot", self.name), COPY_TIMEOUT, async || {
            sleep(interval).await;
            let data = self.data().await?;
            CopiedSnapshot::from_json(&data)
                .filter(&is_wanted)
                .ok_or_else(|| data.to_string())
        })
        .await
    }

    /// Waits until the agent has a snapshot with at least `size` bytes, on any node.
    pub(crate) async fn await_local_snapshot(&self, size: u64) -> Result<(), BenchError> {
        self.local_snapshot_after(Duration::ZERO, size).await.map(drop)
    }

    /// Waits until any node has a snapshot from after `time`, with at least `size` bytes. Returns
    /// its time since the Unix epoch, and its pause.
    pub(super) async fn local_snapshot_after(
        &self,
        time: Duration,
        size: u64,
    ) -> Result<(Duration, Duration), BenchError> {
        until(format!("{} has a snapshot", self.name), COPY_TIMEOUT, async || {
            sleep(CHECK_INTERVAL).await;
            let data = self.data().await?;
            let number = |field| data.get(field).and_then(Value::as_u64).unwrap_or_default();

            let taken_at = Duration::from_millis(number("taken"));
            if taken_at <= time || number("size") < size {
                return Err(data.to_string());
            }
            Ok((taken_at, Duration::from_micros(number("pause_us"))))
        })
        .await
    }

    /// Returns the `data` field of the agent's row.
    async fn data(&self) -> Result<Value, String> {
        let agents = self.node.ask("agent.list", &json!({})).await;
        let agents = agents.map_err(|error| error.to_string())?;
        let rows = agents.as_array().map(Vec::as_slice).unwrap_or_default();
        let row = rows
            .iter()
            .find(|row| row.get("id").is_some_and(|id| *id == *self.name));
        row.and_then(|row| row.get("data"))
            .cloned()
            .ok_or_else(|| agents.to_string())
    }

    async fn await_notes(
        &self,
        count: usize,
        timeout: Duration,
    ) -> Result<Vec<(Duration, PathBuf)>, BenchError> {
        until(format!("{} starts", self.name), timeout, async || {
            sleep(CHECK_INTERVAL).await;
            let notes = self.read_notes();
            if notes.len() >= count {
                Ok(notes)
            } else {
                Err(format!("{notes:?}"))
            }
        })
        .await
    }

    /// Returns the folder of the latest instance.
    fn folder(&self) -> PathBuf {
        self.read_notes()
            .pop()
            .map_or_else(|| self.notes.clone(), |(_, folder)| folder)
    }

    fn read_notes(&self) -> Vec<(Duration, PathBuf)> {
        let note = |line: &str| {
            let (time, folder) = line.split_once(' ')?;
            Some((Duration::from_nanos(time.parse().ok()?), folder.into()))
        };
        fs::read_to_string(&self.notes)
            .unwrap_or_default()
            .lines()
            .filter_map(note)
            .collect()
    }
}

impl CopiedSnapshot {
    /// Parses the newest snapshot from the `data` field of an agent's row. Returns `None` if no
    /// second node has the snapshot.
    fn from_json(data: &Value) -> Option<Self> {
        let number = |field| data.get(field).and_then(Value::as_u64);
        Some(Self {
            taken_at: Duration::from_millis(number("taken")?),
            pause: Duration::from_micros(number("pause_us").unwrap_or_default()),
            size: number("size")?,
            standby: data.pointer("/nodes/0")?.as_str()?.to_owned(),
        })
    }
}
