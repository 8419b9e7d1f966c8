//! Execution of one job: its files, its program, and its result.
//!
//! The runner calls `JobExecution::run` for each attempt on this node. The attempt waits for a CPU,
//! verifies the submitter's signature, restores the input files, runs the program, and stores the
//! output. Files that the program wrote, but that nobody receives, are not deleted at once: they
//! are set aside as *leftovers*, which a person can still recover.
//!
//! Each job has a folder that is named after its id. Even when empty, this folder is the job's
//! *marker*: it tells a restarted node that the job had begun, so that the node does not run it a
//! second time (invariant J3 in `jobs`).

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

use cap_std::{ambient_authority, fs::Dir};
use covey_blobs::ContentError;
use covey_cluster_logic::tasks::{AttemptEnd, JobTerms, NewTask, Queue, Task, TaskValue};
use covey_os::{folder, task::spawn_blocking};
use covey_runner::{
    Host, JobError, JobIdentity, JobProgram, JobSpool, JobStream, LeftoverOrigin, Leftovers,
};
use covey_types::{
    ContentId, DurationExt as _, Name, NodeId,
    agent::{DataFolder, Isolation, Program},
    certificate::Role,
    job::{JobExit, JobOutput, JobResult, JobSpec},
};
use tokio::{
    fs::File,
    sync::{OwnedSemaphorePermit, Semaphore, oneshot},
    time::{Instant, sleep, timeout},
};

use super::{Jobs, lease::RunLease, sealed, starts::StartLog};
use crate::{base::requests::RequestQueue, blob_transfer::ContentFetchError};

/// Maximum time that a job waits for a CPU on this node. Afterwards the job returns to its queue,
/// since another node may be free by then.
const BEGIN_TIMEOUT: Duration = Duration::from_secs(10);
/// Exit code of a shell for a program that it does not find.
const EXIT_NOT_FOUND: i32 = 127;
/// Subfolder of a job's folder in which the program runs.
const WORK: &str = "work";
/// Subfolder of a job's folder that collects the files that the submitter asked to get back.
const FETCHED: &str = "fetched";

/// Runs single jobs; cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct JobExecution {
    jobs: Jobs,
    host: Host,
    requests: RequestQueue,
    /// Parent of the jobs' folders; holds nothing else.
    folder: PathBuf,
    /// Number of times that each signed job has started on this node, to detect replays.
    starts: StartLog,
    /// One semaphore for each class of jobs, with one permit per CPU; see [`Queue::job_class`].
    processors: [Arc<Semaphore>; Queue::JOB_CLASSES],
}

/// Job that is ready to run.
struct PreparedJob {
    /// Submitting node.
    submitter: NodeId,
    /// Verified terms of the submitter's signature.
    terms: JobTerms,
    spec: JobSpec,
    program: JobProgram,
    /// `true` if another node can be tried, should the program be missing on this one.
    has_alternative: bool,
    /// Keeps a scheduled run from being active on two nodes; `None` for a job that needs no lease.
    lease: Option<RunLease>,
    /// CPU of the job, which is released when the job is dropped.
    _processor: OwnedSemaphorePermit,
}

/// Standard output and standard error in the result of a job.
#[derive(Default)]
struct ResultOutput {
    stdout: JobOutput,
    stderr: JobOutput,
    /// Id of the output if it is stored as files. The two inline parts are then empty.
    out: Option<ContentId>,
}

/// Reason why a job did not begin, or has no result.
#[derive(Debug, thiserror::Error)]
enum ExecutionError {
    /// This node does not begin the job, but another node may.
    #[error("{0}")]
    NotBegun(&'static str),
    /// The program cannot run on this node, but another node may have it.
    #[error(transparent)]
    CannotRun(JobError),
    /// The task is in a queue for jobs, but its payload is a call to an agent.
    #[error("the task is no job")]
    NoJob,
    /// The job is forged or altered, or stems from a version that did not sign jobs.
    #[error(
        "it lacks the signature of the computer that submitted it: run it again, or save its \
         schedule again"
    )]
    Unsigned,
    /// The signature of the job permits no further start on this node.
    #[error("it has started on this computer before, or has waited too long: run it again")]
    Replayed,
    /// The job's specification and its queue disagree about the isolation or the secrets.
    #[error("the confinement or the secrets of the job differ from those of its queue")]
    WrongQueue,
    /// The input files of the job could not be fetched.
    #[error("its files did not arrive: {0}")]
    Files(#[from] ContentFetchError),
    /// Two steps of a workflow, or two elements of one step, pass on files with the same name.
    #[error("earlier steps pass on several files named {0}: give each file another name")]
    SameName(String),
    /// The disk failed, or is full.
    #[error(transparent)]
    Io(#[from] io::Error),
}

impl JobExecution {
    /// Opens the folder of the jobs.
    ///
    /// Also returns the ids of the interrupted jobs: those that had begun before the node's last
    /// shutdown, and whose ends were not reported. Their files are set aside.
    pub(crate) fn open(
        folder: PathBuf,
        jobs: Jobs,
        host: Host,
        requests: RequestQueue,
        processors: u16,
    ) -> io::Result<(Self, BTreeSet<u64>)> {
        folder::create_private(&folder)?;
        let interrupted = recover_interrupted(&folder, host.leftovers())?;
        let processors = array::from_fn(|_| Arc::new(Semaphore::new(processors.into())));
        let starts = StartLog::open(folder.with_extension("starts"))?;

        Ok((Self { jobs, host, requests, folder, starts, processors }, interrupted))
    }

    /// Runs a job until its end, or until `stop_signal` completes.
    pub(super) async fn run(
        &self,
        id: u64,
        task: &Task,
        mut stop_signal: oneshot::Receiver<()>,
    ) -> AttemptEnd {
        let folder = self.folder.join(id.to_string());
        let preparation = tokio::select! {
            preparation = self.prepare(id, task, &folder) => preparation,
            _ = &mut stop_signal => Err(ExecutionError::NotBegun("it was cancelled")),
        };

        let is_prepared = preparation.is_ok();
        let end = match preparation {
            Ok(job) => self.run_prepared(id, task, job, &folder, &mut stop_signal).await,
            Err(error) => failure_end(&error),
        };
        self.jobs.close_spool(id);

        // Clean up before returning, so that a job counts as ended only once its files are gone
        // (invariant J2 in `jobs`).
        let has_begun = !matches!(end, AttemptEnd::NotStarted { .. } | AttemptEnd::Unable { .. });
        let written = if is_prepared { undelivered_folders(&end) } else { &[] };
        let leftovers = self.host.leftovers().clone();
        let cleanup = spawn_blocking(move || {
            if has_begun {
                clear_but_keep_marker(&folder, id, written, &leftovers);
            } else {
                remove(&folder);
            }
        });
        if let Err(error) = cleanup.await {
            tracing::warn!(job = id, %error, "cannot delete the files of a job");
        }

        end
    }

    /// Runs the program of a job until it exits, is stopped, times out, or loses its lease.
    async fn run_prepared(
        &self,
        id: u64,
        task: &Task,
        job: PreparedJob,
        folder: &Path,
        stop_signal: &mut oneshot::Receiver<()>,
    ) -> AttemptEnd {
        let limit = Duration::from_millis(task.spec.timeout_ms);
        let start = Instant::now();

        let lease = job.lease;
        let expiry = async {
            match lease {
                Some(lease) => lease.hold(|| self.confirm_lease(id, task)).await,
                None => pending().await,
            }
        };

        let mut has_timed_out = false;
        let mut has_expired = false;
        let stop = async {
            tokio::select! {
                _ = stop_signal => {}
                () = sleep(limit) => has_timed_out = true,
                () = expiry => has_expired = true,
            }
        };
        let outcome = self.execute_counted(id, job, folder, stop).await;

        if has_expired {
            tracing::warn!(job = id, "job was ended because its lease has expired");
            return AttemptEnd::Lost {
                reason: "its computer lost the connection to the cluster".to_owned(),
            };
        }

        match outcome {
            Ok(result) if has_timed_out => {
                let exit = JobExit::Timeout(task.spec.timeout_ms);
                success_end(JobResult { exit, ..result }, start.elapsed())
            }
            Ok(result) => success_end(result, start.elapsed()),
            Err(error) => failure_end(&error),
        }
    }

    /// Returns `true` if the run of a schedule is still assigned to this node.
    async fn confirm_lease(&self, id: u64, task: &Task) -> bool {
        let Some(group) = self.jobs.consensus.group() else {
            return false;
        };
        group.confirms_run(id, &task.spec.queue).await
    }

    /// Deletes the marker of a job whose end is reported.
    pub(super) fn forget(&self, id: u64) {
        let folder = self.folder.join(id.to_string());
        // Errors are ignored: the folder is missing if the job did not begin.
        drop(spawn_blocking(move || fs::remove_dir(folder)));
    }

    /// Checks that the submitter may run programs on this node, and has signed the job (invariant
    /// J5 in `jobs`). Returns the signed terms, and whether another node could run the job.
    async fn authorise(&self, task: &Task) -> Result<(JobTerms, bool), ExecutionError> {
        let queue = task.spec.queue.clone();
        let unable = task.unable.clone();
        let submitter = task.by;

        let permission = self.requests.read(move |node| {
            let (own_candidates, other_candidates): (Vec<_>, Vec<_>) = node
                .task_candidates(&queue)
                .into_iter()
                .partition(|candidate| candidate.node == node.id());

            // The queue identifies the submitter only by a prefix of its id, so being a candidate
            // for the queue is not enough. We also check the role of the full id.
            let is_permitted =
                !own_candidates.is_empty() && node.role_of(submitter) == Some(Role::Admin);
            if !is_permitted {
                return None;
            }

            let has_alternative = other_candidates
                .iter()
                .any(|candidate| !unable.contains(&candidate.agent));
            Some((node.cluster(), has_alternative))
        });
        let Ok(Some((cluster, has_alternative))) = permission.await else {
            return Err(ExecutionError::NotBegun("the computer does not run this program"));
        };

        let terms = task.verified_terms(cluster).ok_or(ExecutionError::Unsigned)?;
        Ok((terms.clone(), has_alternative))
    }

    /// Waits for a CPU, and writes the files of the job.
    async fn prepare(
        &self,
        id: u64,
        task: &Task,
        folder: &Path,
    ) -> Result<PreparedJob, ExecutionError> {
        let processors = self.processors.get(task.spec.queue.job_class()).cloned();
        let processor = async { processors?.acquire_owned().await.ok() };
        let Ok(Some(_processor)) = timeout(BEGIN_TIMEOUT, processor).await else {
            return Err(ExecutionError::NotBegun("all processors of the computer are busy"));
        };

        let (terms, has_alternative) = self.authorise(task).await?;
        let spec = job_of(&task.spec)?.clone();

        let work = folder.join(WORK);
        let input = folder.join("input");
        // `failure_end` treats a full disk as final, on the assumption that the command has run.
        // Here it has not, and another node may still run it, so we hide the kind of the error with
        // `io::Error::other`.
        folder::create_private(&work).map_err(io::Error::other)?;

        let mut inputs: Vec<(ContentId, &PathBuf)> = Vec::new();
        inputs.extend(spec.send.iter().chain(&spec.inputs).map(|files| (*files, &work)));
        inputs.extend(spec.stdin.iter().chain(&spec.arguments).map(|files| (*files, &input)));
        for (files, target) in inputs {
            self.jobs
                .content()
                .restore(files, &[task.by], target.clone())
                .await
                .map_err(|error| restore_error(error, target, has_alternative))?;
        }

        let program = job_program(&spec, id, self.jobs.node(), &work);

        // The inputs are recorded, so that only the files that the program writes become leftovers.
        let recording = spawn_blocking(move || Leftovers::record_start(&work)).await;
        recording.map_err(io::Error::other)?.map_err(io::Error::other)?;

        let scratch = folder.join("tmp");
        let stdin = match spec.stdin {
            Some(_) => Some(input_file(&input, "stdin")?),
            None => None,
        };
        let arguments = match spec.arguments {
            Some(_) => tokio::fs::read(input_file(&input, JobSpec::ARGUMENTS_FILE)?).await?,
            None => Vec::new(),
        };

        let name = task.spec.session.clone().or_else(|| program_name(&spec.command));
        let identity = Arc::new(JobIdentity::new(id, task.by, &spec));
        let JobSpec { memory_mib, cpu_percent, .. } = spec;
        let program = JobProgram {
            name,
            program,
            identity,
            scratch,
            stdin,
            arguments,
            memory_mib,
            cpu_percent,
            seal_secret: sealed::seal,
        };

        // Make the job's marker durable, so that not even a power cut lets the job start twice.
        // Jobs with several attempts may run twice anyway. They skip the sync, which would slow
        // down a batch of thousands of jobs.
        if task.spec.attempts == 1 {
            let parent = self.folder.clone();
            let sync_result = spawn_blocking(move || folder::sync(&parent)).await;
            sync_result.map_err(io::Error::other)?.map_err(io::Error::other)?;
        }

        let lease = if task.spec.queue.is_leased() {
            Some(RunLease::acquire(|| self.confirm_lease(id, task)).await)
        } else {
            None
        };

        let submitter = task.by;
        Ok(PreparedJob { submitter, terms, spec, program, has_alternative, lease, _processor })
    }

    /// Counts a start of the job and executes it, unless its signature permits no further start.
    async fn execute_counted(
        &self,
        id: u64,
        job: PreparedJob,
        folder: &Path,
        stop: impl Future<Output = ()> + Send,
    ) -> Result<JobResult, ExecutionError> {
        let starts = self.starts.clone();
        let submitter = job.submitter;
        let terms = job.terms.clone();
        let recording = spawn_blocking(move || starts.record(submitter, &terms)).await;
        // As in `prepare`, a full disk does not fail a job that has not begun.
        let count = recording.map_err(io::Error::other)?.map_err(io::Error::other)?;
        let Some(count) = count else {
            return Err(ExecutionError::Replayed);
        };

        let result = Box::pin(self.execute(id, job, folder, stop)).await;

        // A program that could not begin must not use up a start.
        if matches!(result, Err(ExecutionError::CannotRun(_))) {
            let starts = self.starts.clone();
            if let Ok(Err(error)) = spawn_blocking(move || starts.take_back(count)).await {
                tracing::warn!(job = id, %error, "a job that did not begin counts as started");
            }
        }

        result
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

        let start = Instant::now();
        let exit = match self.host.run_job(job.program, &spool, stop).await {
            Ok(exit) => exit,
            Err(error @ (JobError::CannotRun(_) | JobError::Missing(_))) => {
                if job.has_alternative {
                    return Err(ExecutionError::CannotRun(error));
                }

                // No other node can be tried, so the job fails as it would in a shell.
                let text = format!("covey: {error}\n");
                spool.append(JobStream::Stderr, text.as_bytes()).await?;
                JobExit::Code(EXIT_NOT_FOUND)
            }
            Err(JobError::Io(error)) => return Err(error.into()),
        };

        let took_ms = start.elapsed().saturating_millis();
        spool.complete();
        let ResultOutput { stdout, stderr, out } = self.store_output(id, &spool, folder).await?;
        let fetched = self.store_requested_files(job.spec.fetch, folder).await?;

        // Copies the result's files to the submitter, so that they survive the loss of this node.
        if job.submitter != self.jobs.node() {
            for files in out.into_iter().chain(fetched) {
                if let Err(error) = self.jobs.content().send(files, job.submitter).await {
                    tracing::debug!(job = id, %error, "files of a job are on its node only");
                }
            }
        }

        Ok(JobResult { exit, node: self.jobs.node(), took_ms, stdout, stderr, out, fetched })
    }

    /// Returns the output of a job for its result. Short output is inline, and longer output is
    /// stored as files.
    async fn store_output(
        &self,
        id: u64,
        spool: &JobSpool,
        folder: &Path,
    ) -> Result<ResultOutput, ExecutionError> {
        if spool.size() <= JobResult::MAX_INLINE {
            let (stdout, stderr) = spool.separate(Vec::new(), Vec::new()).await?;
            // Workflows and clients use inline output as it is, and would see the ciphertext of a
            // secret. Output with a secret is therefore always stored as files.
            if !sealed::has_secret(id, &stdout) {
                return Ok(ResultOutput {
                    stdout: JobOutput::new(stdout),
                    stderr: JobOutput::new(stderr),
                    out: None,
                });
            }
        }

        let output = folder.join("output");
        folder::create_private(&output)?;
        let stdout = File::create(output.join(JobStream::Stdout.name())).await?;
        let stderr = File::create(output.join(JobStream::Stderr.name())).await?;
        // The two files are closed before they are stored.
        drop(spool.separate(stdout, stderr).await?);

        let out = self.store(output).await?;
        Ok(ResultOutput { out: Some(out), ..ResultOutput::default() })
    }

    /// Stores the files of the working folder that match `patterns`; `None` if there are none.
    async fn store_requested_files(
        &self,
        patterns: Vec<String>,
        folder: &Path,
    ) -> Result<Option<ContentId>, ExecutionError> {
        if patterns.is_empty() {
            return Ok(None);
        }

        let work = folder.join(WORK);
        let fetched = folder.join(FETCHED);
        let to = fetched.clone();
        let move_task = spawn_blocking(move || move_matching(&work, &patterns, &to));
        let has_moved = move_task.await.map_err(io::Error::other)??;
        if !has_moved {
            return Ok(None);
        }

        Ok(Some(self.store(fetched).await?))
    }

    /// Adds a folder to the content store, and offers it to the other members.
    async fn store(&self, folder: PathBuf) -> Result<ContentId, ExecutionError> {
        let content = self.jobs.content();
        let id = content
            .run(move |store| store.put_tree(&folder))
            .await
            .map_err(store_error_to_io)?;
        content.provide(id);
        Ok(id)
    }
}

/// Returns the specification of a job.
///
/// The permission to run the job was checked against its queue, but what runs is its specification.
/// The submitter chooses both, and could hide an unconfined job in a queue for confined ones. So
/// both must agree on the isolation and the secrets.
fn job_of(task: &NewTask) -> Result<&JobSpec, ExecutionError> {
    let spec = task.payload.job().ok_or(ExecutionError::NoJob)?;
    let isolation = Isolation::from_confinement(spec.confinement.as_ref());
    let secrets: BTreeSet<_> = spec.secrets.iter().cloned().collect();

    match task.queue.job() {
        Some(queue) if queue.isolation == isolation && queue.secrets == secrets => Ok(spec),
        _ => Err(ExecutionError::WrongQueue),
    }
}

/// Classifies an error from restoring the input files of a job into the folder `target`.
fn restore_error(error: ContentFetchError, target: &Path, has_alternative: bool) -> ExecutionError {
    // Another system may be able to write what Windows cannot: links, names that differ only in
    // case, and names such as `a?`.
    if cfg!(windows) && has_alternative && matches!(error, ContentFetchError::Store(_)) {
        return ExecutionError::CannotRun(JobError::CannotRun(error.to_string()));
    }

    match duplicate_file_name(&error, target) {
        Some(name) => ExecutionError::SameName(name),
        None => error.into(),
    }
}

/// Returns the path of a file in the folder `input`, after checking that it is a regular file.
///
/// The submitter controls the contents of that folder, and the node opens the path with its own
/// rights. A symbolic link could therefore expose any file on this computer to a confined program.
fn input_file(input: &Path, name: &str) -> io::Result<PathBuf> {
    let path = input.join(name);
    if path.symlink_metadata()?.is_file() {
        return Ok(path);
    }

    Err(io::Error::new(ErrorKind::InvalidInput, format!("its input {name} is not a regular file")))
}

/// Returns the program of the job `id`, which runs on `node` in the folder `work`.
fn job_program(spec: &JobSpec, id: u64, node: NodeId, work: &Path) -> Program {
    Program {
        command: spec.command.clone(),
        env: job_variables(&spec.env, id, node, work),
        folder: Some(work.display().to_string()),
        confinement: spec.confinement.clone(),
        ..Program::default()
    }
}

/// Returns the name of the program that a command runs, such as `ffmpeg`. For a shell with a
/// script, that is the first program of the script.
fn program_name(command: &[String]) -> Option<Name> {
    let program = executable_name(command.first()?)?;

    if let [_, option, script, ..] = command
        && option == "-c"
        && program.as_str().ends_with("sh")
    {
        for step in script.split(['&', ';', '\n']) {
            if let Some(word) = step.split_whitespace().next()
                && word != "cd"
                && let Some(name) = executable_name(word)
            {
                return Some(name);
            }
        }
    }

    Some(program)
}

/// Returns the last part of a path in lower case; `None` if that is not a valid name.
fn executable_name(path: &str) -> Option<Name> {
    // Every member sees the name, so it must not be the end of a variable or of a whole line.
    if path.contains('=') || path.contains(" -") {
        return None;
    }

    let file_name = Path::new(path).file_name()?.to_str()?;
    Name::new(&file_name.to_lowercase()).ok()
}

/// Returns the environment of a job: the variables of its specification, its identity, and its
/// working folder `data` as `COVEY_DATA`.
///
/// Without that variable, `rm -r "$COVEY_DATA"/*` would delete from the root.
fn job_variables(
    spec_env: &BTreeMap<String, String>,
    job: u64,
    node: NodeId,
    data: &Path,
) -> BTreeMap<String, String> {
    // The specification may override the data folder, but not the identity.
    let mut variables = BTreeMap::new();
    variables.insert(DataFolder::VARIABLE.to_owned(), data.display().to_string());
    variables.extend(spec_env.clone());
    variables.insert("COVEY_NODE".to_owned(), node.to_string());
    variables.insert(JobSpec::VARIABLE.to_owned(), job.to_string());
    variables
}

/// Converts the error of storing a result's files, and keeps the kinds that `failure_end` treats as
/// final.
///
/// Neither a file name that is not Unicode nor a full disk is a reason to repeat the job elsewhere.
fn store_error_to_io(error: ContentError) -> io::Error {
    let kind = if matches!(error, ContentError::Path { .. }) {
        ErrorKind::InvalidInput
    } else if error.is_full() {
        ErrorKind::StorageFull
    } else {
        ErrorKind::Other
    };

    io::Error::new(kind, error)
}

/// Returns the jobs with a folder below `parent`, and clears these folders. The empty folders stay
/// as markers, so that these jobs still count as begun after another restart.
fn recover_interrupted(parent: &Path, leftovers: &Leftovers) -> io::Result<BTreeSet<u64>> {
    let folders: Vec<PathBuf> = fs::read_dir(parent)?.flatten().map(|job| job.path()).collect();

    let mut jobs = BTreeSet::new();
    for folder in folders {
        let name = folder.file_name().and_then(OsStr::to_str);
        if let Some(job) = name.and_then(|name| name.parse().ok()) {
            clear_but_keep_marker(&folder, job, &[WORK, FETCHED], leftovers);
            jobs.insert(job);
        } else {
            remove(&folder);
        }
    }

    Ok(jobs)
}

/// Returns the subfolders whose files should be kept as leftovers. For a failed job that includes
/// `FETCHED`, because a failed job's files are not always delivered to the submitter.
fn undelivered_folders(end: &AttemptEnd) -> &'static [&'static str] {
    let has_succeeded = matches!(
        end,
        AttemptEnd::Done { value: TaskValue::Job(result), .. } if result.exit.is_success()
    );
    if has_succeeded { &[WORK] } else { &[WORK, FETCHED] }
}

/// Sets aside what a job wrote to its subfolders `written`, and deletes its other files. The folder
/// itself stays as the job's marker, until the end of the job has been reported.
fn clear_but_keep_marker(folder: &Path, job: u64, written: &[&str], leftovers: &Leftovers) {
    if let Err(error) = set_aside_and_clear(folder, job, written, leftovers)
        && error.kind() != ErrorKind::NotFound
    {
        tracing::warn!(path = %folder.display(), %error, "cannot delete the files of a job");
    }
}

/// Clears the folder of a job, but only after all of its `written` subfolders have been set aside.
fn set_aside_and_clear(
    folder: &Path,
    job: u64,
    written: &[&str],
    leftovers: &Leftovers,
) -> io::Result<()> {
    let origin = LeftoverOrigin::Job(job);
    for name in written {
        leftovers.set_aside(&folder.join(name), &origin)?;
    }

    clear_folder(folder)
}

/// Returns the path of a file relative to `folder`, if `error` reports that this file exists
/// already.
fn duplicate_file_name(error: &ContentFetchError, folder: &Path) -> Option<String> {
    let ContentFetchError::Store(ContentError::Io(error)) = error else {
        return None;
    };
    if error.kind() != ErrorKind::AlreadyExists {
        return None;
    }

    // The path is known only from the message, which has the form `path: cause`.
    let text = error.to_string();
    let (path, _cause) = text.rsplit_once(": ")?;
    let relative_path = Path::new(path).strip_prefix(folder).ok()?;
    Some(relative_path.display().to_string())
}

/// Returns the end of an attempt with a result.
fn success_end(result: JobResult, took: Duration) -> AttemptEnd {
    let took_us = took.saturating_micros();
    AttemptEnd::Done { value: TaskValue::Job(Box::new(result)), took_us }
}

/// Classifies an attempt that produced no result. An error that would recur on any node becomes
/// `Failed`, which is final; the other outcomes allow a retry.
fn failure_end(error: &ExecutionError) -> AttemptEnd {
    let reason = error.to_string();
    match error {
        ExecutionError::NotBegun(_) => AttemptEnd::NotStarted { reason },
        ExecutionError::CannotRun(_) => AttemptEnd::Unable { reason },
        ExecutionError::NoJob
        | ExecutionError::WrongQueue
        | ExecutionError::Unsigned
        | ExecutionError::Replayed
        | ExecutionError::SameName(_) => AttemptEnd::Failed { reason },
        // An argument or a pattern is invalid, or the output too long.
        ExecutionError::Io(error)
            if matches!(
                error.kind(),
                ErrorKind::InvalidInput | ErrorKind::ArgumentListTooLong | ErrorKind::FileTooLarge
            ) =>
        {
            AttemptEnd::Failed { reason }
        }
        // The command has run already, so a retry would repeat its effects.
        ExecutionError::Io(error)
            if matches!(error.kind(), ErrorKind::StorageFull | ErrorKind::QuotaExceeded) =>
        {
            let reason = format!("its computer has no room for its output and files: {reason}");
            AttemptEnd::Failed { reason }
        }
        ExecutionError::Files(_) | ExecutionError::Io(_) => AttemptEnd::Lost { reason },
    }
}

/// Returns `true` if a pattern of the files to fetch matches a relative path. As in a shell, a
/// wildcard matches neither a `/` nor the dot at the start of a name.
pub(crate) fn matches_fetch(patterns: &[glob::Pattern], path: &Path) -> bool {
    const OPTIONS: glob::MatchOptions = glob::MatchOptions {
        case_sensitive: true,
        require_literal_separator: true,
        require_literal_leading_dot: true,
    };

    let name = path.to_string_lossy();
    patterns.iter().any(|pattern| pattern.matches_with(&name, OPTIONS))
}

/// Moves the files and folders that match glob patterns to the same paths below `to`; returns
/// `false` if there are none.
///
/// # Errors
///
/// I/O errors; `InvalidInput` for an invalid pattern, and for one that leads out of `from`.
fn move_matching(from: &Path, patterns: &[String], to: &Path) -> io::Result<bool> {
    let patterns = patterns
        .iter()
        .map(|pattern| parse_pattern(pattern))
        .collect::<io::Result<Vec<_>>>()?;

    let from = match Dir::open_ambient_dir(from, ambient_authority()) {
        Err(error) if error.kind() == ErrorKind::PermissionDenied => return Ok(false),
        from => from?,
    };

    fs::create_dir_all(to)?;
    let to = Dir::open_ambient_dir(to, ambient_authority())?;
    let top_level = PathBuf::new();
    move_below(&from, top_level, &patterns, &to)
}

/// Parses a pattern of files to fetch, which has to stay within the working folder.
fn parse_pattern(pattern: &str) -> io::Result<glob::Pattern> {
    let Some(relative) = JobSpec::relative_pattern(pattern) else {
        return Err(io::Error::new(ErrorKind::InvalidInput, "a pattern leads out of its folder"));
    };

    glob::Pattern::new(&relative)
        .map_err(|error| io::Error::new(ErrorKind::InvalidInput, error.msg))
}

/// Moves the matching entries below the subfolder `start` of `from`; returns `false` if there are
/// none.
///
/// A process that has outlived its job could replace a subfolder with a symbolic link at any
/// moment. All paths therefore go through the `Dir` handles, which refuse to leave their folder. We
/// walk the tree ourselves, because the walker of `glob` would also skip names that are not UTF-8.
fn move_below(
    from: &Dir,
    start: PathBuf,
    patterns: &[glob::Pattern],
    to: &Dir,
) -> io::Result<bool> {
    let mut folders = vec![start];
    let mut has_moved = false;

    while let Some(folder) = folders.pop() {
        let entries = match from.read_dir(Path::new(".").join(&folder)) {
            // This is also the error for a link that leads outside.
            Err(error) if error.kind() == ErrorKind::PermissionDenied => continue,
            entries => entries?.collect::<io::Result<Vec<_>>>()?,
        };

        for entry in entries {
            let path = folder.join(entry.file_name());
            if matches_fetch(patterns, &path) {
                to.create_dir_all(&folder)?;
                from.rename(&path, to, &path)?;
                has_moved = true;
            } else if entry.metadata().is_ok_and(|metadata| metadata.is_dir()) {
                folders.push(path);
            }
        }
    }

    Ok(has_moved)
}

/// Deletes the files in the folder of a job.
fn clear_folder(folder: &Path) -> io::Result<()> {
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

/// Deletes the folder of a job. Renames the folder first, because the preparation of a cancelled
/// job may still be writing files into it.
fn remove(folder: &Path) {
    let trash = folder.with_extension("removed");
    let result = folder::remove(&trash)
        .and_then(|()| fs::rename(folder, &trash))
        .and_then(|()| folder::remove(&trash));

    if let Err(error) = result
        && error.kind() != ErrorKind::NotFound
    {
        tracing::warn!(path = %folder.display(), %error, "cannot delete the folder of a job");
    }
}

#[cfg(test)]
mod tests {
    use covey_blobs::ContentStore;

    use super::*;

    #[test]
    fn files_that_match_are_moved_with_their_folders() {
        let root = tempfile::tempdir().unwrap();
        let from = root.path().join("a[1]");
        let to = root.path().join("to");
        for file in ["one.png", ".hidden.png", "two.txt", "out/three.png", "out/deep/four.txt"] {
            fs::create_dir_all(from.join(file).parent().unwrap()).unwrap();
            fs::write(from.join(file), file).unwrap();
        }
        let patterns = ["*.png", "out", "out/*.png", "none*"].map(str::to_owned);

        assert!(move_matching(&from, &patterns, &to).unwrap());

        for file in ["one.png", "out/three.png", "out/deep/four.txt"] {
            assert_eq!(fs::read_to_string(to.join(file)).unwrap(), file);
        }
        assert!(from.join("two.txt").exists() && !to.join("two.txt").exists());
        assert!(!to.join(".hidden.png").exists());
        for invalid in ["../to/*", "["] {
            let error = move_matching(&from, &[invalid.to_owned()], &to).unwrap_err();
            let end = failure_end(&error.into());
            assert!(matches!(end, AttemptEnd::Failed { .. }), "{invalid}: no node can do that");
        }
        assert!(to.join("one.png").exists());
        assert!(!move_matching(&from, &["none*".to_owned()], &to).unwrap());
    }

    #[cfg(unix)]
    #[test]
    fn subfolder_that_became_a_link_yields_no_file() {
        let [work, fetched, private] = [(); 3].map(|()| tempfile::tempdir().unwrap());
        fs::write(private.path().join("identity"), "").unwrap();
        std::os::unix::fs::symlink(private.path(), work.path().join("out")).unwrap();
        let open = |path: &Path| Dir::open_ambient_dir(path, ambient_authority()).unwrap();
        let patterns = [glob::Pattern::new("out/*").unwrap()];

        let result = move_below(&open(work.path()), "out".into(), &patterns, &open(fetched.path()));

        assert!(!result.unwrap());
        assert!(private.path().join("identity").exists());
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

    #[cfg(unix)]
    #[test]
    fn job_whose_input_is_a_link_fails() {
        let root = tempfile::tempdir().unwrap();
        let file = root.path().join("file");
        fs::write(&file, "").unwrap();
        std::os::unix::fs::symlink(&file, root.path().join("stdin")).unwrap();

        let end = failure_end(&input_file(root.path(), "stdin").unwrap_err().into());

        assert!(matches!(end, AttemptEnd::Failed { .. }), "{end:?}");
        assert_eq!(input_file(root.path(), "file").unwrap(), file);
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

        assert_eq!(duplicate_file_name(&error.into(), &work).as_deref(), Some("pages/index.html"));
    }

    #[test]
    fn job_with_a_secret_that_its_queue_omits_is_refused() {
        let task = |spec: &JobSpec| NewTask::job(spec, NodeId([1; 32])).unwrap();
        let secrets = vec!["API_TOKEN".parse().unwrap()];
        let honest = task(&JobSpec { secrets, ..JobSpec::default() });

        let concealed = NewTask { queue: task(&JobSpec::default()).queue, ..honest.clone() };

        assert_eq!(job_of(&honest).unwrap().secrets.len(), 1);
        assert!(matches!(job_of(&concealed), Err(ExecutionError::WrongQueue)));
    }

    #[test]
    fn job_without_a_name_is_measured_under_its_program() {
        let name_of = |words: &[&str]| {
            let command: Vec<String> = words.iter().map(|word| (*word).to_owned()).collect();
            program_name(&command).unwrap().to_string()
        };

        assert_eq!(name_of(&["/usr/bin/FFmpeg", "-i", "a.mov"]), "ffmpeg");
        assert_eq!(name_of(&["gzip", "-c", "notes"]), "gzip");
        assert_eq!(name_of(&["sh", "-c", "cd /srv && restic backup ."]), "restic");
        assert_eq!(name_of(&["sh", "-c", "KEY=se/cret aws s3 ls"]), "sh");
    }

    #[test]
    fn stated_variables_do_not_replace_the_identity_of_a_job() {
        let node = NodeId([1; 32]);
        let spec_env = |name: &str| BTreeMap::from([(name.to_owned(), "stated".to_owned())]);

        let with_job_variable =
            job_variables(&spec_env("COVEY_JOB"), 17, node, Path::new("/srv/covey"));

        assert_eq!(
            (&*with_job_variable["COVEY_DATA"], &*with_job_variable["COVEY_JOB"]),
            ("/srv/covey", "17")
        );
        let with_data_variable =
            job_variables(&spec_env("COVEY_DATA"), 17, node, Path::new("/srv/covey"));
        assert_eq!(with_data_variable["COVEY_DATA"], "stated");
    }

    #[test]
    fn job_with_an_invalid_file_name_in_its_result_is_not_repeated() {
        let path = "caf\u{fffd}".to_owned();

        let end = failure_end(&store_error_to_io(ContentError::Path { path }).into());

        assert!(matches!(end, AttemptEnd::Failed { .. }), "{end:?}");
    }

    #[test]
    fn job_without_room_for_its_output_is_not_repeated() {
        let no_space = ContentError::NoSpace { quota: 1 };
        for error in [io::Error::from(ErrorKind::StorageFull), store_error_to_io(no_space)] {
            let end = failure_end(&ExecutionError::Io(error));

            let AttemptEnd::Failed { reason } = &end else {
                panic!("{end:?}")
            };
            assert!(reason.contains("has no room for its output"), "{reason}");
        }
    }

    #[test]
    fn job_counts_as_started_until_its_end_is_reported() {
        let root = tempfile::tempdir().unwrap();
        fs::create_dir_all(root.path().join("17/work")).unwrap();
        fs::write(root.path().join("17/work").join("result"), "half").unwrap();
        let kept = tempfile::tempdir().unwrap();
        let leftovers = Leftovers::new(kept.path().to_owned(), covey_os::clock::wall);

        for _restart in 0..2 {
            assert_eq!(recover_interrupted(root.path(), &leftovers).unwrap(), BTreeSet::from([17]));
            assert!(!root.path().join("17/work").exists());
            assert_eq!(fs::read_dir(&kept).unwrap().count(), 1);
        }
    }

    #[cfg(unix)]
    #[test]
    fn marker_of_a_job_is_never_absent_during_a_start() {
        use std::os::unix::fs::MetadataExt as _;

        let root = tempfile::tempdir().unwrap();
        fs::create_dir_all(root.path().join("17/work")).unwrap();
        let marker = fs::File::open(root.path().join("17")).unwrap();
        let leftovers = Leftovers::new(root.path().join("kept"), covey_os::clock::wall);

        recover_interrupted(root.path(), &leftovers).unwrap();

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

        clear_folder(&job).unwrap();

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
