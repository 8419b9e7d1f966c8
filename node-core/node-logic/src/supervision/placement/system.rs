//! Features that an operating system lacks.

use covey_types::agent::{AgentSpec, PartitionClass, Program, Runtime, relative_program};

/// Feature that an agent needs, and Windows lacks.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SystemLimit {
    /// The agent is a container or a project.
    #[error("Covey runs no containers on Windows")]
    Containers,
    /// The agent must never run twice, and Windows lacks the guard process that ensures this.
    #[error("Covey runs no exclusive programs on Windows")]
    Exclusive,
    /// A running program cannot be paused for a snapshot.
    #[error(
        "Windows takes snapshots only after the program has ended; to accept that, list Windows \
         among the systems of the agent (`--os windows`)"
    )]
    Snapshots,
    /// The program is a script with `#!`, or a program of another system.
    #[error("Windows cannot execute this file; name its interpreter, as in `python3 app.py`")]
    Executable,
}

/// Returns the reason why the system `os` cannot run an agent or a job.
#[must_use]
pub fn system_limit(spec: &AgentSpec, os: &str) -> Option<SystemLimit> {
    if os != "windows" {
        return None;
    }

    match &spec.runtime {
        Runtime::Builtin { .. } | Runtime::Endpoint { .. } => None,
        Runtime::Project(_) => Some(SystemLimit::Containers),
        Runtime::Program(_) if spec.class == PartitionClass::Exclusive => {
            Some(SystemLimit::Exclusive)
        }
        Runtime::Program(program) if is_for_unix(program) => Some(SystemLimit::Executable),
        // An agent that lists its systems has accepted the limit on snapshots.
        Runtime::Program(_) if spec.data.is_some() && spec.placement.os.is_empty() => {
            Some(SystemLimit::Snapshots)
        }
        Runtime::Program(_) => None,
    }
}

/// Returns `true` if the command is an absolute Unix path, or names a `#!` script or an ELF binary
/// among the agent's files.
fn is_for_unix(program: &Program) -> bool {
    let Some(command) = program.command.first() else {
        return false;
    };
    if command.starts_with('/') {
        return true;
    }

    let path = relative_program(command).unwrap_or(command);
    let Some(file) = program.files.iter().find(|file| file.path == path) else {
        return false;
    };
    file.contents.starts_with(b"#!") || file.contents.starts_with(b"\x7fELF")
}
