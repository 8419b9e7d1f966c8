//! Prints the results of a map in the order of its arguments, and downloads their files.
//!
//! A map runs one job for each argument. The jobs end in any order, so each result is held back
//! until all earlier results are printed.

use std::{collections::BTreeMap, ffi::OsStr};

use covey_cluster_logic::tasks::JobView;
use covey_node::maps::{Downloads, FetchPattern, MapCommand};
use covey_runner::JobStream;
use indicatif::{ProgressBar, ProgressStyle};

use crate::{
    CliError, CliResult,
    client::Client,
    job::{
        describe_exit, describe_failure, describe_missing_files, download,
        patterns_in_current_folder, socket::JobSocket,
    },
    out::{Out, failure},
};

/// Highest exit code, as in GNU parallel. It means that more than 100 jobs have failed.
const MAX_EXIT_CODE: usize = 101;

/// Results of one map. The *index* of a job is its position in the order of the arguments.
pub(super) struct MapOutput<'a> {
    client: &'a Client,
    out: &'a Out,
    /// Command line from which the jobs are built. `None` for a detached map, which an earlier
    /// `covey map --detach` has started.
    command: Option<&'a MapCommand>,
    downloads: Downloads,
    /// Number of all jobs.
    total: usize,
    /// Results that are not printed yet, by index. An error means that there is no job to show, for
    /// example because its files could not be uploaded.
    ended: BTreeMap<usize, CliResult<JobView>>,
    printed_count: usize,
    pub(super) failed_count: usize,
    pub(super) is_cancelled: bool,
    /// Progress line on a terminal; dropping it clears the line.
    progress: Option<ProgressBar>,
}

impl<'a> MapOutput<'a> {
    /// Creates the output of a map that this command has started and follows.
    pub(super) fn attached(client: &'a Client, out: &'a Out, command: &'a MapCommand) -> Self {
        let output = Self::detached(client, out, command.count());
        Self { command: Some(command), downloads: Downloads::begin(), ..output }
    }

    /// Creates the output of a detached map. Its files arrive in the current folder and replace
    /// nothing, because the map may have started long ago, and in another folder.
    pub(super) fn detached(client: &'a Client, out: &'a Out, total: usize) -> Self {
        Self {
            client,
            out,
            command: None,
            downloads: Downloads::without_replacing(),
            total,
            ended: BTreeMap::new(),
            printed_count: 0,
            failed_count: 0,
            is_cancelled: false,
            progress: None,
        }
    }

    /// Records the result of the job at `index`, to be printed when its turn comes.
    pub(super) fn add(&mut self, index: usize, result: CliResult<JobView>) {
        if !result.as_ref().is_ok_and(is_success) {
            self.failed_count += 1;
        }
        self.ended.insert(index, result);
    }

    /// Prints the results whose turn has come, stopping at the first job that has not ended.
    pub(super) async fn print(&mut self, socket: &mut JobSocket) -> CliResult<()> {
        while let Some(result) = self.ended.remove(&self.printed_count) {
            self.print_one(socket, self.printed_count, result).await?;
        }
        self.show_progress();
        Ok(())
    }

    /// Prints the remaining ended jobs, and returns the number of failed jobs as the exit code.
    pub(super) async fn finish(mut self, socket: &mut JobSocket) -> CliResult<()> {
        while !self.out.closed()
            && let Some((index, result)) = self.ended.pop_first()
        {
            self.print_one(socket, index, result).await?;
        }

        // Clear the progress line before the closing notes.
        self.progress = None;

        let unfinished_count = self.total.saturating_sub(self.printed_count);
        let rest = format!("{unfinished_count} of {} jobs did not finish", self.total);
        if unfinished_count > 0 && self.is_cancelled {
            self.out.note(&format!("covey: cancelled: {rest}"));
            // A cancellation between two jobs fails neither of them. The map is incomplete all the
            // same, so the exit code must not be 0.
            self.failed_count = self.failed_count.max(1);
        } else if unfinished_count > 0 && !self.out.closed() {
            // Neither a cancellation nor a failure explains why jobs are missing.
            if self.failed_count == 0 {
                return Err(CliError::Lost);
            }
            self.out
                .note(&format!("covey: stopped after a failure: {rest}; `--keep-going` runs all"));
        }

        if self.failed_count == 0 {
            return Ok(());
        }
        let exit_code = u8::try_from(self.failed_count.min(MAX_EXIT_CODE)).unwrap_or(u8::MAX);
        Err(CliError::Exit(exit_code))
    }

    fn show_progress(&mut self) {
        let bar = self.progress.get_or_insert_with(|| {
            let style = ProgressStyle::with_template("{bar:20} {pos} of {len} jobs ended, {msg}")
                .unwrap_or_else(|_| ProgressStyle::default_bar());
            ProgressBar::new(self.total as u64).with_style(style)
        });

        let ended_count = self.printed_count + self.ended.len();
        bar.update(|state| state.set_pos(ended_count as u64));
        bar.set_message(format!("{} failed", self.failed_count));
    }

    /// Prints the output or the failure of one job, and downloads its files.
    async fn print_one(
        &mut self,
        socket: &mut JobSocket,
        index: usize,
        result: CliResult<JobView>,
    ) -> CliResult<()> {
        // Clear the progress line, so that it does not mix with the output.
        self.progress = None;
        self.printed_count += 1;

        let view = match result {
            Ok(view) => view,
            Err(error) => {
                self.out.error(&error);
                return Ok(());
            }
        };

        if self.out.json {
            self.out.json_line(&view);
        }
        let Some(result) = &view.result else {
            self.out.note(&format!("covey: {}", describe_failure(&view)));
            return Ok(());
        };

        if !self.out.json {
            if result.out.is_some() {
                // The output was too long to be included in the result, so ask the node for it.
                let waits_for_more = false;
                socket.print(self.out, view.job, waits_for_more).await?;
            } else {
                self.out.job_output(JobStream::Stdout, result.stdout.as_bytes());
                self.out.job_output(JobStream::Stderr, result.stderr.as_bytes());
            }
        }

        if !result.exit.is_success() {
            let input = self.describe_input(index);
            let end = describe_exit(result.exit);
            self.out.note(&format!("covey: job {} for {input} {end}", view.job));
        }
        if let Some(text) = describe_missing_files(&view) {
            self.out.note(&text);
        }

        let patterns = self.patterns(index, &view)?;
        if let Err(error) = download::fetch(self.client, &self.downloads, &view, &patterns).await {
            self.out.note(&failure(&error));
            // A job that failed by itself is counted already.
            if is_success(&view) {
                self.failed_count += 1;
            }
        }
        Ok(())
    }

    /// Names the arguments of a job, or their position if the map is detached.
    fn describe_input(&self, index: usize) -> String {
        let Some(command) = self.command else {
            return format!("input {}", index + 1);
        };
        let arguments = command.arguments(index).join(OsStr::new(" "));
        format!("{:?}", arguments.to_string_lossy())
    }

    /// Returns a job's `--fetch` patterns, each with the folder that receives its files.
    fn patterns(&self, index: usize, view: &JobView) -> CliResult<Vec<FetchPattern>> {
        match self.command {
            Some(command) => Ok(command.job(index)?.fetch),
            None => patterns_in_current_folder(&view.spec.fetch),
        }
    }
}

/// Returns `true` if the program has succeeded, and has left files if any were requested.
fn is_success(view: &JobView) -> bool {
    view.result.as_ref().is_some_and(|result| result.exit.is_success())
        && describe_missing_files(view).is_none()
}
