//! Log files on the disk.
//!
//! There is one log for each agent and each node that ran it. A log consists of two files, its
//! *segments*. When the current segment is full, it replaces the older one.
//!
//! A segment has one line of JSON per log line. A log line is written again when its repeat count
//! grows. Segments are not synced, so a power failure may lose the last seconds and truncate a
//! line, which readers skip.

use std::{
    collections::BTreeSet,
    fs::{self, File, OpenOptions},
    io::{self, Read as _, Seek as _, SeekFrom, Write as _},
    path::{Path, PathBuf},
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use covey_os::{folder, volume};
use covey_types::{
    Name, NodeId, Wall,
    agent::{LogFilter, LogLine},
};

/// Maximum length of a segment, in bytes: about ten thousand lines, read within milliseconds.
pub(super) const SEGMENT_LEN: u64 = 1 << 20;
/// Disk space in bytes that even the smallest file takes on most volumes.
const BLOCK_SIZE: u64 = 4 << 10;
/// File extensions of the current segment, and of the previous, full one.
const SEGMENT_EXTENSIONS: [&str; 2] = ["log", "old"];

/// Log files in a folder; cheap to clone.
#[derive(Clone, Debug)]
pub(super) struct LogFiles {
    folder: PathBuf,
}

/// Segment on the disk.
#[derive(Debug)]
struct LogSegment {
    path: PathBuf,
    name: Name,
    node: NodeId,
}

/// Segment with the metadata that decides whether it is deleted to make room.
struct MeasuredSegment {
    segment: LogSegment,
    modified: SystemTime,
    /// Disk space in bytes.
    space: u64,
}

impl LogFiles {
    /// Maximum total length of all segments, in bytes. This holds the full logs of a hundred
    /// agents.
    pub(super) const MAX_LEN: u64 = 256 << 20;
    /// With fewer free bytes than this, no logs are written, so that the database and the Raft
    /// store can use the remaining space.
    const RESERVE: u64 = 4 * volume::MIN_FREE_BYTES;
    /// Retention of a removed agent's log, long enough to investigate its end.
    const RETENTION: Duration = Duration::from_hours(24);

    pub(super) fn new(folder: PathBuf) -> Self {
        Self { folder }
    }

    /// Appends whole lines to the log that an agent writes on a node.
    ///
    /// # Errors
    ///
    /// I/O errors; the lines are lost.
    pub(super) fn append(&self, name: &Name, node: NodeId, lines: &[u8]) -> io::Result<()> {
        folder::create_private(&self.folder)?;
        if volume::room(&self.folder).is_some_and(|(free, _)| free < Self::RESERVE) {
            return Err(io::ErrorKind::StorageFull.into());
        }

        let [path, old_path] = SEGMENT_EXTENSIONS.map(|extension| self.path(name, node, extension));
        let mut file = open_for_append(&path)?;
        let len = file.metadata()?.len();

        if len > 0 && len + lines.len() as u64 > SEGMENT_LEN {
            drop(file);
            fs::rename(&path, old_path)?;
            file = open_for_append(&path)?;
        } else if len > 0 {
            terminate_last_line(&mut file)?;
        }

        file.write_all(lines)
    }

    /// Returns the newest `max_lines` selected lines of an agent from all nodes; unreadable lines
    /// are omitted.
    pub(super) fn read(&self, name: &Name, max_lines: usize, filter: &LogFilter) -> Vec<LogLine> {
        let nodes: BTreeSet<NodeId> = self
            .segments()
            .into_iter()
            .filter(|segment| segment.name == *name)
            .map(|segment| segment.node)
            .collect();

        let lines = nodes
            .into_iter()
            .flat_map(|node| self.read_log(name, node, max_lines, filter));
        filter.newest(lines, max_lines)
    }

    /// Returns the newest `max_lines` selected lines that an agent wrote on one node.
    fn read_log(
        &self,
        name: &Name,
        node: NodeId,
        max_lines: usize,
        filter: &LogFilter,
    ) -> Vec<LogLine> {
        let mut newest_lines = Vec::new();

        // Reads the current segment first. A segment that is rotated meanwhile is then read twice
        // instead of being missed.
        for extension in SEGMENT_EXTENSIONS {
            let text = fs::read(self.path(name, node, extension)).unwrap_or_default();
            for json in text.split(|byte| *byte == b'\n') {
                if let Ok(line) = serde_json::from_slice::<LogLine>(json) {
                    newest_lines.push(LogLine { node: Some(node), ..line });
                }
            }

            newest_lines = filter.newest(newest_lines, max_lines);
            if newest_lines.len() >= max_lines {
                break;
            }
        }

        newest_lines
    }

    /// Deletes the least recently written segments, until the rest takes at most `max_len` bytes.
    pub(super) fn shrink(&self, max_len: u64) {
        let mut segments: Vec<_> =
            self.segments().into_iter().filter_map(LogSegment::measure).collect();
        segments.sort_by_key(|segment| segment.modified);

        let mut total: u64 = segments.iter().map(|segment| segment.space).sum();
        for MeasuredSegment { segment, space, .. } in segments {
            if total <= max_len {
                return;
            }
            segment.delete();
            total -= space;
        }
    }

    /// Deletes the logs of agents outside `known_agents` that were not written for a day.
    pub(super) fn forget(&self, known_agents: &BTreeSet<Name>, now: Wall) {
        let cutoff = Duration::from_millis(now.0).saturating_sub(Self::RETENTION);

        for segment in self.segments() {
            if known_agents.contains(&segment.name) {
                continue;
            }

            let modified = segment.path.metadata().and_then(|metadata| metadata.modified());
            if modified.is_ok_and(|modified| modified < UNIX_EPOCH + cutoff) {
                tracing::debug!(agent = %segment.name, "deleting the log of a removed agent");
                segment.delete();
            }
        }
    }

    fn segments(&self) -> Vec<LogSegment> {
        let Ok(entries) = fs::read_dir(&self.folder) else {
            return Vec::new();
        };
        entries
            .flatten()
            .filter_map(|entry| LogSegment::parse(entry.path()))
            .collect()
    }

    /// Returns the path of a segment, such as `NAME@NODE.log`. Agent names contain neither `+` nor
    /// `@`, so the file name can be parsed again.
    fn path(&self, name: &Name, node: NodeId, extension: &str) -> PathBuf {
        let name = name.as_str().replace('/', "+");
        self.folder.join(format!("{name}@{node}.{extension}"))
    }
}

/// Returns the disk space that a file of `len` bytes takes, which is at least one block.
pub(super) fn space_of(len: u64) -> u64 {
    len.max(BLOCK_SIZE)
}

fn open_for_append(path: &Path) -> io::Result<File> {
    OpenOptions::new().read(true).append(true).create(true).open(path)
}

/// Ends the last line of a non-empty file, in case a crash or a full disk has cut it short.
fn terminate_last_line(file: &mut File) -> io::Result<()> {
    let mut last_byte = [0];
    file.seek(SeekFrom::End(-1))?;
    file.read_exact(&mut last_byte)?;

    if last_byte != *b"\n" {
        file.write_all(b"\n")?;
    }
    Ok(())
}

impl LogSegment {
    /// Reads the agent and the node from a file's name; `None` if the file is not a segment.
    fn parse(path: PathBuf) -> Option<Self> {
        let (name, node) = path.file_stem()?.to_str()?.split_once('@')?;
        let name = Name::new(&name.replacen('+', "/", 1)).ok()?;
        let node: NodeId = node.parse().ok()?;
        Some(Self { path, name, node })
    }

    fn measure(self) -> Option<MeasuredSegment> {
        let metadata = self.path.metadata().ok()?;
        let modified = metadata.modified().ok()?;
        Some(MeasuredSegment { segment: self, modified, space: space_of(metadata.len()) })
    }

    fn delete(&self) {
        if let Err(error) = fs::remove_file(&self.path) {
            tracing::warn!(path = %self.path.display(), %error, "cannot delete an old log");
        }
    }
}

#[cfg(test)]
mod tests {
    use covey_types::agent::LogStream;

    use super::*;

    const A: NodeId = NodeId([1; 32]);
    const B: NodeId = NodeId([2; 32]);

    fn files() -> (LogFiles, tempfile::TempDir) {
        let folder = tempfile::tempdir().unwrap();
        (LogFiles::new(folder.path().join("logs")), folder)
    }

    fn name(text: &str) -> Name {
        Name::new(text).unwrap()
    }

    /// Writes the line `seq` with a text of this length.
    fn write(files: &LogFiles, name: &Name, node: NodeId, seq: u64, len: usize) {
        let stream = LogStream::Stdout;
        let text = "x".repeat(len);
        let line = LogLine { seq, at: Wall(seq), stream, text, times: 1, node: None };
        let mut text = serde_json::to_vec(&line).unwrap();
        text.push(b'\n');
        files.append(name, node, &text).unwrap();
    }

    fn numbers(files: &LogFiles, name: &Name, max_lines: usize) -> Vec<(Option<NodeId>, u64)> {
        let lines = files.read(name, max_lines, &LogFilter::default());
        lines.into_iter().map(|line| (line.node, line.seq)).collect()
    }

    #[test]
    fn log_keeps_two_segments_and_all_nodes_of_an_agent_with_any_name() {
        let (files, _folder) = files();
        let half = usize::try_from(SEGMENT_LEN / 2).unwrap();
        let web = name("shop/web.1");
        let other = name("shop");
        for seq in 1..=4 {
            write(&files, &web, A, seq, half);
        }
        write(&files, &web, B, 5, 1);
        write(&files, &other, A, 6, 1);

        // Two halves and their JSON exceed a segment.
        assert_eq!(numbers(&files, &web, 9), [(Some(A), 3), (Some(A), 4), (Some(B), 5)]);
        assert_eq!(numbers(&files, &web, 1), [(Some(B), 5)]);
        assert_eq!(numbers(&files, &other, 9), [(Some(A), 6)]);
    }

    #[test]
    fn truncated_line_corrupts_no_other_line() {
        let (files, _folder) = files();
        let web = name("web");
        write(&files, &web, A, 1, 1);
        files.append(&web, A, br#"{"seq":2,"at":2,"str"#).unwrap();

        write(&files, &web, A, 3, 1);

        assert_eq!(numbers(&files, &web, 9), [(Some(A), 1), (Some(A), 3)]);
    }

    #[test]
    fn oldest_logs_go_first_and_those_of_removed_agents_after_a_day() {
        let (files, _folder) = files();
        let [old, new] = [name("old"), name("new")];
        let day = 24 * 60 * 60 * 1_000;
        for (at, name) in [(1, &old), (2, &new)] {
            write(&files, name, A, at, 1_000);
            let file = OpenOptions::new().append(true).open(files.path(name, A, "log"));
            file.unwrap()
                .set_modified(UNIX_EPOCH + Duration::from_secs(at))
                .unwrap();
        }

        files.forget(&BTreeSet::from([new.clone()]), Wall(day));
        assert_eq!(numbers(&files, &old, 9).len(), 1, "less than a day has passed");
        files.shrink(BLOCK_SIZE);
        assert_eq!((numbers(&files, &old, 9).len(), numbers(&files, &new, 9).len()), (0, 1));
        files.forget(&BTreeSet::from([new.clone()]), Wall(9 * day));
        assert_eq!(numbers(&files, &new, 9).len(), 1, "the agent of the log still exists");
        files.forget(&BTreeSet::new(), Wall(9 * day));
        assert_eq!(numbers(&files, &new, 9).len(), 0);
    }
}
