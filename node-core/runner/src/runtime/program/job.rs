//! Programs of jobs.
//!
//! A *job* is a single run of a command, at low priority and in a process group of its own. Unlike
//! an agent, it has no mailbox and no ports. Its output is buffered on disk, in a *spool*, with the
//! values of secrets masked.

use std::{
    ffi::OsStr,
    fs::File,
    future::pending,
    io,
    path::Path,
    process::{ExitStatus, Stdio},
    sync::Arc,
    time::Duration,
};

use covey_os::task::Task;
use covey_types::job::JobExit;
use tokio::{
    io::{AsyncRead, AsyncReadExt as _},
    process::Child,
    time,
};

use super::{
    confinement::confine,
    files::RunPaths,
    python_library,
    run::{TERM_GRACE, UNBUFFERED, check_cpu_limit, isolated, prepare},
};
use crate::{
    config::HostConfig,
    identity::ProgramIdentity,
    job::{JobError, JobProgram, JobSpool, JobStream},
    process_setup::ProcessSetup,
    runtime::{
        lifecycle::ProgramStartError,
        process::tree::{self, GroupSignal, Pid, ended, group_of, watch_end},
        resources::RuntimeResources,
    },
    secret_mask::{SecretMask, StreamMask},
};

/// Buffer size of one read, in bytes: the capacity of a pipe on Linux.
const READ_SIZE: usize = 64 << 10;
/// Time for the remaining output to reach the disk after every process of the group is dead. A busy
/// disk takes seconds. The wait needs a timeout, because a process that left its group may hold the
/// pipe open forever.
const OUTPUT_TIMEOUT: Duration = Duration::from_secs(10);

/// Process group of a job, killed on drop.
#[derive(Debug)]
struct JobGroup {
    id: Pid,
}

impl Drop for JobGroup {
    fn drop(&mut self) {
        tree::signal_group(self.id, GroupSignal::Kill);
    }
}

impl From<ProgramStartError> for JobError {
    fn from(error: ProgramStartError) -> Self {
        match error {
            ProgramStartError::CannotRun(text) => Self::CannotRun(text),
            ProgramStartError::Missing(program) => Self::Missing(program),
            ProgramStartError::Io(error) => Self::Io(error),
        }
    }
}

/// Runs a program until its end. Once `stop` completes, the process group gets `SIGTERM`. A second
/// later, the group and the processes that it started in other groups get `SIGKILL`. A program
/// above its memory limit gets `SIGKILL` at once.
pub(crate) async fn run(
    programs: &RuntimeResources,
    job: JobProgram,
    spool: &JobSpool,
    stop: impl Future<Output = ()> + Send,
) -> Result<JobExit, JobError> {
    check_cpu_limit(job.cpu_percent)?;
    let secrets = programs.secrets(&job.identity.secrets).await?;
    let mask = SecretMask::new(&secrets);
    // Standard output may be a dump that `***` would corrupt, so it gets reversible placeholders.
    let stdout_mask = StreamMask::sealing(&mask, |line| (job.seal_secret)(&job.identity, line))?;

    // A job names an existing working folder, so `prepare` has no folder to create.
    let unused_new_folder = Path::new("");
    let prepared_program = prepare(&job.program, unused_new_folder).await?;
    let input = match &job.stdin {
        Some(path) => File::open(path).map(Stdio::from),
        None => Ok(Stdio::null()),
    };
    let extra_arguments = split_arguments(&job.arguments)?;
    let token = programs
        .tokens
        .issue(ProgramIdentity::Job(Arc::clone(&job.identity)))?;

    let setup =
        ProcessSetup { has_low_priority: true, has_terminal: false, cpu_percent: job.cpu_percent };
    let mut command = isolated(programs, &prepared_program, setup);
    command
        .args(job.program.command.iter().skip(1))
        .args(extra_arguments)
        .envs(UNBUFFERED)
        .envs(&job.program.env)
        .envs(secrets.iter().map(|(name, value)| (name.variable(), value.reveal())))
        .env(HostConfig::TOKEN_VARIABLE, token.reveal())
        .stdin(input?);
    python_library::provide(&mut command, &programs.home).await?;

    let paths = RunPaths {
        home: programs.home.clone(),
        disks: programs.folders.disks.folders(),
        scratch: job.scratch,
        // The program may open its input again, as `/dev/stdin`.
        own: job
            .stdin
            .into_iter()
            .chain([prepared_program.folder.clone()])
            .collect(),
        stated_folder: None,
    };
    confine(&mut command, &job.program, &prepared_program, paths).await?;

    let no_lease = None;
    let mut child = programs.spawner()?.spawn(command, no_lease).await?;
    let group = JobGroup { id: group_of(&child)? };
    let raw_group_id = group.id.as_raw_pid();
    let metered_job = job.name.map(|name| programs.job_meter.watch(raw_group_id, name));

    let (Some(stdout), Some(stderr)) = (child.stdout.take(), child.stderr.take()) else {
        return Err(io::Error::other("the program has no output").into());
    };
    let stderr_mask = StreamMask::new(&mask);
    let readers = [
        Task::spawn(copy_to_spool(stdout, JobStream::Stdout, stdout_mask, spool.clone())),
        Task::spawn(copy_to_spool(stderr, JobStream::Stderr, stderr_mask, spool.clone())),
    ];

    let limit_exit = wait_for_end(programs, &mut child, group.id, job.memory_mib, stop).await;

    // Revoke the token, read the final CPU time, and kill the rest of the group. This comes before
    // the process is reaped, because its id may be reused afterwards.
    drop(token);
    drop(metered_job);
    drop(group);
    programs.spawner()?.report_end(raw_group_id.unsigned_abs()).await;
    let status = child.wait().await?;

    for mut reader in readers {
        match time::timeout(OUTPUT_TIMEOUT, &mut reader).await {
            Ok(result) => result.map_err(io::Error::other)??,
            Err(_) => reader.abort(),
        }
    }

    Ok(limit_exit.unwrap_or_else(|| exit_of(status)))
}

/// Splits arguments, each of which ends with a zero byte. On Windows, they must be UTF-8.
fn split_arguments(bytes: &[u8]) -> Result<Vec<&OsStr>, JobError> {
    let words = bytes
        .split_inclusive(|byte| *byte == 0)
        .filter_map(|word| word.strip_suffix(&[0]));

    #[cfg(unix)]
    let arguments = words
        .map(<OsStr as std::os::unix::ffi::OsStrExt>::from_bytes)
        .map(Some);
    #[cfg(windows)]
    let arguments = words.map(|word| str::from_utf8(word).ok().map(OsStr::new));

    arguments
        .collect::<Option<Vec<&OsStr>>>()
        .ok_or_else(|| JobError::CannotRun("an argument is not Unicode".to_owned()))
}

/// Waits until the program has ended, and kills it once `stop` completes or it exceeds its memory
/// limit. Returns `Some` only for the memory limit; otherwise the process's exit status applies.
async fn wait_for_end(
    programs: &RuntimeResources,
    child: &mut Child,
    group: Pid,
    memory_mib: Option<u32>,
    stop: impl Future<Output = ()> + Send,
) -> Option<JobExit> {
    let end = watch_end(group);
    let memory_excess = async {
        let Some(limit_mib) = memory_mib else {
            return pending().await;
        };
        programs.wait_for_memory_excess(group.as_raw_pid(), limit_mib).await;
        JobExit::OverMemory(limit_mib)
    };

    let exit = tokio::select! {
        // We skip `tree::kill` here, because its search for descendants in other groups takes
        // longer than a short job. The caller still kills the job's own group.
        () = ended(child, end.as_ref()) => return None,
        exit = memory_excess => Some(exit),
        () = stop => {
            tree::signal_group(group, GroupSignal::Terminate);
            // A program that does not end in time is killed below.
            let _ = time::timeout(TERM_GRACE, ended(child, end.as_ref())).await;
            None
        }
    };

    tree::kill(group).await;
    exit
}

/// Returns the way in which a process has ended.
pub(super) fn exit_of(status: ExitStatus) -> JobExit {
    match status.code() {
        Some(code) => JobExit::Code(code),
        None => JobExit::Signal(tree::signal_of(status).unwrap_or_default()),
    }
}

/// Appends a stream of a program to the spool until its end.
async fn copy_to_spool(
    mut pipe: impl AsyncRead + Unpin,
    stream: JobStream,
    mut mask: StreamMask,
    spool: JobSpool,
) -> io::Result<()> {
    // The buffer is not initialized, so a job with little output touches few of its memory pages.
    let mut bytes = Vec::<u8>::with_capacity(READ_SIZE);
    loop {
        bytes.clear();
        let is_end = pipe.read_buf(&mut bytes).await? == 0;

        // Masking can make the output longer than a frame may be, so it is split again.
        for frame in mask.apply(&bytes, is_end).chunks(READ_SIZE) {
            spool.append(stream, frame).await?;
        }

        if is_end {
            return Ok(());
        }
    }
}
