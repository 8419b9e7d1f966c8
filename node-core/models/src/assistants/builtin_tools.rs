//! MCP tools of Covey itself, with which an assistant inspects and controls the cluster.
//!
//! Each tool translates its arguments into commands of the control interface. This module also has
//! the two tools of *search mode*. A client in that mode does not get the full list of tools, only
//! `search_tools` and `call_tool`, with which it finds and calls all others.

use covey_node::control::{ApiResult, Control, ErrorCode};
use covey_types::{
    NodeId,
    agent::AgentLimits,
    mcp::{Members, encode, object},
};
use serde_json::{Value, json, value::RawValue};

use super::{screening, server::ClusterServer, string_param};
use crate::mcp::{McpAccess, McpError, McpResult, McpTool, find_tools};

/// Built-in tool of Covey. Its name has no `__`, which marks the tools of agents.
struct BuiltinTool {
    name: &'static str,
    description: &'static str,
    /// JSON Schemas of the arguments, by name.
    arguments: Value,
    /// Right that a client needs.
    access: McpAccess,
}

const SEARCH_TOOL: &str = "search_tools";
const CALL_TOOL: &str = "call_tool";
/// Maximum number of tools that a search returns; small, because a model reads all of them.
const MAX_SEARCH_RESULTS: usize = 20;
/// Time to wait for the end of a job, in milliseconds. It stays below the minute after which
/// clients give up.
const JOB_WAIT_MS: u64 = 50_000;
/// Timeout for the start of a server, in milliseconds; the same as for `covey start`.
const START_TIMEOUT_MS: u64 = 60_000;

/// Returns the tools of Covey that a client may use.
fn allowed_tools(access: McpAccess) -> impl Iterator<Item = BuiltinTool> {
    let text = json!({ "type": "string" });
    let number = json!({ "type": "integer", "minimum": 0 });
    let words = json!({ "type": "array", "items": text });

    let tools = [
        BuiltinTool {
            name: "covey_list_agents",
            description: "List the agents of the cluster: programs, services and MCP servers, \
                          with their state, computer and capabilities.",
            arguments: json!({}),
            access: McpAccess::Read,
        },
        BuiltinTool {
            name: "covey_read_logs",
            description: "Read the newest lines of an agent's log, or the newest that contain \
                          a text.",
            arguments: json!({ "name": text, "lines": number, "search": text }),
            access: McpAccess::Read,
        },
        BuiltinTool {
            name: "covey_read_events",
            description: "Read the newest events of the cluster, such as starts, moves and \
                          failures of agents.",
            arguments: json!({ "name": text, "text": text, "limit": number }),
            access: McpAccess::Read,
        },
        BuiltinTool {
            name: "covey_read_job",
            description: "Read the state and the output of a job.",
            arguments: json!({ "job": number }),
            access: McpAccess::Read,
        },
        BuiltinTool {
            name: "covey_run_job",
            description: "Run a command once, on the least busy computer or a stated one, and \
                          return its output. covey_read_job reads the output of a job that takes \
                          longer.",
            arguments: json!({ "command": words, "computer": text }),
            access: McpAccess::Change,
        },
        BuiltinTool {
            name: "covey_call_agent",
            description: "Send an agent a message, and return its answer.",
            arguments: json!({ "name": text, "method": text, "params": {} }),
            access: McpAccess::Change,
        },
        BuiltinTool {
            name: "covey_start_agent",
            description: "Keep a program running as an agent, with an HTTP port if stated; \
                          without a command, start a stopped agent again.",
            arguments: json!({ "name": text, "command": words, "port": number }),
            access: McpAccess::Change,
        },
        BuiltinTool {
            name: "covey_stop_agent",
            description: "Stop an agent.",
            arguments: json!({ "name": text }),
            access: McpAccess::Change,
        },
        BuiltinTool {
            name: "covey_move_agent",
            description: "Move an agent to another computer.",
            arguments: json!({ "name": text, "computer": text }),
            access: McpAccess::Change,
        },
    ];

    tools.into_iter().filter(move |tool| tool.access <= access)
}

/// Returns the definitions of Covey's tools for `tools/list`.
pub(super) fn tools(access: McpAccess) -> Vec<Box<RawValue>> {
    allowed_tools(access)
        .map(|tool| {
            let is_read_only = tool.access == McpAccess::Read;
            definition(tool.name, tool.description, &tool.arguments, is_read_only)
        })
        .collect()
}

/// Returns the definitions of the two tools that a client gets in search mode.
pub(super) fn search_tools() -> Vec<Box<RawValue>> {
    let text = json!({ "type": "string" });

    let search_description = "Find tools by words of their names and descriptions. Returns their \
                              names, descriptions and arguments.";
    let search_arguments = json!({ "query": text });

    let call_description = "Call a tool that search_tools has found.";
    let call_arguments = json!({ "name": text, "arguments": { "type": "object" } });

    // Only the search is marked read-only, because `call_tool` can reach tools that change things.
    vec![
        definition(SEARCH_TOOL, search_description, &search_arguments, true),
        definition(CALL_TOOL, call_description, &call_arguments, false),
    ]
}

/// Encodes a tool for `tools/list`; `arguments` has a JSON Schema for each argument.
pub(super) fn definition(
    name: &str,
    description: &str,
    arguments: &Value,
    is_read_only: bool,
) -> Box<RawValue> {
    encode(&json!({
        "name": name,
        "description": description,
        "inputSchema": { "type": "object", "properties": arguments },
        "annotations": { "readOnlyHint": is_read_only },
    }))
}

/// Unwraps a call of `call_tool` into the parameters of the tool that it names. The parameters of
/// any other call are returned unchanged.
pub(super) fn unwrap_tool_call(mut params: Members) -> Result<Members, McpError> {
    if string_param(&params, "name")? != CALL_TOOL {
        return Ok(params);
    }

    let arguments = params.remove("arguments").unwrap_or_else(|| encode(&Members::new()));
    let inner_params: Members = serde_json::from_str(arguments.get())
        .map_err(|error| McpError::invalid(format!("`arguments`: {error}")))?;

    // The inner `name` replaces `call_tool`, while other parameters such as `_meta` stay.
    params.extend(inner_params);
    Ok(params)
}

/// Returns `true` if `name` is a built-in tool that this client may use.
pub(super) fn has_tool(server: &ClusterServer, name: &str) -> bool {
    let is_search_tool = server.scope.search && name == SEARCH_TOOL;
    is_search_tool || allowed_tools(server.scope.covey).any(|tool| tool.name == name)
}

/// Calls a built-in tool. The caller must have checked `name` with [`has_tool`].
pub(super) async fn call(server: &ClusterServer, name: &str, params: &Members) -> McpResult {
    let arguments = params.get("arguments").map_or("null", |arguments| arguments.get());
    let arguments: Value = serde_json::from_str(arguments)
        .map_err(|error| McpError::invalid(format!("`arguments`: {error}")))?;

    if name == SEARCH_TOOL {
        let query = arguments.get("query").and_then(Value::as_str).unwrap_or_default();
        let is_error = false;
        return Ok(text_result(&search(server, query), is_error));
    }

    // MCP reports the failure of a tool inside its result, where the model can read it.
    let (text, is_error) = match run(&server.control, name, arguments).await {
        Ok(reply) => (reply.to_string(), false),
        Err(error) => (error.to_string(), true),
    };
    Ok(text_result(&text, is_error))
}

/// Returns the tools that match a query, as a JSON list.
fn search(server: &ClusterServer, query: &str) -> String {
    let mut tools = Vec::new();
    for json in server.tools() {
        if let Ok(tool) = serde_json::from_str::<McpTool>(json.get()) {
            tools.push((json, tool));
        }
    }

    let matches: Vec<Box<RawValue>> = find_tools(tools, query)
        .into_iter()
        .take(MAX_SEARCH_RESULTS)
        .map(|(json, _)| json)
        .collect();
    encode(&matches).get().to_owned()
}

/// Encodes the result of a tool call that consists of one text.
pub(super) fn text_result(text: &str, is_error: bool) -> Box<RawValue> {
    let part = json!({ "type": "text", "text": text });
    object([("content", encode(&[part])), ("isError", encode(&is_error))])
}

/// Executes one of the tools that `allowed_tools` lists.
async fn run(control: &Control, tool: &str, arguments: Value) -> ApiResult<Value> {
    let name = argument(&arguments, "name");

    match tool {
        "covey_list_agents" => describe_agents(control).await,
        "covey_read_logs" => screening::read_logs(control, arguments).await,
        "covey_read_events" => screening::read_events(control, arguments).await,
        "covey_read_job" => describe_job(control, argument(&arguments, "job")).await,
        "covey_run_job" => run_job(control, &arguments).await,
        "covey_call_agent" => control.call("agent.call", arguments).await,
        "covey_start_agent" => start_agent(control, &arguments).await,
        "covey_stop_agent" => control.call("agent.stop", json!({ "name": name })).await,
        // Only `covey_move_agent` remains, because the caller has checked the name of the tool.
        _ => {
            let to = resolve_computer(control, &argument(&arguments, "computer")).await?;
            control.call("agent.move", json!({ "name": name, "to": to })).await
        }
    }
}

/// Returns the argument `name`; `null` if it is missing.
fn argument(arguments: &Value, name: &str) -> Value {
    arguments.get(name).cloned().unwrap_or_default()
}

/// Submits a job, and describes it after its end or after `JOB_WAIT_MS`.
async fn run_job(control: &Control, arguments: &Value) -> ApiResult<Value> {
    let node = resolve_computer(control, &argument(arguments, "computer")).await?;
    let jobs = json!([{ "command": argument(arguments, "command"), "node": node }]);
    let submission = control.call("job.run", json!({ "jobs": jobs })).await?;
    let number = submission.pointer("/tasks/0").cloned().unwrap_or_default();

    let wait = json!({ "tasks": [number], "wait_ms": JOB_WAIT_MS });
    let result = match control.call("task.wait", wait).await {
        Ok(_) => describe_job(control, number.clone()).await,
        Err(error) => Err(error),
    };

    Ok(accepted_job(&number, result))
}

/// Starts a program as an agent. Without a command, resumes the stopped agent of that name.
async fn start_agent(control: &Control, arguments: &Value) -> ApiResult<Value> {
    let name = argument(arguments, "name");
    let command = argument(arguments, "command");
    if command.is_null() {
        return control.call("agent.resume", json!({ "name": name })).await;
    }

    let mut ports = Vec::new();
    let port = argument(arguments, "port");
    if !port.is_null() {
        let number = port.as_u64().filter(|number| *number > 0);
        ports.push(json!({ "number": number }));
    }

    let spec = json!({
        "name": name,
        "runtime": { "kind": "program", "command": command },
        "ports": ports,
        "limits": { "memory_mib": AgentLimits::MAX_MEMORY_MIB, "start_ms": START_TIMEOUT_MS },
    });
    control.call("agent.start", json!({ "spec": spec })).await
}

/// Describes all agents, without their commands and variables, which may contain secrets.
async fn describe_agents(control: &Control) -> ApiResult<Value> {
    let views = control.view_now().await?;

    let mut agents = Vec::new();
    for mut agent in views.agents.iter().cloned() {
        agent.redact();
        let computer = views.nodes.iter().find(|node| Some(node.id) == agent.node);
        agents.push(json!({
            "name": agent.id,
            "state": agent.phase,
            "computer": computer.map(|node| node.name.as_str()),
            "ports": agent.ports,
            "capabilities": agent.capabilities,
            "waiting": agent.waiting,
        }));
    }

    Ok(Value::Array(agents))
}

/// Returns the reply about an accepted job. An error is embedded next to the job number. A bare
/// error would suggest that the job was not accepted, and the model would run the command again.
fn accepted_job(number: &Value, result: ApiResult<Value>) -> Value {
    result.unwrap_or_else(|error| json!({ "job": number, "error": error.to_string() }))
}

/// Describes the state of a job, with its output so far.
async fn describe_job(control: &Control, job: Value) -> ApiResult<Value> {
    let view = control.call("job.get", json!({ "job": job })).await?;

    // Ignore an error, because a queued job has no output yet.
    let output = control.call("job.output", json!({ "job": job })).await.ok();

    Ok(json!({
        "job": job,
        "state": view.pointer("/state"),
        "exit": view.pointer("/result/exit"),
        "reason": view.pointer("/reason"),
        "output": output.as_ref().and_then(|output| output.get("text")),
    }))
}

/// Looks up a computer's node id by its name. Returns `None` if the assistant gave no name.
async fn resolve_computer(control: &Control, name: &Value) -> ApiResult<Option<NodeId>> {
    if name.is_null() {
        return Ok(None);
    }

    let views = control.view_now().await?;
    match views
        .nodes
        .iter()
        .find(|node| name.as_str() == Some(node.name.as_str()))
    {
        Some(node) => Ok(Some(node.id)),
        None => Err(ErrorCode::bad_value("computer", name.to_string()).into()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use covey_node::control::ApiError;

    fn names(access: McpAccess) -> Vec<&'static str> {
        allowed_tools(access).map(|tool| tool.name).collect()
    }

    #[test]
    fn read_only_client_gets_read_only_tools() {
        let is_read = |name: &&str| name.contains("_list_") || name.contains("_read_");

        assert!(names(McpAccess::Read).iter().all(is_read));
        assert!(names(McpAccess::Change).contains(&"covey_stop_agent"));
        assert_eq!(names(McpAccess::None), [""; 0]);
    }

    #[test]
    fn accepted_job_has_its_number_also_if_its_result_cannot_be_read() {
        let reply = json!({ "job": 7, "exit": 0 });
        let error = ApiError::from(ErrorCode::NoAnswer);
        let error_reply = json!({ "job": 7, "error": error.to_string() });

        assert_eq!(accepted_job(&json!(7), Ok(reply.clone())), reply);
        assert_eq!(accepted_job(&json!(7), Err(error)), error_reply);
    }

    #[test]
    fn call_tool_request_is_unwrapped_to_the_named_tool() {
        let unwrap_call = |text: &str| {
            let params = unwrap_tool_call(serde_json::from_str(text).unwrap()).unwrap();
            encode(&params).get().to_owned()
        };

        let call =
            r#"{"_meta":1,"name":"call_tool","arguments":{"name":"a__b","arguments":{"c":2}}}"#;
        assert_eq!(unwrap_call(call), r#"{"_meta":1,"arguments":{"c":2},"name":"a__b"}"#);
        assert_eq!(unwrap_call(r#"{"name":"search_tools"}"#), r#"{"name":"search_tools"}"#);
    }
}
