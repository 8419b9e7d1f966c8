//! Results of a run of `deep` on disk, so that the next run continues where this one stopped.
//!
//! The first line of a journal is the *fingerprint* of all that decides the results: the files of
//! the tree, the compiler, and the `COVEY_` variables. A journal with another fingerprint is
//! discarded. Each further line is `KIND SECONDS NAME`.

use std::{
    collections::BTreeSet,
    env,
    fs::{self, File},
    hash::{DefaultHasher, Hash as _, Hasher as _},
    io::Write as _,
    path::{Path, PathBuf},
    time::Duration,
};

use crate::{
    files, places,
    shell::{Failure, cmd, io_failure, print_error},
};

/// Results of the earlier runs, and the file that takes new results. The default keeps nothing.
#[derive(Debug, Default)]
pub(super) struct Journal {
    path: Option<PathBuf>,
    fingerprint: String,
    /// Tests and steps whose latest result is a pass.
    pub(super) passed: BTreeSet<String>,
    /// Tests and steps that have failed at least once.
    pub(super) failed: BTreeSet<String>,
}

impl Journal {
    /// Reads the journal at `path`, or starts a new one if it has another fingerprint.
    pub(super) fn open(path: &Path, fingerprint: String) -> Result<Self, Failure> {
        let heading = format!("{fingerprint}\n");
        let text = fs::read_to_string(path).unwrap_or_default();
        let mut journal = Self { path: Some(path.to_owned()), fingerprint, ..Self::default() };

        // A line that was cut off could read as the name of another test.
        let entries = text.strip_prefix(&heading).unwrap_or_default();
        let entries = entries.trim_end_matches(|character| character != '\n');
        fs::write(path, heading + entries).map_err(|source| io_failure(path, source))?;

        for line in entries.lines() {
            match Vec::from_iter(line.splitn(3, ' ')).as_slice() {
                ["passed", _, name] => {
                    journal.passed.insert((*name).to_owned());
                }
                ["failed", _, name] => {
                    journal.passed.remove(*name);
                    journal.failed.insert((*name).to_owned());
                }
                _ => {}
            }
        }

        Ok(journal)
    }

    /// Records that a test or a step has passed.
    pub(super) fn record_pass(&self, name: &str, time: Duration) {
        self.append("passed", time, name);
    }

    /// Records that a test or a step has failed.
    pub(super) fn record_failure(&self, name: &str, time: Duration) {
        self.append("failed", time, name);
    }

    /// Records the duration of stages, for people who tune the runs.
    pub(super) fn record_stages(&self, names: &str, time: Duration) {
        self.append("stages", time, names);
    }

    /// Deletes the journal if the tree has changed since the run began, because its results may
    /// then belong to either state. Returns `true` in that case.
    pub(super) fn discard_if_outdated(&mut self) -> Result<bool, Failure> {
        let Some(path) = &self.path else { return Ok(false) };
        if fingerprint()? == self.fingerprint {
            return Ok(false);
        }

        fs::write(path, "").map_err(|source| io_failure(path, source))?;
        *self = Self::default();
        Ok(true)
    }

    fn append(&self, kind: &str, time: Duration, name: &str) {
        let Some(path) = &self.path else { return };
        let line = format!("{kind} {} {name}\n", time.as_secs());

        // A full disk must not end a run of hours.
        let file = File::options().append(true).open(path);
        if let Err(source) = file.and_then(|mut file| file.write_all(line.as_bytes())) {
            print_error(&io_failure(path, source).to_string());
        }
    }
}

/// Returns the fingerprint of the tree as it is now, with uncommitted changes.
pub(super) fn fingerprint() -> Result<String, Failure> {
    let mut hasher = DefaultHasher::new();
    cmd("rustc").arg("--version").read()?.hash(&mut hasher);

    let mut variables = BTreeSet::from_iter(env::vars_os());
    variables.retain(|(name, _)| name.to_string_lossy().starts_with("COVEY_"));
    variables.hash(&mut hasher);

    for file in BTreeSet::from_iter(files::tracked()?) {
        let path = places::root().join(&file);
        let content = fs::read(&path).map_err(|source| io_failure(&path, source))?;
        (file, content).hash(&mut hasher);
    }

    Ok(format!("{:016x}", hasher.finish()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_complete_and_latest_passes_of_the_same_tree_count() {
        let path = places::scratch_folder("journal").join("log");
        let text = "tree\npassed 1 node a\npassed 1 node b\nfailed 1 node b\npassed 1 node c";
        fs::write(&path, text).unwrap();

        let journal = Journal::open(&path, "tree".to_owned()).unwrap();
        assert_eq!(Vec::from_iter(journal.passed), ["node a"]);

        assert!(Journal::open(&path, "edited".to_owned()).unwrap().passed.is_empty());
    }
}
