//! Typed commands to a node, by the control interface and by the command line.

use std::time::Duration;

use serde::de::DeserializeOwned;
use serde_json::Value;

use crate::{
    Caller, CliOutput, ErrorResponse, Node, TIMEOUT, TestAgent, agent_call,
    api::{CallAnswer, CommandRequest, DoctorReport, ErrorCode, SessionView, WaitForSession},
    await_ok, await_state, field, from_json,
};

/// Timeout of a call that is repeated: a call to a silent node must not use up the whole wait.
const POLLING_CALL_TIMEOUT_MS: u64 = 3_000;

impl Node {
    /// Executes a command that must succeed.
    ///
    /// # Panics
    ///
    /// If the command fails.
    #[track_caller]
    pub fn request<R: CommandRequest>(&self, request: &R) -> R::Reply {
        match self.try_request(request) {
            Ok(reply) => reply,
            Err(error) => panic!("{}: {}: {error}", self.name(), R::COMMAND),
        }
    }

    /// Executes a command that may fail.
    ///
    /// # Errors
    ///
    /// The error of the node, or a timeout.
    pub fn try_request<R: CommandRequest>(&self, request: &R) -> Result<R::Reply, ErrorResponse> {
        self.request_within(request, TIMEOUT)
    }

    /// Executes a command, and waits at most `timeout`.
    ///
    /// # Errors
    ///
    /// The error of the node, or a timeout.
    pub fn request_within<R: CommandRequest>(
        &self,
        request: &R,
        timeout: Duration,
    ) -> Result<R::Reply, ErrorResponse> {
        self.running_caller().request(request, timeout)
    }

    /// Repeats a command until the node accepts the command, for example after an election.
    pub fn await_reply<R: CommandRequest>(&self, request: &R) -> R::Reply {
        await_ok(&format!("{} accepts {}", self.name(), R::COMMAND), || self.try_request(request))
    }

    /// Executes a command by its wire name, for tests whose subject is the JSON itself.
    ///
    /// # Errors
    ///
    /// The error of the node, or a timeout.
    pub fn ask(&self, command: &str, arguments: &Value) -> Result<Value, ErrorResponse> {
        self.running_caller().ask(command, arguments, TIMEOUT)
    }

    /// Starts an agent that belongs to this node, without waiting for the agent.
    #[track_caller]
    pub fn start_agent(&self, agent: TestAgent) {
        self.request(&agent.into_request());
    }

    /// Calls a method without parameters, once.
    ///
    /// # Errors
    ///
    /// The error of the node or of the agent.
    pub fn call(&self, agent: &str, method: &str) -> Result<CallAnswer, ErrorResponse> {
        self.try_request(&agent_call(agent, method, Value::Null))
    }

    /// Calls a method until the agent answers.
    pub fn await_answer(&self, agent: &str, method: &str) -> CallAnswer {
        self.await_answer_that(agent, method, |_| true)
    }

    /// Calls a method until the answer is as expected.
    pub fn await_answer_that(
        &self,
        agent: &str,
        method: &str,
        is_expected: impl Fn(&CallAnswer) -> bool,
    ) -> CallAnswer {
        let mut call = agent_call(agent, method, Value::Null);
        call.timeout_ms = Some(POLLING_CALL_TIMEOUT_MS);

        let description = self.describe(&format!("{agent} answers {method} as expected"));
        await_ok(&description, || match self.try_request(&call) {
            Ok(answer) if is_expected(&answer) => Ok(answer),
            result => Err(format!("{result:?}")),
        })
    }

    /// Waits for the end of a session.
    pub fn await_session_end(&self, session: u64) -> SessionView {
        let wait = WaitForSession { session, wait_ms: Some(20_000) };
        await_state("the session ends", || self.await_reply(&wait), |view| view.end.is_some())
    }

    /// Runs `covey --json` like [`cli_ok`](Self::cli_ok), and reads the output as a `T`.
    #[must_use]
    #[track_caller]
    pub fn cli_as<T: DeserializeOwned>(&self, arguments: &[&str]) -> T {
        from_json(&self.cli_ok(arguments))
    }

    /// Repeats a command line until the command succeeds.
    pub fn await_cli(&self, arguments: &[&str]) {
        let description = format!("{} accepts `covey {}`", self.name(), arguments.join(" "));
        await_state(&description, || self.cli(arguments), |output| output.code == Some(0));
    }

    /// Runs `covey setting set` with `arguments`, as soon as the Raft group commits.
    pub fn configure(&self, arguments: &[&str]) {
        self.await_cli(&[&["setting", "set"], arguments].concat());
    }

    /// Runs `covey doctor`.
    #[must_use]
    pub fn doctor(&self) -> DoctorReport {
        self.cli_as(&["doctor"])
    }

    fn running_caller(&self) -> Caller {
        self.caller()
            .unwrap_or_else(|| panic!("{} does not run", self.name()))
    }
}

impl CliOutput {
    /// Returns the error with which the node has refused the command.
    ///
    /// # Panics
    ///
    /// If the command was not refused.
    #[must_use]
    #[track_caller]
    pub fn refusal(&self) -> ErrorCode {
        assert_eq!(self.code, Some(1), "{self:?}");
        field(&self.json, "/error")
    }
}
