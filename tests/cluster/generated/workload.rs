//! The program `agents/notes.py`, and the folder through which it takes orders and reports.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
    process::Command,
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use covey_history_checker::{Computer, Home, Write, WriteId};
use serde::{Deserialize, de::DeserializeOwned};
use tempfile::TempDir;

/// Part of its files that the program checks at each start.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Part {
    /// The database passes the integrity check of SQLite.
    Database,
    /// A file in the current folder has every note of the database.
    CurrentFolder,
    /// A key and a script have their access rights.
    Modes,
    /// The excluded file that the program wrote on this computer exists.
    ExcludedFile,
}

#[derive(Deserialize)]
struct DamageReport {
    part: Part,
    evidence: String,
    computer: Computer,
    /// Seconds since 1970.
    at: f64,
}

#[derive(Deserialize)]
struct WriteReport {
    id: WriteId,
    version: u32,
    computer: Computer,
    /// Seconds since 1970.
    at: f64,
}

/// Folder outside all disks of the cluster, with a folder of flags for each computer.
pub(super) struct Workload {
    folder: TempDir,
    start: SystemTime,
    taken_writes: usize,
    /// Times from which damage to a part is the wish of a person.
    waivers: BTreeMap<Part, Duration>,
}

impl Workload {
    pub(super) fn new(home: &Home) -> Self {
        let folder = tempfile::tempdir().unwrap();
        fs::write(folder.path().join("notes.py"), include_bytes!("../agents/notes.py")).unwrap();
        let workload =
            Self { folder, start: SystemTime::now(), taken_writes: 0, waivers: BTreeMap::new() };

        for computer in 0..home.computers {
            fs::create_dir(workload.flags_of(computer)).unwrap();
            workload.set_flag(computer, "broken", home.broken == Some(computer));
        }
        workload
    }

    pub(super) fn path(&self) -> &Path {
        self.folder.path()
    }

    /// Returns the time since the start, by the clock that the programs read too.
    pub(super) fn now(&self) -> Duration {
        self.start.elapsed().unwrap_or_default()
    }

    pub(super) fn set_flag(&self, computer: Computer, name: &str, is_set: bool) {
        let path = self.flags_of(computer).join(name);
        if path.exists() != is_set {
            if is_set {
                fs::write(path, "")
            } else {
                fs::remove_file(path)
            }
            .unwrap();
        }
    }

    /// Makes the next write add a large file.
    pub(super) fn order_upload(&self) {
        fs::write(self.path().join("upload"), "").unwrap();
    }

    /// Returns the port of a process; `None` until it has checked its files and listens.
    pub(super) fn port(&self, computer: Computer, pid: u64) -> Option<u16> {
        fs::read_to_string(self.flags_of(computer).join(format!("port-{pid}")))
            .ok()?
            .parse()
            .ok()
    }

    pub(super) fn take_writes(&mut self) -> Vec<Write> {
        let reports = self.reports("writes").split_off(self.taken_writes);
        self.taken_writes += reports.len();

        let to_write = |WriteReport { id, version, computer, at }| Write {
            id,
            computer,
            version,
            at: self.time_of(at),
        };
        reports.into_iter().map(to_write).collect()
    }

    /// Returns the writes in a copy of the data folder; `None` if its database is damaged.
    pub(super) fn read_copy(&self, folder: &Path) -> Option<Vec<WriteId>> {
        let mut python = Command::new("python3");
        python.arg("-S").arg(self.path().join("notes.py")).arg(folder);
        serde_json::from_slice(&python.output().unwrap().stdout).ok()
    }

    /// Ignores later damage to a part.
    pub(super) fn waive(&mut self, part: Part) {
        let now = self.now();
        self.waivers.entry(part).or_insert(now);
    }

    /// Returns a line about the first damage to each part.
    pub(super) fn damage(&self) -> Vec<String> {
        let mut lines = BTreeMap::new();
        for DamageReport { part, evidence, computer, at } in self.reports("damage") {
            let at = self.time_of(at);
            if self.waivers.get(&part).is_none_or(|since| at < *since) {
                let line = format!("{part:?}: on computer {computer} after {at:.1?}: {evidence}");
                lines.entry(part).or_insert(line);
            }
        }
        lines.into_values().collect()
    }

    fn reports<T: DeserializeOwned>(&self, name: &str) -> Vec<T> {
        let text = fs::read_to_string(self.path().join(name)).unwrap_or_default();
        let whole_lines = text.split_inclusive('\n').filter(|line| line.ends_with('\n'));
        whole_lines.map(|line| serde_json::from_str(line).unwrap()).collect()
    }

    fn time_of(&self, unix_seconds: f64) -> Duration {
        let time = UNIX_EPOCH + Duration::from_secs_f64(unix_seconds);
        time.duration_since(self.start).unwrap_or_default()
    }

    fn flags_of(&self, computer: Computer) -> PathBuf {
        self.path().join(computer.to_string())
    }
}
