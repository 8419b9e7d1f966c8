//! Implements `covey start --watch`: updates an agent at each save, and follows its log.
//!
//! Each save is an ordinary update, so a version that fails its trial is rolled back, and data and
//! state carry over. The command owns nothing in the cluster, and the agent outlives it.

mod files;
mod progress;

use std::{path::Path, time::Duration};

use covey_node::control::{ErrorCode, GetStatus, RestartAgent, ResumeAgent, Sources, UpdateAgent};
use covey_os::clock;
use covey_types::{
    Name, Wall,
    agent::{AgentSpec, Program, Runtime},
};
use tokio::time::sleep;

use self::{files::WatchedFiles, progress::Progress};
use super::{choose_pin, complete_spec, edits, instances, log, submit};
use crate::{
    CliError, CliResult,
    args::{LogsArgs, StartArgs},
    client::Client,
    node::termination_signal,
    out::{Out, failure},
    spec,
};

/// Pause before the log is requested again, so that a lasting error causes no busy loop.
const LOG_RETRY_INTERVAL: Duration = Duration::from_secs(1);

const NOTHING_TO_WATCH: &str = "there is nothing to watch, because this command sends no files. \
    Give your program by a relative path, as in `-- python3 app.py` or `-- ./app`, or add `--file` \
    or `--folder`";
const FOLDER_ELSEWHERE: &str = "`--watch` can't watch a folder of another computer. Use `--file .` \
    instead of `--folder` to send your files there";

/// Starts or updates the agent, and keeps it up to date until the user interrupts.
pub(super) async fn run(client: &Client, out: &Out, args: &StartArgs) -> CliResult<()> {
    let started = clock::wall();
    let mut watch = Box::pin(Watch::start(client, out, args)).await?;
    let name = watch.name.clone();

    tokio::select! {
        result = Box::pin(watch.follow_files()) => return result,
        () = Box::pin(follow_log(client, out, &name, started)) => {}
        _ = termination_signal() => {}
    }

    if instances(client, &name).await?.iter().any(|agent| agent.should_run) {
        out.note(&format!("\nstopped watching; {name} keeps running until you stop it"));
    } else {
        out.note(&format!("\nstopped watching; {name} isn't running"));
    }
    Ok(())
}

struct Watch<'a> {
    client: &'a Client,
    out: &'a Out,
    args: &'a StartArgs,
    name: Name,
    files: WatchedFiles,
    progress: Progress<'a>,
    /// Notes about the sent files that are printed already.
    notes: Vec<String>,
}

impl<'a> Watch<'a> {
    /// Sends the first version. Errors end the command here, because they are in its arguments.
    async fn start(client: &'a Client, out: &'a Out, args: &'a StartArgs) -> CliResult<Self> {
        let mut files = WatchedFiles::default();
        let (mut spec, sources) = read_spec(args, &mut files)?;
        if files.is_empty() {
            return Err(CliError::Usage(NOTHING_TO_WATCH.to_owned()));
        }

        let pin = choose_pin(client, args, &spec).await?;
        let this_node = client.request(&GetStatus {}).await?.node;
        if runs_in_place(&spec) && pin.is_some_and(|node| node != this_node) {
            return Err(CliError::Usage(FOLDER_ELSEWHERE.to_owned()));
        }

        let name = spec.name.clone();
        let progress = Progress::new(client, out, name.clone());
        let mut watch = Self { client, out, args, name, files, progress, notes: Vec::new() };

        watch.prepare(&mut spec).await?;
        submit(client, args, spec.clone(), pin).await?;
        watch.activate(&spec, sources).await?;

        out.note("watching for changes; press Ctrl-C to stop watching");
        Ok(watch)
    }

    /// Sends each change and reports its outcome, until the agent or the node is gone.
    async fn follow_files(&mut self) -> CliResult<()> {
        let mut last_error = None;

        loop {
            match self.step().await {
                Ok(()) => last_error = None,
                Err(CliError::Refused(refusal))
                    if matches!(refusal.cause, ErrorCode::UnknownAgent { .. }) =>
                {
                    self.out
                        .note(&format!("stopped watching, because {} was removed", self.name));
                    return Ok(());
                }
                Err(error @ CliError::NoNode { .. }) => return Err(error),
                Err(error) => {
                    let text = failure(&error);
                    if last_error.as_ref() != Some(&text) {
                        self.out.note(&format!("{text}\nstill watching; save again to retry"));
                    }
                    last_error = Some(text);
                }
            }
        }
    }

    async fn step(&mut self) -> CliResult<()> {
        let has_changed = self.files.poll().await;
        self.progress.report().await?;
        if !has_changed || self.progress.must_finish_trial() {
            return Ok(());
        }

        self.out
            .note(&format!("changed: {}", edits::summarize(&self.files.take_changes())));
        self.progress.repeat();
        let (mut spec, sources) = read_spec(self.args, &mut self.files)?;
        if spec.name != self.name {
            return Err(CliError::Usage(format!(
                "this command watches {}; run it again to start {}",
                self.name, spec.name
            )));
        }

        // Unlike a start, an update neither undoes a move, nor brings back a removed agent.
        self.prepare(&mut spec).await?;
        self.client.request(&UpdateAgent { spec: spec.clone() }).await?;
        self.activate(&spec, sources).await
    }

    /// Uploads the files of a version, and readies the agent for it.
    async fn prepare(&mut self, spec: &mut AgentSpec) -> CliResult<()> {
        let notes = spec::describe(spec, self.args);
        for note in notes.iter().filter(|note| !self.notes.contains(note)) {
            self.out.note(note);
        }
        self.notes = notes;
        complete_spec(self.client, self.args, spec).await?;

        self.progress.remember_instances().await
    }

    /// Makes the version that was just sent take effect now.
    async fn activate(&mut self, spec: &AgentSpec, sources: Sources) -> CliResult<()> {
        let name = self.name.clone();
        let was_up = self.progress.was_up();
        self.progress.refresh().await?;

        if self.progress.is_stopped() {
            self.client.request(&ResumeAgent { name }).await?;
        } else if was_up && self.progress.is_updating() {
            // The old version of a stateless server would keep answering until the trial has ended.
            // After a restart, the new version has its trial alone.
            if spec.may_overlap() {
                self.client.request(&RestartAgent { name }).await?;
            }
        } else if was_up && runs_in_place(spec) {
            // The program reads its files in place, so an edit doesn't change its specification.
            self.client.request(&RestartAgent { name }).await?;
        } else if was_up {
            self.progress.keep_instances();
        }

        edits::record(self.client, &self.name, sources).await;
        Ok(())
    }
}

/// Reads the specification, and watches its sources. That includes a file that could not be read,
/// so that its return is noticed.
fn read_spec(args: &StartArgs, files: &mut WatchedFiles) -> CliResult<(AgentSpec, Sources)> {
    let mut sources = Sources::default();
    let result = spec::read(args, &mut sources);
    files.add(sources.clone());

    let spec = result?;
    files.add(code_in_folder(&spec));
    Ok((spec, sources))
}

fn runs_in_place(spec: &AgentSpec) -> bool {
    matches!(spec.runtime, Runtime::Program(Program { folder: Some(_), .. }))
}

/// Returns the executable and the scripts of a program with `--folder`. The program may write any
/// other file there itself, and would then restart forever.
fn code_in_folder(spec: &AgentSpec) -> Sources {
    let mut sources = Sources::default();
    if let Runtime::Program(Program { command, folder: Some(folder), .. }) = &spec.runtime {
        sources.script_folders.insert(folder.into());
        if let Some(program) = command.first().filter(|word| word.contains(['/', '\\'])) {
            sources.add(&Path::new(folder).join(program));
        }
    }
    sources
}

/// Prints the lines of the agent from `since` on, until standard output is closed.
async fn follow_log(client: &Client, out: &Out, name: &Name, mut since: Wall) {
    loop {
        let args = LogsArgs {
            name: name.clone(),
            lines: None,
            since: Some(since),
            until: None,
            timestamps: false,
            follow: true,
            search: None,
            service: None,
        };

        // `Watch::follow_files` reports the cause of an error, such as the removal of the agent.
        if log::run(client, out, args).await.is_ok() {
            return;
        }
        since = clock::wall();
        sleep(LOG_RETRY_INTERVAL).await;
    }
}
