//! Jobs: commands that run to their end on one computer of the cluster.
//!
//! A job is scheduled like any other task: the [`JobSpec`] is the payload of the task, and the
//! [`JobResult`] is its result. Every node keeps both, so they must stay small. Files and long
//! output are stored separately, and referred to by their [`ContentId`].

pub mod binary;

use std::{collections::BTreeMap, sync::Arc};

use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{
    agent::{AgentLimits, Confinement, SpecError, blob, cpu_limit::check_limit},
    content::ContentId,
    ids::NodeId,
    secret::SecretName,
};

/// Command to run once, on a computer that allows the submitter's programs.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields, default)]
pub struct JobSpec {
    /// Program and arguments. A relative program is looked up among the sent files, any other in
    /// the search path of the computer.
    pub command: Vec<String>,
    /// Environment variables in addition to the few set by the node.
    pub env: BTreeMap<String, String>,
    /// Secrets that the program gets as environment variables of the same names.
    pub secrets: Vec<SecretName>,
    /// Files for the working folder, which is otherwise empty.
    pub send: Option<ContentId>,
    /// Patterns of the files in the working folder that belong to the result.
    pub fetch: Vec<String>,
    /// Entry in the content store with a file named `stdin`, which becomes the standard input;
    /// `None` for empty input.
    pub stdin: Option<ContentId>,
    /// Computer of the job; `None`: the least busy one.
    pub node: Option<NodeId>,
    /// Labels that the computer must have.
    pub needs: BTreeMap<String, String>,
    /// Files of earlier jobs, which are also written to the working folder.
    pub inputs: Vec<ContentId>,
    /// Further arguments after `command` that are too long for a task or not UTF-8. They are stored
    /// in a file named `arguments`, each terminated by a null byte.
    #[ts(optional = nullable)]
    pub arguments: Option<ContentId>,
    /// Time after which the program is ended, in milliseconds; `None`: 30 days.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional)]
    pub timeout_ms: Option<u64>,
    /// Confinement; `None`: the program has the rights of the node's user.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional = nullable)]
    pub confinement: Option<Confinement>,
    /// Resident memory of the process group in MiB, above which the job is killed; `None`: no
    /// limit.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional = nullable)]
    pub memory_mib: Option<u32>,
    /// CPU time in percent of one CPU, to which the job is throttled; `None`: no limit.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[ts(optional = nullable)]
    pub cpu_percent: Option<u32>,
}

/// Result of a job.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[ts(optional_fields)]
pub struct JobResult {
    pub exit: JobExit,
    /// Computer that ran the job.
    pub node: NodeId,
    /// Duration of the program in milliseconds.
    pub took_ms: u64,
    /// Standard output; empty if `out` contains the output.
    #[serde(default, skip_serializing_if = "JobOutput::is_empty")]
    #[ts(as = "Option<JobOutput>", optional)]
    pub stdout: JobOutput,
    /// Standard error; empty if `out` contains the output.
    #[serde(default, skip_serializing_if = "JobOutput::is_empty")]
    #[ts(as = "Option<JobOutput>", optional)]
    pub stderr: JobOutput,
    /// Stored files `stdout` and `stderr`, if the output exceeds [`JobResult::MAX_INLINE`] bytes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub out: Option<ContentId>,
    /// Files that match the patterns of [`JobSpec::fetch`]; `None` if there are none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fetched: Option<ContentId>,
}

/// Way in which the program of a job ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum JobExit {
    /// Exit code.
    Code(i32),
    /// Number of the signal that ended the program.
    Signal(i32),
    /// Timeout in milliseconds, after which the program was ended.
    Timeout(u64),
    /// Memory limit in MiB, above which the program was killed.
    OverMemory(u32),
}

/// Output of a program: text, or base64 if a terminal would not show the bytes as they are.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(untagged)]
pub enum JobOutput {
    /// UTF-8 without control characters, except for tabs and line ends.
    Text(String),
    /// Any other bytes.
    Binary {
        #[serde(with = "blob")]
        #[ts(type = "string")]
        base64: Arc<[u8]>,
    },
}

impl JobSpec {
    /// Environment variable that tells the program its job number.
    pub const VARIABLE: &str = "COVEY_JOB";
    /// Name of the file in [`Self::arguments`].
    pub const ARGUMENTS_FILE: &str = "arguments";

    /// Validates the confinement and the limits.
    ///
    /// # Errors
    ///
    /// Returns the first violated rule.
    pub fn check(&self) -> Result<(), SpecError> {
        if let Some(confinement) = &self.confinement {
            confinement.check()?;
        }

        check_limit("memory_mib", self.memory_mib, AgentLimits::MAX_MEMORY_MIB)?;
        check_limit("cpu_percent", self.cpu_percent, AgentLimits::MAX_CPU_PERCENT)
    }

    /// Iterates over the stored files that the job needs.
    pub fn files(&self) -> impl Iterator<Item = ContentId> {
        let inputs = self.inputs.iter().copied();
        self.send
            .into_iter()
            .chain(self.stdin)
            .chain(inputs)
            .chain(self.arguments)
    }

    /// Returns the approximate size in the [binary] encoding, in bytes.
    #[must_use]
    pub fn size(&self) -> usize {
        /// Size of an empty specification: a byte for each field.
        const EMPTY_SIZE: usize = 15;

        let mut texts: Vec<&String> = Vec::new();
        texts.extend(&self.command);
        texts.extend(&self.fetch);
        for (name, value) in self.env.iter().chain(&self.needs) {
            texts.extend([name, value]);
        }
        if let Some(confinement) = &self.confinement {
            texts.extend(confinement.paths());
        }

        // Each string is preceded by its length, which usually takes one byte.
        let texts_size: usize = texts.iter().map(|text| text.len() + 1).sum();
        let secrets_size: usize = self.secrets.iter().map(|name| name.as_str().len() + 1).sum();
        let id_count = self.files().count() + usize::from(self.node.is_some());

        EMPTY_SIZE + texts_size + secrets_size + id_count * size_of::<ContentId>()
    }

    /// Returns a pattern of [`Self::fetch`] without `.` and empty parts; `None` if it leads out of
    /// the working folder.
    #[must_use]
    pub fn relative_pattern(pattern: &str) -> Option<String> {
        let parts: Vec<&str> =
            pattern.split('/').filter(|part| !matches!(*part, "" | ".")).collect();
        if pattern.starts_with('/') || parts.contains(&"..") {
            return None;
        }

        // A pattern such as `.` names the working folder itself, and so everything in it.
        if parts.is_empty() {
            return Some("*".to_owned());
        }
        Some(parts.join("/"))
    }
}

impl JobResult {
    /// Maximum bytes of output that are embedded in the result; longer output is stored as files.
    /// A task's result may have 32 KiB, but we use only a quarter of that, because every node keeps
    /// thousands of results.
    pub const MAX_INLINE: u64 = 8 << 10;

    /// Returns the approximate size in the [binary] encoding, in bytes.
    #[must_use]
    pub fn size(&self) -> usize {
        /// Size without output: three ids, and the numbers.
        const FIXED_SIZE: usize = 120;
        FIXED_SIZE + self.stdout.as_bytes().len() + self.stderr.as_bytes().len()
    }
}

impl JobExit {
    /// Returns `true` if the program reported success.
    #[must_use]
    pub fn is_success(self) -> bool {
        self == Self::Code(0)
    }

    /// Returns the exit status as a shell would report it: the exit code, 128 plus the number of a
    /// signal, or 124 after a timeout (like `timeout` in GNU coreutils).
    #[must_use]
    pub fn status(self) -> u8 {
        let code = match self {
            Self::Code(code) => code,
            Self::Signal(signal) => signal.saturating_add(128),
            Self::Timeout(_) => 124,
            // The status after `SIGKILL`, as from container engines.
            Self::OverMemory(_) => 137,
        };

        // Exit codes have 32 bits on Windows, and truncation would turn 256 into a success.
        u8::try_from(code).unwrap_or(u8::MAX)
    }
}

impl JobOutput {
    /// Wraps the bytes that a program wrote, as text if they are printable.
    #[must_use]
    pub fn new(bytes: Vec<u8>) -> Self {
        match String::from_utf8(bytes) {
            Ok(text) if text.chars().all(is_printable) => Self::Text(text),
            Ok(text) => Self::Binary { base64: text.into_bytes().into() },
            Err(error) => Self::Binary { base64: error.into_bytes().into() },
        }
    }

    /// Returns the bytes as the program wrote them.
    #[must_use]
    pub fn as_bytes(&self) -> &[u8] {
        match self {
            Self::Text(text) => text.as_bytes(),
            Self::Binary { base64 } => base64,
        }
    }

    /// Returns `true` if there is no output.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.as_bytes().is_empty()
    }
}

impl Default for JobOutput {
    fn default() -> Self {
        Self::Text(String::new())
    }
}

/// Returns `true` if a terminal shows `c` as text, instead of treating it as a command.
fn is_printable(c: char) -> bool {
    !c.is_control() || matches!(c, '\t' | '\n' | '\r')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn output_is_readable_in_json_and_keeps_its_bytes() {
        for (bytes, json) in [
            (&b"a\tb\n"[..], r#""a\tb\n""#),
            (b"\x1b[1m", r#"{"base64":"G1sxbQ=="}"#),
            (b"\xff\x00", r#"{"base64":"/wA="}"#),
        ] {
            let output = JobOutput::new(bytes.to_vec());

            assert_eq!(serde_json::to_string(&output).unwrap(), json);
            let decoded_output: JobOutput = serde_json::from_str(json).unwrap();
            assert_eq!(decoded_output.as_bytes(), bytes);
        }
    }

    #[test]
    fn exit_status_is_that_of_a_shell() {
        assert_eq!(JobExit::Code(3).status(), 3);
        assert_eq!(JobExit::Signal(15).status(), 143);
        assert_eq!(JobExit::Timeout(1).status(), 124);
        assert_eq!(JobExit::Code(-1).status(), 255);
    }
}
