//! Notices saves by polling the size and time of files.
//!
//! Polling by path works the same on every system and on network drives, and also when an editor
//! saves by renaming a new file over the old one.

use std::{
    collections::BTreeMap,
    env,
    fs::Permissions,
    path::PathBuf,
    time::{Duration, Instant, SystemTime},
};

use covey_node::control::{Sources, changed_paths};
use tokio::time::sleep;

/// Pause between two scans. An editor's "save all", with a formatter, usually takes less.
const INTERVAL: Duration = Duration::from_millis(200);
/// Least ratio of a pause to a scan, so that a huge folder takes at most a fifth of one CPU.
const PAUSE_PER_SCAN: u32 = 4;

#[derive(Clone, Debug, PartialEq, Eq)]
struct FileStamp {
    len: u64,
    modified: Option<SystemTime>,
    permissions: Permissions,
}

#[derive(Debug, Default)]
pub(super) struct WatchedFiles {
    /// Sources of all versions so far. A deleted file stays here, because it may come back.
    sources: Sources,
    /// Files as they were last sent.
    sent: BTreeMap<PathBuf, FileStamp>,
    /// Files at the latest scan.
    latest: BTreeMap<PathBuf, FileStamp>,
    scan_time: Duration,
}

impl WatchedFiles {
    /// Watches further sources, whose present contents count as sent.
    pub(super) fn add(&mut self, mut sources: Sources) {
        // Known files keep their stamps, so that a save since the latest scan is not missed.
        sources.paths.retain(|path| self.sources.paths.insert(path.clone()));
        sources
            .script_folders
            .retain(|path| self.sources.script_folders.insert(path.clone()));

        for (path, stamp) in stamps(&sources) {
            self.sent.entry(path).or_insert(stamp);
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.sent.is_empty()
    }

    /// Pauses and scans. Returns `true` if there are changes to send.
    pub(super) async fn poll(&mut self) -> bool {
        sleep(INTERVAL.max(self.scan_time * PAUSE_PER_SCAN)).await;
        self.scan()
    }

    /// Returns the names of the changed files, which count as sent from now on.
    pub(super) fn take_changes(&mut self) -> Vec<String> {
        let base = env::current_dir().unwrap_or_default();
        let changes = changed_paths(&self.sent, &self.latest, &base);
        self.sent.clone_from(&self.latest);
        changes
    }

    /// Returns `true` once changed files look the same in two scans. A burst of saves, or a binary
    /// that the linker is still writing, thus becomes one update.
    fn scan(&mut self) -> bool {
        let start = Instant::now();
        let current = stamps(&self.sources);
        self.scan_time = start.elapsed();

        let has_settled = current == self.latest;
        self.latest = current;
        has_settled && self.latest != self.sent
    }
}

fn stamps(sources: &Sources) -> BTreeMap<PathBuf, FileStamp> {
    let mut stamps = BTreeMap::new();
    for (path, metadata) in sources.list() {
        let modified = metadata.modified().ok();
        stamps.insert(
            path,
            FileStamp { len: metadata.len(), modified, permissions: metadata.permissions() },
        );
    }
    stamps
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn burst_of_renamed_new_and_deleted_files_is_one_change() {
        let folder = tempfile::tempdir().unwrap();
        let [saved, deleted, new] = ["a", "b", "c"].map(|name| folder.path().join(name));
        fs::write(&saved, "").unwrap();
        fs::write(&deleted, "longer").unwrap();
        let mut files = WatchedFiles::default();
        files.add(Sources { paths: [folder.path().to_owned()].into(), ..Sources::default() });
        assert_eq!([files.scan(), files.scan()], [false, false]);

        fs::rename(&deleted, &saved).unwrap();
        assert!(!files.scan());
        fs::write(&new, "").unwrap();
        assert_eq!([files.scan(), files.scan()], [false, true]);

        assert_eq!(files.take_changes().len(), 3);
        assert!(!files.scan());
    }
}
