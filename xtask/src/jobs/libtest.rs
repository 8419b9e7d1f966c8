//! The test executables that cargo builds, and the tests in them.
//!
//! `cargo test` would run all tests of an executable in one process. This module finds the
//! executables in cargo's JSON messages and asks each for its tests, so that the runner can start
//! every test as a `Job` of its own.

use std::{
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

use super::{Job, Load};
use crate::{
    shell::{Cmd, Failure, io_failure},
    workspace::Member,
};

/// Test executables of one build.
#[derive(Debug)]
pub(crate) struct Binaries(Vec<Binary>);

impl Binaries {
    /// Runs `call`, a command of cargo that builds tests.
    pub(crate) fn build(call: Cmd) -> Result<Self, Failure> {
        let messages = call.arg("--message-format=json-render-diagnostics").read_messages()?;

        // Cargo reports them in the order of their completion, which varies.
        let mut binaries: Vec<Binary> = messages.lines().filter_map(Binary::from_message).collect();
        binaries.sort_by(|first, second| first.target.cmp(&second.target));
        Ok(Self(binaries))
    }

    /// Lists the tests of `members`, each with `load`.
    pub(crate) fn tests(&self, members: &[Member], load: Load) -> Result<Vec<Job>, Failure> {
        let mut jobs = Vec::new();
        for member in members {
            let manifest = member.folder.join("Cargo.toml");
            for binary in self.0.iter().filter(|binary| binary.manifest == manifest) {
                jobs.extend(binary.tests(load)?);
            }
        }

        Ok(jobs)
    }
}

/// A test binary that cargo reports.
#[derive(Debug, PartialEq, Eq)]
struct Binary {
    /// Name of the cargo target.
    target: String,
    path: PathBuf,
    /// `Cargo.toml` of the package.
    manifest: PathBuf,
}

impl Binary {
    /// Parses a JSON message of cargo. Returns `None` unless the message describes a test binary.
    fn from_message(line: &str) -> Option<Self> {
        // `features` follows the profile, whose `test` is `true` only for a test binary.
        if !line.contains("\"test\":true},\"features\"") {
            return None;
        }

        Some(Self {
            // The first `name` is the target's, because the package appears only with its id.
            target: string_field(line, "name")?.to_owned(),
            path: string_field(line, "executable")?.into(),
            manifest: string_field(line, "manifest_path")?.into(),
        })
    }

    /// Lists the tests, with a command for each.
    fn tests(&self, load: Load) -> Result<Vec<Job>, Failure> {
        let mut list = self.command();
        list.args(["--list", "--format", "terse"]).stderr(Stdio::inherit());
        let output = list.output().map_err(|source| io_failure(&self.path, source))?;
        if !output.status.success() {
            return Err(Failure::Program { command: format!("{} --list", self.path.display()) });
        }

        let mut jobs = Vec::new();
        for line in String::from_utf8_lossy(&output.stdout).lines() {
            let Some(test) = line.strip_suffix(": test") else {
                continue;
            };

            let mut command = self.command();
            command.args(["--exact", test, "--nocapture"]);
            let name = format!("{}::{test}", self.target);
            jobs.push(Job { name, command, load, needs: Vec::new() });
        }

        Ok(jobs)
    }

    /// Returns a command for the binary, with the working directory and the `CARGO_MANIFEST_DIR`
    /// that `cargo test` would set.
    fn command(&self) -> Command {
        let mut command = Command::new(&self.path);
        let folder = self.manifest.parent().unwrap_or(Path::new("."));
        command.current_dir(folder).env("CARGO_MANIFEST_DIR", folder);
        command
    }
}

/// Returns the first string value of `key` in a line of JSON.
pub(crate) fn string_field<'a>(line: &'a str, key: &str) -> Option<&'a str> {
    let (_, rest) = line.split_once(&format!("\"{key}\":\""))?;
    let (value, _) = rest.split_once('"')?;
    Some(value)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn test_binary_is_read_from_a_message_of_cargo() {
        let message = r#"{"reason":"compiler-artifact","package_id":"path+file:///a#0.1.0","manifest_path":"/a/Cargo.toml","target":{"kind":["lib"],"crate_types":["lib"],"name":"a_b","src_path":"/a/src/lib.rs","edition":"2024","doc":true,"doctest":true,"test":true},"profile":{"opt_level":"0","debuginfo":1,"debug_assertions":true,"overflow_checks":true,"test":true},"features":[],"filenames":["/t/a_b-1"],"executable":"/t/a_b-1","fresh":true}"#;
        let binary = Binary {
            target: "a_b".to_owned(),
            path: "/t/a_b-1".into(),
            manifest: "/a/Cargo.toml".into(),
        };

        assert_eq!(Binary::from_message(message), Some(binary));
        assert_eq!(
            Binary::from_message(&message.replace("true},\"features", "false},\"features")),
            None
        );
        assert_eq!(Binary::from_message(r#"{"reason":"build-finished","success":true}"#), None);
    }
}
