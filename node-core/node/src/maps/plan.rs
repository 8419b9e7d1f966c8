//! Command, inputs and results folder of a recorded map.
//!
//! A map runs one command for each of many inputs. A *recorded* map does so without a connected
//! client, so its plan holds everything needed to make the jobs, even after a restart. The panel
//! supplies a command line and input files, from which each job is expanded when it is needed.
//! `covey map --detach` supplies jobs that are already prepared.

use std::{
    ffi::OsString,
    fs, io,
    path::{Path, PathBuf},
};

use covey_cluster_logic::tasks::Tasks;
use covey_types::{Name, job::JobSpec};
use glob::{MatchOptions, Pattern};
use serde::{Deserialize, Serialize};

use super::{
    JobSetupError, MapCommand, MapJob, MapOptions, check_paths,
    replacement::{JobValues, Template},
    script::check_nested_code,
};

/// Characters with a meaning for a shell, besides quotes and spaces.
const SHELL_CHARACTERS: &str = "|&;<>()$`*?[~\n";
/// Number of argument lists that a plan's command line can refer to: only the input files.
const LIST_COUNT: usize = 1;

/// Description of the jobs that a map has to run.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct MapPlan {
    pub(crate) name: Option<Name>,
    /// Command line, as typed into a shell.
    pub(crate) line: String,
    /// Files with one job each; empty for a single job.
    pub(crate) inputs: Vec<PathBuf>,
    /// Files and folders that every job gets.
    pub(crate) files: Vec<PathBuf>,
    /// Folder for the files that the jobs create or change; `None` discards those files.
    pub(crate) results: Option<PathBuf>,
    /// Computer, variables and secrets of all jobs.
    pub(crate) common: JobSpec,
    /// Jobs that a client has made, in place of `inputs`, `files`, `results` and `common`.
    pub(crate) prepared: Option<PreparedJobs>,
}

/// Jobs of `covey map --detach`, whose files are in the content store.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct PreparedJobs {
    pub(crate) jobs: Vec<JobSpec>,
    /// See [`MapOptions::max_open`].
    pub(crate) max_open: Option<u16>,
    /// `false` if the first failure cancels the map.
    pub(crate) keep_going: bool,
}

impl MapPlan {
    pub(crate) fn from_jobs(name: Option<Name>, prepared: PreparedJobs) -> Self {
        let line = prepared.jobs.first().map(shell_line).unwrap_or_default();
        Self { name, line, prepared: Some(prepared), ..Self::default() }
    }

    /// Returns the number of jobs.
    pub(crate) fn size(&self) -> usize {
        match &self.prepared {
            Some(prepared) => prepared.jobs.len(),
            None => self.inputs.len().max(1),
        }
    }

    pub(super) fn is_single_job(&self) -> bool {
        self.inputs.is_empty() && self.prepared.is_none()
    }

    pub(super) fn stops_at_failure(&self) -> bool {
        self.prepared.as_ref().is_some_and(|prepared| !prepared.keep_going)
    }

    pub(super) fn prepared_jobs(&self) -> &[JobSpec] {
        match &self.prepared {
            Some(prepared) => prepared.jobs.as_slice(),
            None => &[],
        }
    }

    pub(super) fn options(&self) -> MapOptions {
        MapOptions {
            name: self.name.clone(),
            size: self.size(),
            max_open: self.prepared.as_ref().and_then(|prepared| prepared.max_open),
            // On the command line, repeating a named map skips the jobs that have succeeded before.
            // In the panel, a name is only a label.
            reuses_jobs: self.prepared.is_some(),
        }
    }

    /// Checks the first job and its files, and creates the results folder. Blocks the thread.
    pub(crate) fn prepare(&self) -> Result<(), JobSetupError> {
        check_paths(&self.job(0)?.send)?;
        let Some(folder) = &self.results else { return Ok(()) };

        // Creating a temporary folder proves that the results can be written.
        match fs::create_dir_all(folder).and_then(|()| tempfile::tempdir_in(folder)) {
            Ok(_) => Ok(()),
            Err(error) => {
                Err(JobSetupError(format!("cannot write to {}: {error}", folder.display())))
            }
        }
    }

    /// Returns the first `count` command lines as a person would write them.
    pub(crate) fn preview(&self, count: usize) -> Result<Vec<String>, JobSetupError> {
        let template = Template::parse(&self.line, LIST_COUNT)?;

        let mut lines = Vec::new();
        for index in 0..count.min(self.inputs.len()) {
            // The job is expanded only so that the preview shows its errors.
            self.job(index)?;

            let arguments = vec![self.label(index).into_bytes()];
            let line = template.apply(&JobValues { arguments, number: index + 1 })?;
            lines.push(String::from_utf8_lossy(&line).into_owned());
        }

        Ok(lines)
    }

    /// Returns the name of an input, or else the command line of the job.
    pub(super) fn label(&self, index: usize) -> String {
        if let Some(job) = self.prepared_jobs().get(index) {
            return shell_line(job);
        }

        match self.inputs.get(index).and_then(|input| input.file_name()) {
            Some(name) => name.to_string_lossy().into_owned(),
            None => self.line.clone(),
        }
    }

    /// Returns the command and the files of a job.
    pub(super) fn job(&self, index: usize) -> Result<MapJob, JobSetupError> {
        let words = words(&self.line)?;
        if self.inputs.is_empty() {
            return Ok(MapJob { command: words, send: self.files.clone(), fetch: Vec::new() });
        }

        if Template::parse(&self.line, LIST_COUNT)?.is_literal() {
            return Err(JobSetupError("write {} where the name of the file belongs".to_owned()));
        }
        if needs_shell(&self.line) {
            check_nested_code(&self.line)?;
        }

        // Each job is sent its input, as with `--send {}`.
        let send = ["{}".to_owned()];
        let fetch: [String; 0] = [];
        let mut command = MapCommand::parse(&words, &send, &fetch)?;
        if !command.lists.is_empty() {
            return Err(JobSetupError("the files replace ':::' and its arguments".to_owned()));
        }

        // `MapCommand::job` takes both the argument and the job number `{#}` from `index`. It never
        // reads the earlier arguments, so we pad with empty ones instead of copying all inputs.
        let mut arguments = vec![OsString::new(); index];
        arguments.extend(self.inputs.get(index).map(OsString::from));
        command.lists.push(arguments);

        let mut job = command.job(index)?;
        job.send.extend_from_slice(&self.files);
        Ok(job)
    }
}

/// Splits a command line into words. A line that needs a shell becomes the script of `sh -c`.
///
/// Other lines run without a shell. A node can then tell that it lacks the program, and pass the
/// job on to another node; with a shell in between, the job would simply fail.
fn words(line: &str) -> Result<Vec<OsString>, JobSetupError> {
    if needs_shell(line) {
        return Ok(vec!["sh".into(), "-c".into(), line.into()]);
    }

    let Some(words) = shlex::split(line) else {
        return Err(JobSetupError("a quotation mark in the command is not closed".to_owned()));
    };
    if words.is_empty() {
        return Err(JobSetupError("the command is missing".to_owned()));
    }

    Ok(words.into_iter().map(OsString::from).collect())
}

/// Returns the command of a job as a line for a shell.
pub(super) fn shell_line(job: &JobSpec) -> String {
    match job.command.as_slice() {
        [shell, option, script] if shell == "sh" && option == "-c" => script.clone(),
        words => {
            shlex::try_join(words.iter().map(String::as_str)).unwrap_or_else(|_| words.join(" "))
        }
    }
}

fn needs_shell(line: &str) -> bool {
    let has_shell_syntax = line.contains(|c| SHELL_CHARACTERS.contains(c));
    let sets_variable = line
        .split_whitespace()
        .next()
        .is_some_and(|first| first.contains('='));
    has_shell_syntax || sets_variable
}

/// Returns the input files whose names match `pattern`. A folder among `paths` stands for the
/// visible files directly in it. Blocks the thread.
pub(crate) fn find_inputs(
    paths: &[PathBuf],
    pattern: Option<&str>,
) -> Result<Vec<PathBuf>, JobSetupError> {
    let pattern = Pattern::new(pattern.unwrap_or("*"))
        .map_err(|error| JobSetupError(format!("the pattern is invalid: {}", error.msg)))?;
    let options = MatchOptions { case_sensitive: false, ..MatchOptions::new() };

    let mut inputs = Vec::new();
    for path in paths {
        let files = files_in(path)
            .map_err(|error| JobSetupError(format!("cannot read {}: {error}", path.display())))?;
        inputs.extend(files);
    }

    inputs.retain(|input| {
        input
            .file_name()
            .is_some_and(|name| pattern.matches_with(&name.to_string_lossy(), options))
    });
    inputs.sort();
    inputs.dedup();

    if let Some(input) = inputs.iter().find(|input| input.to_str().is_none()) {
        return Err(JobSetupError(format!("the name {} is not valid UTF-8", input.display())));
    }

    // The cluster retains only this many ended jobs. With more inputs, results could be evicted
    // before their delivery.
    let max = Tasks::MAX_ENDED;
    match inputs.len() {
        0 => Err(JobSetupError("no file was found".to_owned())),
        count if count > max => {
            Err(JobSetupError(format!("{count} files are more than the limit of {max}")))
        }
        _ => Ok(inputs),
    }
}

/// Returns the visible files directly in a folder, or `path` itself if it is not a folder.
fn files_in(path: &Path) -> io::Result<Vec<PathBuf>> {
    if !fs::metadata(path)?.is_dir() {
        return Ok(vec![path.to_owned()]);
    }

    let mut files = Vec::new();
    for entry in fs::read_dir(path)? {
        let entry = entry?;
        if entry.path().is_file() && !entry.file_name().to_string_lossy().starts_with('.') {
            files.push(entry.path());
        }
    }

    Ok(files)
}

#[cfg(test)]
#[cfg(unix)]
mod tests {
    use super::*;

    #[test]
    fn line_runs_in_a_shell_only_if_it_needs_one() {
        let command = |line: &str| plan(line).job(1).unwrap().command;

        assert_eq!(command("lame {} '{#} {.}.mp3'"), ["lame", "b c.wav", "2 b c.mp3"]);
        assert_eq!(command("wc < {}"), ["sh", "-c", "covey_1='b c.wav'; wc < \"${covey_1}\""]);
        assert_eq!(plan("wc < {}").preview(3).unwrap(), ["wc < a.wav", "wc < b c.wav"]);
        for line in ["", "lame", "lame '{}", "lame {} ::: a"] {
            assert!(plan(line).job(0).is_err(), "{line}");
        }
    }

    #[test]
    fn name_of_a_file_never_becomes_code_of_an_inner_program() {
        for line in [r#"python3 -c "print('{}')""#, r#"sh -c "wc < {}""#, "true|bash -c {}"] {
            assert!(plan(line).job(0).is_err(), "{line}");
        }
        plan(r#"python3 -c "import sys; print(sys.argv[1])" {} > {.}.txt"#)
            .job(0)
            .unwrap();
    }

    #[test]
    fn folder_stands_for_its_visible_files_that_match() {
        let folder = tempfile::tempdir().unwrap();
        for name in ["b.WAV", "a.wav", ".c.wav", "d.txt"] {
            fs::write(folder.path().join(name), "").unwrap();
        }
        fs::create_dir(folder.path().join("e.wav")).unwrap();
        let paths = [folder.path().to_owned(), folder.path().join("a.wav")];

        let inputs = find_inputs(&paths, Some("*.wav")).unwrap();

        assert_eq!(inputs, ["a.wav", "b.WAV"].map(|name| folder.path().join(name)));
        assert!(find_inputs(&paths, Some("*.mp3")).is_err());
    }

    fn plan(line: &str) -> MapPlan {
        let inputs = vec!["/music/a.wav".into(), "/music/b c.wav".into()];
        MapPlan { line: line.to_owned(), inputs, ..MapPlan::default() }
    }
}
