//! Fetched files of jobs on their way into the folders of the caller.
//!
//! A fetched file replaces an older one of its name, as with `cp`. Both are kept if the existing
//! file stems from another job of the same command, was changed while the command ran, or would be
//! replaced by the leftovers of a failed job.

use std::{
    collections::BTreeSet,
    fs::{self, File, Metadata},
    io::{self, BufRead as _, BufReader, ErrorKind},
    path::{Path, PathBuf},
    sync::Arc,
    time::SystemTime,
};

use covey_state::balancer::JobView;
use covey_types::job::JobSpec;
use glob::Pattern;
use parking_lot::Mutex;
use tokio::task::spawn_blocking;

use crate::{CliError, CliResult, client::Client};

/// Pattern of files to fetch, with the folder of the caller that stands for the folder of the job.
#[derive(Clone, Debug)]
pub(super) struct FetchPattern {
    pub(super) pattern: String,
    pub(super) folder: PathBuf,
}

/// Fetched files of one command; cheap to clone.
#[derive(Clone, Debug)]
pub(super) struct Downloads {
    begun: SystemTime,
    written: Arc<Mutex<BTreeSet<PathBuf>>>,
}

/// Fetched files of one job.
#[derive(Debug)]
struct JobDownload {
    all: Downloads,
    job: u64,
    has_succeeded: bool,
    /// Descriptions of the files that got another name.
    conflicts: Vec<String>,
}

impl FetchPattern {
    /// Checks a pattern before its job runs.
    pub(super) fn new(pattern: &str, folder: &Path) -> CliResult<Self> {
        let invalid = |reason: &str| CliError::Usage(format!("cannot fetch {pattern}: {reason}"));
        let outside = || invalid("only files in the folder of the job are fetched");
        let pattern = JobSpec::relative_pattern(pattern).ok_or_else(outside)?;
        Pattern::new(&pattern).map_err(|error| invalid(error.msg))?;
        Ok(Self { pattern, folder: folder.to_owned() })
    }

    /// Returns `true` if the pattern leads to or through the entry `name` of the job's folder.
    fn begins_with(&self, name: &str) -> bool {
        let first = self.pattern.split('/').next().unwrap_or_default();
        Pattern::new(first).is_ok_and(|first| first.matches(name))
    }
}

impl Downloads {
    /// Begins the downloads of a command that is about to submit its jobs.
    pub(super) fn begin() -> Self {
        Self { begun: SystemTime::now(), written: Arc::default() }
    }

    /// Writes the fetched files of a job. No file is replaced before all have arrived.
    ///
    /// # Errors
    ///
    /// [`CliError::Failed`] if files got other names; all files are written then.
    pub(super) async fn fetch(
        &self,
        client: &Client,
        view: &JobView,
        patterns: &[FetchPattern],
    ) -> CliResult<()> {
        let Some(result) = &view.result else { return Ok(()) };
        let Some(id) = result.fetched else { return Ok(()) };
        let failed = |source| CliError::Io { what: "write the files", source };
        let mut conflicts = Vec::new();
        for folder in patterns.iter().map(|pattern| &pattern.folder).collect::<BTreeSet<_>>() {
            let stage = tempfile::tempdir_in(folder).map_err(failed)?;
            client.fetch_files(&format!("content/tree/{id}"), stage.path(), false).await?;
            let all = self.clone();
            let has_succeeded = result.exit.is_success();
            let download = JobDownload { all, job: view.job, has_succeeded, conflicts };
            let patterns = patterns.to_vec();
            let folder = folder.clone();
            let moved = spawn_blocking(move || download.move_all(stage.path(), &folder, &patterns));
            conflicts = moved.await.map_err(io::Error::other).flatten().map_err(failed)?;
        }
        if conflicts.is_empty() { Ok(()) } else { Err(CliError::Failed(conflicts.join("\n"))) }
    }
}

impl JobDownload {
    /// Moves the entries of `stage` that belong to `folder` there, and returns the conflicts.
    fn move_all(
        mut self,
        stage: &Path,
        folder: &Path,
        patterns: &[FetchPattern],
    ) -> io::Result<Vec<String>> {
        for entry in fs::read_dir(stage)?.collect::<io::Result<Vec<_>>>()? {
            let name = entry.file_name();
            let own = patterns.iter().find(|pattern| pattern.begins_with(&name.to_string_lossy()));
            if own.is_none_or(|pattern| pattern.folder == folder) {
                self.move_entry(&entry.path(), &folder.join(name))?;
            }
        }
        Ok(self.conflicts)
    }

    /// Moves a file, a link, or the contents of a folder. Follows no link: an earlier job may have
    /// returned one that leads anywhere.
    fn move_entry(&mut self, from: &Path, to: &Path) -> io::Result<()> {
        let new = from.symlink_metadata()?;
        let old = match to.symlink_metadata() {
            Err(error) if error.kind() == ErrorKind::NotFound => None,
            old => Some(old?),
        };
        if let Some(old) = &old
            && let Some(reason) = self.reason_to_keep(to, old, &new)
            && !is_same(from, to)
        {
            let other = free_name(to, self.job);
            let job = self.job;
            let kept = to.display();
            let beside = other.display();
            self.conflicts.push(format!("{kept} is kept, as {reason}; job {job} wrote {beside}"));
            return self.move_entry(from, &other);
        }
        if !new.is_dir() {
            self.all.written.lock().insert(to.to_owned());
            return fs::rename(from, to);
        }
        fs::create_dir_all(to)?;
        // A folder may forbid changes to its entries.
        #[cfg(unix)]
        fs::set_permissions(from, std::os::unix::fs::PermissionsExt::from_mode(0o700))?;
        for entry in fs::read_dir(from)?.collect::<io::Result<Vec<_>>>()? {
            self.move_entry(&entry.path(), &to.join(entry.file_name()))?;
        }
        if old.is_none() { fs::set_permissions(to, new.permissions()) } else { Ok(()) }
    }

    /// Returns the reason why the entry `old` at `path` must not give way to `new`.
    fn reason_to_keep(&self, path: &Path, old: &Metadata, new: &Metadata) -> Option<&'static str> {
        if old.is_dir() || new.is_dir() {
            (old.is_dir() != new.is_dir()).then_some("only one of the two is a folder")
        } else if self.all.written.lock().contains(path) {
            Some("an earlier job wrote it")
        } else if changed_at(old).is_some_and(|time| time > self.all.begun) {
            Some("it has changed meanwhile")
        } else {
            (!self.has_succeeded).then_some("the job failed")
        }
    }
}

/// Returns an unused path beside `path`, for the file of a job.
fn free_name(path: &Path, job: u64) -> PathBuf {
    let mut other = path.to_owned();
    while other.symlink_metadata().is_ok() {
        other.as_mut_os_string().push(format!(".job-{job}"));
    }
    other
}

/// Returns `true` for two files with the same bytes, and for two links with the same target.
fn is_same(one: &Path, other: &Path) -> bool {
    if one.is_symlink() || other.is_symlink() {
        return one.read_link().ok() == other.read_link().ok();
    }
    one.is_file() && other.is_file() && has_same_bytes(one, other).unwrap_or(false)
}

fn has_same_bytes(one: &Path, other: &Path) -> io::Result<bool> {
    let mut one = BufReader::new(File::open(one)?);
    let mut other = BufReader::new(File::open(other)?);
    loop {
        let first = one.fill_buf()?;
        let second = other.fill_buf()?;
        let length = first.len().min(second.len());
        if length == 0 || first.get(..length) != second.get(..length) {
            return Ok(first == second);
        }
        one.consume(length);
        other.consume(length);
    }
}

/// Returns the time of the last change by the clock of this computer; the time of modification of a
/// fetched file stems from another one.
#[cfg(unix)]
fn changed_at(file: &Metadata) -> Option<SystemTime> {
    use std::{os::unix::fs::MetadataExt as _, time::Duration};

    let since = Duration::new(file.ctime().try_into().ok()?, file.ctime_nsec().try_into().ok()?);
    SystemTime::UNIX_EPOCH.checked_add(since)
}

#[cfg(not(unix))]
fn changed_at(file: &Metadata) -> Option<SystemTime> {
    file.modified().ok()
}

#[cfg(test)]
#[cfg(unix)]
mod tests {
    use std::{os::unix::fs::symlink, time::Duration};

    use super::*;

    #[test]
    fn older_file_is_replaced_by_the_first_job_alone() {
        let folder = folder_with(&[("out/a", "old")]);
        let all = begun_later();

        let conflicts = [(1, "one"), (2, "one"), (3, "three")]
            .map(|(job, text)| deliver(download(&all, job), text, folder.path()));

        assert_eq!(conflicts, [0, 0, 1]);
        assert_eq!([read(&folder, "out/a"), read(&folder, "out/a.job-3")], ["one", "three"]);
    }

    #[test]
    fn file_is_kept_if_it_has_changed_or_the_job_failed() {
        let earlier = Downloads { begun: SystemTime::UNIX_EPOCH, ..Downloads::begin() };
        let failed = JobDownload { has_succeeded: false, ..download(&begun_later(), 1) };
        for download in [download(&earlier, 1), failed] {
            let folder = folder_with(&[("out/a", "good")]);

            assert_eq!(deliver(download, "new", folder.path()), 1);

            assert_eq!([read(&folder, "out/a"), read(&folder, "out/a.job-1")], ["good", "new"]);
        }
    }

    #[test]
    fn fetched_file_does_not_pass_through_a_link() {
        let folder = folder_with(&[]);
        let elsewhere = folder_with(&[("a", "private")]);
        symlink(elsewhere.path(), folder.path().join("out")).unwrap();

        deliver(download(&begun_later(), 1), "new", folder.path());

        assert_eq!([read(&elsewhere, "a"), read(&folder, "out.job-1/a")], ["private", "new"]);
    }

    fn begun_later() -> Downloads {
        Downloads { begun: SystemTime::now() + Duration::from_hours(1), ..Downloads::begin() }
    }

    fn download(all: &Downloads, job: u64) -> JobDownload {
        JobDownload { all: all.clone(), job, has_succeeded: true, conflicts: Vec::new() }
    }

    /// Delivers the file `out/a`, and returns the number of conflicts.
    fn deliver(download: JobDownload, text: &str, folder: &Path) -> usize {
        download.move_all(folder_with(&[("out/a", text)]).path(), folder, &[]).unwrap().len()
    }

    fn folder_with(files: &[(&str, &str)]) -> tempfile::TempDir {
        let folder = tempfile::tempdir().unwrap();
        for (name, text) in files {
            let path = folder.path().join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        }
        folder
    }

    fn read(folder: &tempfile::TempDir, name: &str) -> String {
        fs::read_to_string(folder.path().join(name)).unwrap()
    }
}
