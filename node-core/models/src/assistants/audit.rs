//! Audit trail of the MCP calls that assistants make.
//!
//! Each call becomes an event that names the assistant, the tool and the outcome. Every member of
//! the cluster stores the events, so they contain neither arguments nor results.

use covey_node_logic::Command;
use covey_types::{
    Name,
    event::{AssistantOutcome, EventKind, Excerpt},
};
use serde::Deserialize;

use super::server::ClusterServer;
use crate::mcp::McpResult;

/// Call that becomes an event when dropped, so that a cancelled call is recorded too.
pub(super) struct CallRecord<'a> {
    server: &'a ClusterServer,
    agent: Option<&'a Name>,
    tool: &'a str,
    outcome: AssistantOutcome,
}

/// The field of a JSON result by which a tool reports its failure.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct ToolFailure {
    is_error: bool,
}

impl<'a> CallRecord<'a> {
    /// Begins the record of a call, which counts as cancelled until another outcome is set. `agent`
    /// is `None` for Covey's own tools and for refused calls.
    pub(super) fn begin(server: &'a ClusterServer, agent: Option<&'a Name>, tool: &'a str) -> Self {
        Self { server, agent, tool, outcome: AssistantOutcome::Cancelled }
    }

    /// Records the outcome of `result`, and returns the result.
    pub(super) fn finish(mut self, result: McpResult) -> McpResult {
        self.outcome = match &result {
            Ok(json) if !reports_failure(json.get()) => AssistantOutcome::Succeeded,
            _ => AssistantOutcome::Failed,
        };
        drop(self);

        result
    }

    /// Records that the call was refused, because the tool is not offered to this assistant.
    pub(super) fn refuse(mut self) {
        self.outcome = AssistantOutcome::Refused;
        drop(self);
    }
}

/// Returns `true` if the JSON result of a tool has `isError` set.
fn reports_failure(result: &str) -> bool {
    serde_json::from_str::<ToolFailure>(result).is_ok_and(|failure| failure.is_error)
}

impl Drop for CallRecord<'_> {
    fn drop(&mut self) {
        let event = EventKind::AssistantCalled {
            client: self.server.client.clone(),
            agent: self.agent.cloned(),
            // The assistant chooses the tool name. With a line break in it, the assistant could
            // forge a line of the audit trail.
            tool: Excerpt::new(&self.tool.replace(char::is_control, " ")),
            outcome: self.outcome,
        };

        // `drop` cannot wait, so a task records the event.
        let control = self.server.control.clone();
        self.server.control.node().tasks().spawn(async move {
            // Despite its name, this command also records events that are not about settings.
            let command = Command::NoteSettings { events: vec![event] };
            // A node that cannot write to its disk reports that as a problem already.
            if let Err(error) = control.execute(command).await {
                tracing::warn!(%error, "call of an assistant was not recorded");
            }
        });
    }
}
