//! Execution of one job: its files, its program, and its result.

use std::{
    array,
    collections::{BTreeMap, BTreeSet},
    ffi::OsStr,
    fs,
    future::pending,
    io::{self, ErrorKind},
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use covey_content::ContentError;
use covey_host::{Host, JobError, JobProgram, JobSpool, JobStream};
use covey_os::folder;
use covey_state::balancer::{AttemptEnd, Queue, Task, TaskValue};
use covey_types::{
    ContentId, DurationExt as _, NodeId,
    agent::{DataFolder, Program, Stdio},
    job::{JobExit, JobOutput, JobResult, JobSpec},
};
use tokio::{
    fs::File,
    sync::{OwnedSemaphorePermit, Semaphore, oneshot},
    task::spawn_blocking,
    time::{Instant, sleep, timeout},
};

use super::{Jobs, lease::RunLease};
use crate::{base::requests::RequestQueue, content::ContentFetchError};

/// Maximum time that a job waits for a CPU here. Afterwards another node may be free.
const BEGIN_TIMEOUT: Duration = Duration::from_secs(10);
/// Exit code of a shell for a program that it does not find.
const NOT_FOUND: i32 = 127;

/// Runs single jobs; cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct JobExecution {
    jobs: Jobs,
    host: Host,
    requests: RequestQueue,
    /// Parent of the jobs' folders; holds nothing else.
    folder: PathBuf,
    /// Permits of each class of jobs, one per CPU; see [`Queue::job_class`].
    processors: [Arc<Semaphore>; Queue::JOB_CLASSES],
}

/// Job that is ready to run.
struct PreparedJob {
    /// Submitting node.
    by: NodeId,
    spec: JobSpec,
    program: JobProgram,
    /// `true` if another node may have the program, should it be missing here.
    has_alternative: bool,
    lease: Option<RunLease>,
    _processor: OwnedSemaphorePermit,
}

/// Reason why a job did not begin, or has no result.
#[derive(Debug, thiserror::Error)]
enum ExecutionError {
    /// The node does not begin the job: another may.
    #[error("{0}")]
    NotBegun(&'static str),
    /// The program does not run here: another node may have it.
    #[error(transparent)]
    CannotRun(JobError),
    /// The task is in a queue of jobs, but is a call.
    #[error("the task is no job")]
    NoJob,
    /// The sent files are not available.
    #[error("its files did not arrive: {0}")]
    Files(#[from] ContentFetchError),
    /// Several steps of a workflow, or one for several elements, pass on a file with the same name.
    #[error("earlier steps pass on several files named {0}: give each file another name")]
    SameName(String),
    /// The disk failed, or is full.
    #[error(transparent)]
    Io(#[from] io::Error),
}

impl JobExecution {
    /// Opens the folder of the jobs, and returns the jobs that had begun when this node ended the
    /// last time, and whose ends were not reported; their files are deleted.
    pub(crate) fn open(
        folder: PathBuf,
        jobs: Jobs,
        host: Host,
        requests: RequestQueue,
        processors: u16,
    ) -> io::Result<(Self, BTreeSet<u64>)> {
        folder::create_private(&folder)?;
        let interrupted = interrupted(&folder)?;
        let processors = array::from_fn(|_| Arc::new(Semaphore::new(processors.into())));
        Ok((Self { jobs, host, requests, folder, processors }, interrupted))
    }

    /// Runs a job until its end, or until `stopped` completes.
    pub(super) async fn run(
        &self,
        id: u64,
        task: &Task,
        mut stopped: oneshot::Receiver<()>,
    ) -> AttemptEnd {
        let folder = self.folder.join(id.to_string());
        let prepared = tokio::select! {
            prepared = self.prepare(id, task, &folder) => prepared,
            _ = &mut stopped => Err(ExecutionError::NotBegun("it was cancelled")),
        };
        let end = match prepared {
            Ok(job) => {
                let limit = Duration::from_millis(task.wanted.timeout_ms);
                let begun = Instant::now();
                let lease = job.lease;
                let expiry = async {
                    match lease {
                        Some(lease) => lease.hold(|| self.confirms(id, task)).await,
                        None => pending().await,
                    }
                };
                let mut is_late = false;
                let mut has_expired = false;
                let stop = async {
                    tokio::select! {
                        _ = &mut stopped => {}
                        () = sleep(limit) => is_late = true,
                        () = expiry => has_expired = true,
                    }
                };
                match Box::pin(self.execute(id, job, &folder, stop)).await {
                    _ if has_expired => {
                        AttemptEnd::Lost { reason: "its computer lost the others".to_owned() }
                    }
                    Ok(result) if is_late => {
                        let exit = JobExit::Timeout(task.wanted.timeout_ms);
                        done(JobResult { exit, ..result }, begun.elapsed())
                    }
                    Ok(result) => done(result, begun.elapsed()),
                    Err(error) => failure(&error),
                }
            }
            Err(error) => failure(&error),
        };
        self.jobs.close_spool(id);
        let has_begun = !matches!(end, AttemptEnd::Untaken { .. } | AttemptEnd::Unable { .. });
        let clear = move || if has_begun { keep_marker(&folder) } else { remove(&folder) };
        if let Err(error) = spawn_blocking(clear).await {
            tracing::warn!(job = id, %error, "the files of a job stay");
        }
        end
    }

    /// Returns `true` if the run of a schedule is still assigned to this node.
    async fn confirms(&self, id: u64, task: &Task) -> bool {
        let Some(group) = self.jobs.consensus.group() else { return false };
        group.confirms_run(id, &task.wanted.queue).await
    }

    /// Deletes the marker of a job whose end is reported.
    pub(super) fn forget(&self, id: u64) {
        let folder = self.folder.join(id.to_string());
        // Missing if the job did not begin.
        drop(spawn_blocking(move || fs::remove_dir(folder)));
    }

    /// Waits for a CPU, and writes the files of the job.
    async fn prepare(
        &self,
        id: u64,
        task: &Task,
        folder: &Path,
    ) -> Result<PreparedJob, ExecutionError> {
        let processors = self.processors.get(task.wanted.queue.job_class()).cloned();
        let processor = async { processors?.acquire_owned().await.ok() };
        let Ok(Some(_processor)) = timeout(BEGIN_TIMEOUT, processor).await else {
            return Err(ExecutionError::NotBegun("all processors of the node are busy"));
        };
        let queue = task.wanted.queue.clone();
        let unable = task.unable.clone();
        let candidates = self.requests.read(move |node| {
            let (own, others): (Vec<_>, Vec<_>) = node
                .task_candidates(&queue)
                .into_iter()
                .partition(|candidate| candidate.node == node.id());
            (!own.is_empty(), others.iter().any(|other| !unable.contains(&other.agent)))
        });
        let (is_permitted, has_alternative) = candidates.await.unwrap_or_default();
        if !is_permitted {
            return Err(ExecutionError::NotBegun("the node does not run this program"));
        }
        let spec = task.wanted.payload.job().ok_or(ExecutionError::NoJob)?.clone();
        let work = folder.join("work");
        let input = folder.join("input");
        // The command has not begun: if the disk is full, another node may run it.
        folder::create_private(&work).map_err(io::Error::other)?;
        let mut sent: Vec<(ContentId, &PathBuf)> = Vec::new();
        sent.extend(spec.send.iter().chain(&spec.inputs).map(|files| (*files, &work)));
        sent.extend(spec.stdin.iter().chain(&spec.arguments).map(|files| (*files, &input)));
        for (files, to) in sent {
            let restored = self.jobs.content().restore(files, &[task.by], to.clone()).await;
            restored.map_err(|error| match repeated_file(&error, to) {
                Some(name) => ExecutionError::SameName(name),
                None => error.into(),
            })?;
        }
        let program = Program {
            command: spec.command.clone(),
            env: variables(&spec.env, id, self.jobs.node(), &work),
            files: Vec::new(),
            stdio: Stdio::Log,
            folder: Some(work.display().to_string()),
            tree: None,
        };
        let stdin = spec.stdin.map(|_| input.join("stdin"));
        let arguments = match spec.arguments {
            Some(_) => tokio::fs::read(input.join(JobSpec::ARGUMENTS_FILE)).await?,
            None => Vec::new(),
        };
        let program = JobProgram { program, secrets: spec.secrets.clone(), stdin, arguments };
        // Other jobs may run twice, and a map has thousands.
        if task.wanted.attempts == 1 {
            let parent = self.folder.clone();
            let synced = spawn_blocking(move || folder::sync(&parent)).await;
            synced.map_err(io::Error::other)?.map_err(io::Error::other)?;
        }
        let mut lease = None;
        if task.wanted.queue.is_leased() {
            lease = Some(RunLease::acquire(|| self.confirms(id, task)).await);
        }
        Ok(PreparedJob { by: task.by, spec, program, has_alternative, lease, _processor })
    }

    /// Runs the program, and collects its output and the requested files.
    async fn execute(
        &self,
        id: u64,
        job: PreparedJob,
        folder: &Path,
        stop: impl Future<Output = ()> + Send,
    ) -> Result<JobResult, ExecutionError> {
        let spool = self.jobs.open_spool(id, folder.join("spool"));
        let begun = Instant::now();
        let exit = match self.host.run_job(job.program, &spool, stop).await {
            Ok(exit) => exit,
            Err(error @ (JobError::CannotRun(_) | JobError::Missing(_))) => {
                if job.has_alternative {
                    return Err(ExecutionError::CannotRun(error));
                }
                let text = format!("covey: {error}\n");
                spool.append(JobStream::Stderr, text.as_bytes()).await?;
                JobExit::Code(NOT_FOUND)
            }
            Err(JobError::Io(error)) => return Err(error.into()),
        };
        let took_ms = begun.elapsed().saturating_millis();
        spool.complete();
        let (stdout, stderr, out) = self.output(&spool, folder).await?;
        let fetched = self.collect(job.spec.fetch, folder).await?;
        // A result whose files are here alone would be lost with this node.
        for files in out.into_iter().chain(fetched).filter(|_| job.by != self.jobs.node()) {
            if let Err(error) = self.jobs.content().send(files, job.by).await {
                tracing::debug!(job = id, %error, "files of a job are on its node only");
            }
        }
        Ok(JobResult { exit, node: self.jobs.node(), took_ms, stdout, stderr, out, fetched })
    }

    /// Returns short output itself, and longer output as stored files.
    async fn output(
        &self,
        spool: &JobSpool,
        folder: &Path,
    ) -> Result<(JobOutput, JobOutput, Option<ContentId>), ExecutionError> {
        if spool.size() <= JobResult::MAX_INLINE {
            let (stdout, stderr) = spool.separate(Vec::new(), Vec::new()).await?;
            return Ok((JobOutput::new(stdout), JobOutput::new(stderr), None));
        }
        let output = folder.join("output");
        folder::create_private(&output)?;
        let files = [JobStream::Stdout, JobStream::Stderr].map(|stream| output.join(stream.name()));
        let [stdout, stderr] = &files;
        drop(spool.separate(File::create(stdout).await?, File::create(stderr).await?).await?);
        let (stdout, stderr) = Default::default();
        Ok((stdout, stderr, Some(self.store(output).await?)))
    }

    /// Stores the files of the working folder that match `patterns`; `None` if there are none.
    async fn collect(
        &self,
        patterns: Vec<String>,
        folder: &Path,
    ) -> Result<Option<ContentId>, ExecutionError> {
        if patterns.is_empty() {
            return Ok(None);
        }
        let work = folder.join("work");
        let fetched = folder.join("fetched");
        let to = fetched.clone();
        let moved = spawn_blocking(move || move_matching(&work, &patterns, &to));
        if moved.await.map_err(io::Error::other)?? {
            Ok(Some(self.store(fetched).await?))
        } else {
            Ok(None)
        }
    }

    async fn store(&self, folder: PathBuf) -> Result<ContentId, ExecutionError> {
        let content = self.jobs.content();
        let stored = content.run(move |store| store.put_tree(&folder)).await;
        let id = stored.map_err(unstored)?;
        content.provide(id);
        Ok(id)
    }
}

/// Returns the variables of a job: those of its specification, its identity, and its working folder
/// `data` as `COVEY_DATA`. Without that variable, `rm -r "$COVEY_DATA"/*` would begin at the root.
fn variables(
    stated: &BTreeMap<String, String>,
    job: u64,
    node: NodeId,
    data: &Path,
) -> BTreeMap<String, String> {
    let own = |(name, value): (&str, String)| (name.to_owned(), value);
    let mut variables = BTreeMap::from([own((DataFolder::VARIABLE, data.display().to_string()))]);
    variables.extend(stated.clone());
    let identity = [("COVEY_NODE", node.to_string()), (JobSpec::VARIABLE, job.to_string())];
    variables.extend(identity.map(own));
    variables
}

/// Returns the error for files of a result that were not stored. Neither a file name that is not Unicode
/// nor a full disk is a reason to repeat the job elsewhere.
fn unstored(error: ContentError) -> io::Error {
    let kind = if matches!(error, ContentError::Path { .. }) {
        ErrorKind::InvalidInput
    } else if error.is_full() {
        ErrorKind::StorageFull
    } else {
        ErrorKind::Other
    };
    io::Error::new(kind, error)
}

/// Returns the jobs with a folder below `parent`, and deletes their files. The empty folders show after
/// further restarts that the jobs have begun.
fn interrupted(parent: &Path) -> io::Result<BTreeSet<u64>> {
    let folders: Vec<PathBuf> = fs::read_dir(parent)?.flatten().map(|job| job.path()).collect();
    let mut jobs = BTreeSet::new();
    for folder in folders {
        let name = folder.file_name().and_then(OsStr::to_str);
        if let Some(job) = name.and_then(|name| name.parse().ok()) {
            keep_marker(&folder);
            jobs.insert(job);
        } else {
            remove(&folder);
        }
    }
    Ok(jobs)
}

/// Deletes the files of a job that has begun. Its folder is never absent: it marks the job as begun,
/// until the end is reported (J3).
fn keep_marker(folder: &Path) {
    if let Err(error) = empty(folder)
        && error.kind() != ErrorKind::NotFound
    {
        tracing::warn!(path = %folder.display(), %error, "the files of a job stay");
    }
}

/// Returns the path below `folder` of a file that was there already, if this is the reason of `error`.
fn repeated_file(error: &ContentFetchError, folder: &Path) -> Option<String> {
    let ContentFetchError::Store(ContentError::Io(error)) = error else { return None };
    let text = error.to_string();
    let (path, _) = text.rsplit_once(": ").filter(|_| error.kind() == ErrorKind::AlreadyExists)?;
    Some(Path::new(path).strip_prefix(folder).ok()?.display().to_string())
}

/// Returns the end of an attempt with a result.
fn done(result: JobResult, took: Duration) -> AttemptEnd {
    let took_us = took.saturating_micros();
    AttemptEnd::Done { value: TaskValue::Job(Box::new(result)), took_us }
}

/// Returns the end of an attempt without a result. A job that fails on every node is not repeated.
fn failure(error: &ExecutionError) -> AttemptEnd {
    let reason = error.to_string();
    match error {
        ExecutionError::NotBegun(_) => AttemptEnd::Untaken { reason },
        ExecutionError::CannotRun(_) => AttemptEnd::Unable { reason },
        ExecutionError::NoJob | ExecutionError::SameName(_) => AttemptEnd::Failed { reason },
        // An argument or a pattern is invalid, or the output too long.
        ExecutionError::Io(error)
            if matches!(
                error.kind(),
                ErrorKind::InvalidInput | ErrorKind::ArgumentListTooLong | ErrorKind::FileTooLarge
            ) =>
        {
            AttemptEnd::Failed { reason }
        }
        // The command has run, and would have its effect twice.
        ExecutionError::Io(error)
            if matches!(error.kind(), ErrorKind::StorageFull | ErrorKind::QuotaExceeded) =>
        {
            let reason = format!("its computer has no room for its output and files: {reason}");
            AttemptEnd::Failed { reason }
        }
        ExecutionError::Files(_) | ExecutionError::Io(_) => AttemptEnd::Lost { reason },
    }
}

/// Moves the files and folders that match glob patterns to the same paths below `to`; returns
/// `false` if there are none.
///
/// # Errors
///
/// I/O errors; `InvalidInput` for an invalid pattern, and for one that leads out of `from`.
fn move_matching(from: &Path, patterns: &[String], to: &Path) -> io::Result<bool> {
    let invalid = |text: &str| io::Error::new(ErrorKind::InvalidInput, text);
    let parse = |pattern: &String| {
        let pattern = JobSpec::relative_pattern(pattern);
        let pattern = pattern.ok_or_else(|| invalid("a pattern leads out of its folder"))?;
        glob::Pattern::new(&pattern).map_err(|error| invalid(error.msg))
    };
    let patterns = patterns.iter().map(parse).collect::<io::Result<Vec<_>>>()?;
    let options =
        glob::MatchOptions { require_literal_separator: true, ..glob::MatchOptions::new() };
    // The walk of `glob` leaves out names that are no UTF-8, and follows links out of the folder.
    let mut folders = vec![PathBuf::new()];
    let mut has_moved = false;
    while let Some(folder) = folders.pop() {
        let entries = match fs::read_dir(from.join(&folder)) {
            Err(error) if error.kind() == ErrorKind::PermissionDenied => continue,
            entries => entries?.collect::<io::Result<Vec<_>>>()?,
        };
        for entry in entries {
            let path = folder.join(entry.file_name());
            let name = path.to_string_lossy();
            if patterns.iter().any(|pattern| pattern.matches_with(&name, options)) {
                fs::create_dir_all(to.join(&folder))?;
                fs::rename(entry.path(), to.join(&path))?;
                has_moved = true;
            } else if entry.file_type()?.is_dir() {
                folders.push(path);
            }
        }
    }
    Ok(has_moved)
}

/// Deletes the files in the folder of a job.
fn empty(folder: &Path) -> io::Result<()> {
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        if entry.file_type()?.is_dir() {
            folder::remove(&entry.path())?;
        } else {
            fs::remove_file(entry.path())?;
        }
    }
    Ok(())
}

/// Deletes the folder of a job. It gets another name first: the preparation of a job that was
/// cancelled may still write files, and finds no folder then.
fn remove(folder: &Path) {
    let renamed = folder.with_extension("removed");
    let removed = folder::remove(&renamed)
        .and_then(|()| fs::rename(folder, &renamed))
        .and_then(|()| folder::remove(&renamed));
    if let Err(error) = removed
        && error.kind() != ErrorKind::NotFound
    {
        tracing::warn!(path = %folder.display(), %error, "the folder of a job stays");
    }
}

#[cfg(test)]
mod tests {
    use covey_content::ContentStore;

    use super::*;

    #[test]
    fn files_that_match_are_moved_with_their_folders() {
        let root = tempfile::tempdir().unwrap();
        let from = root.path().join("a[1]");
        let to = root.path().join("to");
        for file in ["one.png", "two.txt", "out/three.png", "out/deep/four.txt"] {
            fs::create_dir_all(from.join(file).parent().unwrap()).unwrap();
            fs::write(from.join(file), file).unwrap();
        }
        let patterns = ["*.png", "out", "out/*.png", "none*"].map(str::to_owned);

        assert!(move_matching(&from, &patterns, &to).unwrap());

        for file in ["one.png", "out/three.png", "out/deep/four.txt"] {
            assert_eq!(fs::read_to_string(to.join(file)).unwrap(), file);
        }
        assert!(from.join("two.txt").exists() && !to.join("two.txt").exists());
        for invalid in ["../to/*", "["] {
            let error = move_matching(&from, &[invalid.to_owned()], &to).unwrap_err();
            let end = failure(&error.into());
            assert!(matches!(end, AttemptEnd::Failed { .. }), "{invalid}: no node can do that");
        }
        assert!(to.join("one.png").exists());
        assert!(!move_matching(&from, &["none*".to_owned()], &to).unwrap());
    }

    #[cfg(target_os = "linux")]
    #[test]
    fn file_whose_name_is_no_utf8_matches() {
        let root = tempfile::tempdir().unwrap();
        let from = root.path().join("from");
        let to = root.path().join("to");
        let name: &OsStr = std::os::unix::ffi::OsStrExt::from_bytes(b"o/caf\xe9");
        fs::create_dir_all(from.join("o")).unwrap();
        fs::write(from.join(name), "").unwrap();

        assert!(move_matching(&from, &["./o/*".to_owned()], &to).unwrap());

        assert!(to.join(name).exists());
    }

    #[test]
    fn file_that_two_steps_pass_on_is_named() {
        let root = tempfile::tempdir().unwrap();
        let from = root.path().join("from");
        let work = root.path().join("work");
        fs::create_dir_all(from.join("pages")).unwrap();
        fs::write(from.join("pages/index.html"), "").unwrap();
        let store = ContentStore::open(root.path().join("store"), 1 << 20).unwrap();
        let files = store.put_tree(&from).unwrap();
        store.restore(files, &work).unwrap();

        let error = store.restore(files, &work).unwrap_err();

        assert_eq!(repeated_file(&error.into(), &work).as_deref(), Some("pages/index.html"));
    }

    #[test]
    fn stated_variables_do_not_replace_the_identity_of_a_job() {
        let node = NodeId([1; 32]);
        let stated = |name: &str| BTreeMap::from([(name.to_owned(), "stated".to_owned())]);

        let own = variables(&stated("COVEY_JOB"), 17, node, Path::new("/srv/covey"));

        assert_eq!((&*own["COVEY_DATA"], &*own["COVEY_JOB"]), ("/srv/covey", "17"));
        let other = variables(&stated("COVEY_DATA"), 17, node, Path::new("/srv/covey"));
        assert_eq!(other["COVEY_DATA"], "stated");
    }

    #[test]
    fn job_with_an_invalid_file_name_in_its_result_is_not_repeated() {
        let path = "caf\u{fffd}".to_owned();

        let end = failure(&unstored(ContentError::Path { path }).into());

        assert!(matches!(end, AttemptEnd::Failed { .. }), "{end:?}");
    }

    #[test]
    fn job_without_room_for_its_output_is_not_repeated() {
        let no_space = ContentError::NoSpace { needed: 2, quota: 1 };
        for error in [io::Error::from(ErrorKind::StorageFull), unstored(no_space)] {
            let end = failure(&ExecutionError::Io(error));

            let AttemptEnd::Failed { reason } = &end else { panic!("{end:?}") };
            assert!(reason.contains("has no room for its output"), "{reason}");
        }
    }

    #[test]
    fn job_counts_as_started_until_its_end_is_reported() {
        let root = tempfile::tempdir().unwrap();
        fs::create_dir_all(root.path().join("17/work")).unwrap();

        for _restart in 0..2 {
            assert_eq!(interrupted(root.path()).unwrap(), BTreeSet::from([17]));
            assert!(!root.path().join("17/work").exists());
        }
    }

    #[cfg(unix)]
    #[test]
    fn marker_of_a_job_is_never_absent_during_a_start() {
        use std::os::unix::fs::MetadataExt as _;

        let root = tempfile::tempdir().unwrap();
        fs::create_dir_all(root.path().join("17/work")).unwrap();
        let marker = fs::File::open(root.path().join("17")).unwrap();

        interrupted(root.path()).unwrap();

        assert_ne!(marker.metadata().unwrap().nlink(), 0, "the folder was deleted");
    }

    #[test]
    fn folder_of_a_job_stays_without_its_files() {
        let root = tempfile::tempdir().unwrap();
        let job = root.path().join("17");
        fs::create_dir_all(job.join("work/out")).unwrap();
        for file in ["spool", "work/file", "work/out/file"] {
            fs::write(job.join(file), file).unwrap();
        }

        empty(&job).unwrap();

        assert_eq!(fs::read_dir(job).unwrap().count(), 0);
    }

    #[cfg(unix)]
    #[test]
    fn folder_without_write_access_is_deleted() {
        use std::os::unix::fs::PermissionsExt as _;

        let root = tempfile::tempdir().unwrap();
        let cache = root.path().join("job/cache");
        let job = root.path().join("job");
        fs::create_dir_all(&cache).unwrap();
        fs::write(cache.join("file"), "").unwrap();
        fs::set_permissions(&cache, fs::Permissions::from_mode(0o500)).unwrap();

        remove(&job);

        assert!(!job.exists());
    }
}
