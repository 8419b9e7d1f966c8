//! Moves the output files of jobs into the folders of the caller.
//!
//! The files are first unpacked into a *staging* folder, and moved from there. A fetched file
//! replaces an existing file of the same name, as with `cp`. In three cases the existing file is
//! kept instead, and the fetched one gets another name: another job of the same command wrote the
//! existing file, that file changed while the command ran, or the job failed.

use std::{
    collections::BTreeSet,
    fs::{self, File, Metadata},
    io::{self, BufRead as _, BufReader, ErrorKind},
    path::{Path, PathBuf},
    sync::Arc,
    time::SystemTime,
};

use covey_types::job::{JobExit, JobSpec};
use glob::Pattern;
use parking_lot::Mutex;

use super::{
    JobSetupError,
    screening::{RefusedFiles, screen},
};

/// Pattern of files to fetch, with the local folder into which they are written.
#[derive(Clone, Debug)]
pub struct FetchPattern {
    pub pattern: String,
    pub folder: PathBuf,
}

/// State that the downloads of all jobs of one command share; cheap to clone.
#[derive(Clone, Debug)]
pub struct Downloads {
    /// Start time of the command. Only older files are replaced; with `None`, no file is.
    started_at: Option<SystemTime>,
    /// Paths that jobs of the command have written.
    written_paths: Arc<Mutex<BTreeSet<PathBuf>>>,
}

/// Fetched files of one job.
#[derive(Debug)]
struct JobDownload {
    downloads: Downloads,
    job: u64,
    has_succeeded: bool,
    /// Staged entries that must not be delivered.
    refused: RefusedFiles,
    /// Messages about the files that were left out, or written under another name.
    conflicts: Vec<String>,
}

impl FetchPattern {
    /// Checks a pattern before its job runs.
    ///
    /// # Errors
    ///
    /// The pattern is invalid, or leads out of the folder of the job.
    pub fn new(pattern: &str, folder: &Path) -> Result<Self, JobSetupError> {
        let usage_error = |reason: &str| JobSetupError(format!("cannot fetch {pattern}: {reason}"));

        let Some(relative) = JobSpec::relative_pattern(pattern) else {
            return Err(usage_error("only files in the folder of the job are fetched"));
        };
        Pattern::new(&relative).map_err(|error| usage_error(error.msg))?;

        Ok(Self { pattern: relative, folder: folder.to_owned() })
    }

    /// Returns `true` if the first component of the pattern matches `name`, an entry of the job's
    /// folder.
    fn begins_with(&self, name: &str) -> bool {
        let first_component = self.pattern.split('/').next().unwrap_or_default();
        Pattern::new(first_component).is_ok_and(|pattern| pattern.matches(name))
    }
}

impl Downloads {
    /// Begins the downloads of a command that is about to submit its jobs.
    pub fn begin() -> Self {
        Self { started_at: Some(SystemTime::now()), written_paths: Arc::default() }
    }

    /// Returns downloads that replace no file at all.
    pub fn without_replacing() -> Self {
        Self { started_at: None, written_paths: Arc::default() }
    }

    /// Moves the fetched files of `job` from `staging_folder` into `folder`, except those whose
    /// pattern names another folder. On return, the files survive a power cut. Blocks the thread.
    ///
    /// Files that match no pattern are left out, and so are links that lead out of the results.
    /// Returns a message for each file that was left out, or written under another name.
    ///
    /// # Errors
    ///
    /// A file cannot be moved; earlier files stay in `folder`.
    pub fn deliver(
        &self,
        job: u64,
        exit: JobExit,
        staging_folder: &Path,
        folder: &Path,
        patterns: &[FetchPattern],
    ) -> io::Result<Vec<String>> {
        let download = JobDownload {
            downloads: self.clone(),
            job,
            has_succeeded: exit.is_success(),
            refused: screen(staging_folder, patterns)?,
            conflicts: Vec::new(),
        };
        download.move_all(staging_folder, folder, patterns)
    }
}

impl JobDownload {
    /// Moves the entries of `staging_folder` into `folder`, except those whose pattern names
    /// another folder. Returns the conflicts.
    fn move_all(
        mut self,
        staging_folder: &Path,
        folder: &Path,
        patterns: &[FetchPattern],
    ) -> io::Result<Vec<String>> {
        for entry in fs::read_dir(staging_folder)?.collect::<io::Result<Vec<_>>>()? {
            let name = entry.file_name();
            let matching_pattern = patterns
                .iter()
                .find(|pattern| pattern.begins_with(&name.to_string_lossy()));
            if matching_pattern.is_none_or(|pattern| pattern.folder == folder) {
                self.move_entry(&entry.path(), &folder.join(name))?;
            }
        }

        ignore_unsupported(covey_os::folder::sync(folder))?;
        Ok(self.conflicts)
    }

    /// Moves a file, a link, or the contents of a folder. Never follows a link, because an earlier
    /// job may have returned one that points outside the folder.
    fn move_entry(&mut self, from: &Path, to: &Path) -> io::Result<()> {
        if let Some(reason) = self.refused.get(from) {
            // If an identical entry exists already, nothing is missing, so we do not report it.
            // This happens when a job returns a link that was among its inputs.
            if !is_same(from, to) {
                let message =
                    format!("{} of job {} is left out, as {reason}", to.display(), self.job);
                self.conflicts.push(message);
            }
            return Ok(());
        }

        let new = from.symlink_metadata()?;
        let old = match to.symlink_metadata() {
            Err(error) if error.kind() == ErrorKind::NotFound => None,
            old => Some(old?),
        };

        if let Some(old) = &old
            && let Some(reason) = self.reason_to_keep(to, old, &new)
            && !is_same(from, to)
        {
            let alternative_path = unused_path(to, self.job);
            let job = self.job;
            let existing_name = to.display();
            let alternative_name = alternative_path.display();
            self.conflicts.push(format!(
                "{existing_name} is kept, as {reason}; job {job} wrote {alternative_name}"
            ));
            return self.move_entry(from, &alternative_path);
        }

        if new.is_dir() {
            self.move_contents(from, to)?;
            // A folder that was there before keeps its permissions.
            if old.is_none() {
                fs::set_permissions(to, new.permissions())?;
            }
            return Ok(());
        }

        if new.is_file() {
            // Without the sync, a power cut could leave an empty file under the final name.
            let file = File::options().read(true).write(cfg!(windows)).open(from);
            ignore_unsupported(file.and_then(|file| file.sync_all()))?;
        }

        self.downloads.written_paths.lock().insert(to.to_owned());
        fs::rename(from, to)
    }

    /// Moves the entries of the staged folder `from` into `to`, which is created if necessary.
    fn move_contents(&mut self, from: &Path, to: &Path) -> io::Result<()> {
        fs::create_dir_all(to)?;
        // Make the staged folder writable, or its entries cannot be moved out.
        #[cfg(unix)]
        fs::set_permissions(from, std::os::unix::fs::PermissionsExt::from_mode(0o700))?;

        for entry in fs::read_dir(from)?.collect::<io::Result<Vec<_>>>()? {
            self.move_entry(&entry.path(), &to.join(entry.file_name()))?;
        }

        ignore_unsupported(covey_os::folder::sync(to))
    }

    /// Returns the reason why the existing entry `old` at `path` must not be replaced by `new`;
    /// `None` if it may be.
    fn reason_to_keep(&self, path: &Path, old: &Metadata, new: &Metadata) -> Option<&'static str> {
        // Two folders are merged, entry by entry.
        if old.is_dir() && new.is_dir() {
            return None;
        }

        if old.is_dir() || new.is_dir() {
            Some("only one of the two is a folder")
        } else if self.downloads.written_paths.lock().contains(path) {
            Some("an earlier job wrote it")
        } else if self.downloads.started_at.is_none() {
            Some("it was there before")
        } else if changed_at(old) > self.downloads.started_at {
            Some("it has changed meanwhile")
        } else if !self.has_succeeded {
            Some("the job failed")
        } else {
            None
        }
    }
}

/// Deletes the files below `fetched` that are equal to those below `sent`, so that only the results
/// of a job remain. A file that cannot be deleted counts as a result.
pub(super) fn remove_unchanged(fetched: &Path, sent: &Path) {
    if fetched.is_symlink() || !fetched.is_dir() {
        if is_same(fetched, sent) {
            let _ = fs::remove_file(fetched);
        }
        return;
    }
    if !sent.is_dir() {
        return;
    }

    if let Ok(entries) = fs::read_dir(fetched) {
        for entry in entries.flatten() {
            remove_unchanged(&entry.path(), &sent.join(entry.file_name()));
        }
    }

    // This fails, as intended, for a folder that still has results in it.
    let _ = fs::remove_dir(fetched);
}

/// Ignores the error of a sync that is impossible, because the permissions of the entry forbid
/// opening it, or because its file system cannot sync, like some network shares.
fn ignore_unsupported(sync: io::Result<()>) -> io::Result<()> {
    let kinds = [ErrorKind::PermissionDenied, ErrorKind::InvalidInput, ErrorKind::Unsupported];
    match sync {
        Err(error) if kinds.contains(&error.kind()) => Ok(()),
        result => result,
    }
}

/// Returns an unused path, made by appending `.job-N` to `path` as often as needed.
fn unused_path(path: &Path, job: u64) -> PathBuf {
    let mut candidate = path.to_owned();
    while candidate.symlink_metadata().is_ok() {
        candidate.as_mut_os_string().push(format!(".job-{job}"));
    }
    candidate
}

/// Returns `true` for two files with the same bytes, and for two links with the same target.
fn is_same(left_path: &Path, right_path: &Path) -> bool {
    if left_path.is_symlink() || right_path.is_symlink() {
        return left_path.read_link().ok() == right_path.read_link().ok();
    }

    left_path.is_file()
        && right_path.is_file()
        && has_same_bytes(left_path, right_path).unwrap_or(false)
}

fn has_same_bytes(left_file: &Path, right_file: &Path) -> io::Result<bool> {
    let mut left_file = BufReader::new(File::open(left_file)?);
    let mut right_file = BufReader::new(File::open(right_file)?);

    loop {
        let left_bytes = left_file.fill_buf()?;
        let right_bytes = right_file.fill_buf()?;

        // The two buffers may be filled to different lengths.
        let length = left_bytes.len().min(right_bytes.len());
        if length == 0 {
            return Ok(left_bytes.is_empty() && right_bytes.is_empty());
        }
        if left_bytes.get(..length) != right_bytes.get(..length) {
            return Ok(false);
        }

        left_file.consume(length);
        right_file.consume(length);
    }
}

/// Returns the `ctime` of a file, which this computer's clock has set. The `mtime` is not used,
/// because for a fetched file it comes from the clock of another computer.
#[cfg(unix)]
fn changed_at(file: &Metadata) -> Option<SystemTime> {
    use std::{os::unix::fs::MetadataExt as _, time::Duration};

    let since_epoch =
        Duration::new(file.ctime().try_into().ok()?, file.ctime_nsec().try_into().ok()?);
    SystemTime::UNIX_EPOCH.checked_add(since_epoch)
}

#[cfg(not(unix))]
fn changed_at(file: &Metadata) -> Option<SystemTime> {
    file.modified().ok()
}

#[cfg(test)]
#[cfg(unix)]
mod tests {
    use std::{
        os::unix::fs::{PermissionsExt as _, symlink},
        time::Duration,
    };

    use super::*;

    #[test]
    fn only_the_first_job_replaces_an_existing_file() {
        let folder = folder_with(&[("out/a", "old")]);
        let downloads = downloads_starting_later();

        let conflicts = [(1, "one"), (2, "one"), (3, "three")]
            .map(|(job, text)| deliver(download(&downloads, job), text, folder.path()));

        assert_eq!(conflicts, [0, 0, 1]);
        assert_eq!([read(&folder, "out/a"), read(&folder, "out/a.job-3")], ["one", "three"]);
    }

    #[test]
    fn file_is_kept_if_it_has_changed_or_the_job_failed() {
        let earlier_downloads =
            Downloads { started_at: Some(SystemTime::UNIX_EPOCH), ..Downloads::begin() };
        let failed_download =
            JobDownload { has_succeeded: false, ..download(&downloads_starting_later(), 1) };
        let careful_download = download(&Downloads::without_replacing(), 1);
        for download in [download(&earlier_downloads, 1), failed_download, careful_download] {
            let folder = folder_with(&[("out/a", "good")]);

            assert_eq!(deliver(download, "new", folder.path()), 1);

            assert_eq!([read(&folder, "out/a"), read(&folder, "out/a.job-1")], ["good", "new"]);
        }
    }

    #[test]
    fn fetched_file_is_not_written_through_a_link() {
        let folder = folder_with(&[]);
        let link_target = folder_with(&[("a", "private")]);
        symlink(link_target.path(), folder.path().join("out")).unwrap();

        deliver(download(&downloads_starting_later(), 1), "new", folder.path());

        assert_eq!([read(&link_target, "a"), read(&folder, "out.job-1/a")], ["private", "new"]);
    }

    #[test]
    fn entries_that_cannot_be_synced_are_delivered() {
        let staged = folder_with(&[("out/locked", "text")]);
        let no_access = fs::Permissions::from_mode(0o000);
        fs::set_permissions(staged.path().join("out/locked"), no_access).unwrap();
        symlink("missing", staged.path().join("out/link")).unwrap();
        let folder = folder_with(&[]);

        download(&Downloads::begin(), 1)
            .move_all(staged.path(), folder.path(), &[])
            .unwrap();

        assert_eq!(folder.path().join("out/locked").metadata().unwrap().len(), 4);
        assert!(folder.path().join("out/link").is_symlink());
    }

    #[test]
    fn full_disk_fails_a_sync() {
        assert!(ignore_unsupported(Err(ErrorKind::StorageFull.into())).is_err());
    }

    #[test]
    fn only_requested_files_and_links_to_them_are_delivered() {
        let folder = folder_with(&[(".env", "private")]);
        let files =
            ["a.png", "out/b", "out/root", ".hidden.png", ".git/hooks/pre-commit", "src/main.c"];
        let staged = folder_with(&files.map(|name| (name, "new")));
        let links = [
            ("out/good", "../a.png"),
            ("out/absolute", "/etc/passwd"),
            ("out/above", "../../a.png"),
            ("out/top", ".."),
            ("out/private", "../.env"),
            ("out/unrequested", "../src"),
            ("dangling.png", "other.png"),
        ];
        for (link, target) in links {
            symlink(target, staged.path().join(link)).unwrap();
        }
        let set_user_id = std::os::unix::fs::PermissionsExt::from_mode(0o4755);
        fs::set_permissions(staged.path().join("out/root"), set_user_id).unwrap();
        let patterns = ["*.png", "out"].map(|text| FetchPattern::new(text, folder.path()).unwrap());

        let messages = Downloads::begin()
            .deliver(1, JobExit::Code(0), staged.path(), folder.path(), &patterns)
            .unwrap();

        let names = |path: &str| {
            let entries = fs::read_dir(folder.path().join(path)).unwrap();
            let name = |entry: io::Result<fs::DirEntry>| entry.unwrap().file_name();
            entries
                .map(name)
                .collect::<BTreeSet<_>>()
                .into_iter()
                .collect::<Vec<_>>()
        };
        assert_eq!(names("."), [".env", "a.png", "out"]);
        assert_eq!(names("out"), ["b", "good"]);
        assert_eq!(messages.len(), 10, "{messages:#?}");
    }

    #[test]
    fn sent_files_are_results_only_if_the_job_changed_them() {
        let sent = folder_with(&[("same/a", "1"), ("b", "1")]);
        let fetched = folder_with(&[("same/a", "1"), ("b", "2"), ("c", "3")]);

        remove_unchanged(fetched.path(), sent.path());

        assert_eq!(
            ["same", "b", "c"].map(|name| fetched.path().join(name).exists()),
            [false, true, true]
        );
    }

    /// Returns downloads that start in the future, so that no file counts as changed meanwhile.
    fn downloads_starting_later() -> Downloads {
        Downloads {
            started_at: Some(SystemTime::now() + Duration::from_hours(1)),
            ..Downloads::begin()
        }
    }

    fn download(downloads: &Downloads, job: u64) -> JobDownload {
        JobDownload {
            downloads: downloads.clone(),
            job,
            has_succeeded: true,
            refused: RefusedFiles::new(),
            conflicts: Vec::new(),
        }
    }

    /// Delivers the file `out/a`, and returns the number of conflicts.
    fn deliver(download: JobDownload, text: &str, folder: &Path) -> usize {
        download
            .move_all(folder_with(&[("out/a", text)]).path(), folder, &[])
            .unwrap()
            .len()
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
