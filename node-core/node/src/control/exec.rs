//! Runs a command line inside a running agent, like `docker exec`.
//!
//! A client starts the command with `exec.open`, exchanges input and output by repeating
//! `exec.write` and `exec.read`, and finally closes it. If the agent runs on another node, this
//! node relays the input and output; see `exec`.

use covey_types::{
    Name,
    agent::AgentPhase,
    exec::{ExecCommand, ExecInput, ExecOutput, TerminalSize},
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{ApiResult, Control, ErrorCode};
pub use crate::exec::InputOutcome;

/// Starts a command in a running agent. The command ends after two minutes without a request for
/// it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct OpenExec {
    /// Agent; for an agent with replicas, any running replica.
    pub name: Name,
    /// Program and arguments, at most 32 KiB; default: a shell.
    pub command: Option<Vec<String>>,
    /// Service of a project; needed if the project has several.
    pub service: Option<String>,
    /// Size of the terminal; default: pipes instead of a terminal.
    pub terminal: Option<TerminalSize>,
}

/// Started command.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct ExecOpened {
    /// Id for the further requests, which is valid on this computer alone.
    pub id: String,
}

/// Sends input to a command. If its input buffer is full, waits up to ten seconds.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
#[ts(optional_fields)]
pub struct WriteExec {
    pub id: String,
    /// Input; without it, the request only keeps the command running.
    pub input: Option<ExecInput>,
}

/// Takes the next output of a command, and waits up to ten seconds for some. Output is delivered
/// once, so a client whose request fails has to close the command.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct ReadExec {
    pub id: String,
}

/// Ends a command, if it still runs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct CloseExec {
    pub id: String,
}

pub(super) async fn open(control: &Control, request: OpenExec) -> ApiResult<ExecOpened> {
    let OpenExec { name, command, service, terminal } = request;
    let words = command.unwrap_or_default();

    // The command line may have to be sent to another node, so limit its encoded size. The encoding
    // adds up to three bytes for the length of each word.
    let size: usize = words.iter().chain(&service).map(|word| word.len() + 3).sum();
    if size > ExecCommand::MAX_CHUNK_LEN {
        return Err(ErrorCode::RequestTooLarge { max: ExecCommand::MAX_CHUNK_LEN }.into());
    }

    // Among replicas, prefer one that is running, and then one that at least has a node (`false`
    // sorts before `true`).
    let views = control.view_now().await?;
    let agent = views
        .agents
        .iter()
        .filter(|agent| agent.id == name || agent.replica_of.as_ref() == Some(&name))
        .min_by_key(|agent| (agent.phase != Some(AgentPhase::Running), agent.node.is_none()))
        .ok_or_else(|| ErrorCode::UnknownAgent { name: name.clone() })?;
    let Some(node) = agent.node else {
        return Err(ErrorCode::ExecRejected { reason: "the agent does not run".to_owned() }.into());
    };

    let command = ExecCommand { words, service, terminal };
    match control.node.parts.execs.open(node, agent.id.clone(), command).await {
        Ok(id) => Ok(ExecOpened { id }),
        Err(reason) => Err(ErrorCode::ExecRejected { reason }.into()),
    }
}

pub(super) async fn write(control: &Control, request: WriteExec) -> ApiResult<InputOutcome> {
    Ok(control.node.parts.execs.write(&request.id, request.input).await)
}

pub(super) async fn read(control: &Control, request: ReadExec) -> ApiResult<Vec<ExecOutput>> {
    Ok(control.node.parts.execs.read(&request.id).await)
}

pub(super) async fn close(control: &Control, request: CloseExec) -> ApiResult<()> {
    control.node.parts.execs.close(&request.id);
    Ok(())
}
