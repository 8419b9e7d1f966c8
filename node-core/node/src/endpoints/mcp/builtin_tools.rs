//! Tools of Covey itself, and the two tools with which a client finds and calls all others.

use covey_types::{
    NodeId,
    agent::AgentLimits,
    mcp::{Members, encode, object},
};
use serde_json::{Value, json, value::RawValue};

use super::{screening, server::ClusterServer, string_param};
use crate::{
    control::{ApiResult, Control, ErrorCode},
    serve::mcp::{McpAccess, McpError, McpResult, McpTool, find_tools},
};

/// Builtin tool of Covey. Its name contains one `_`, while tools of agents contain two.
struct OwnTool {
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
fn own_tools(access: McpAccess) -> impl Iterator<Item = OwnTool> {
    let tool =
        |name, description, arguments, access| OwnTool { name, description, arguments, access };
    let text = json!({ "type": "string" });
    let number = json!({ "type": "integer", "minimum": 0 });
    let words = json!({ "type": "array", "items": text });
    let tools = [
        tool(
            "covey_list_agents",
            "List the agents of the cluster: programs, services and MCP servers, with their state, \
             computer and capabilities.",
            json!({}),
            McpAccess::Read,
        ),
        tool(
            "covey_read_logs",
            "Read the newest lines of an agent's log, or the newest that contain a text.",
            json!({ "name": text, "lines": number, "search": text }),
            McpAccess::Read,
        ),
        tool(
            "covey_read_events",
            "Read the newest events of the cluster, such as starts, moves and failures of agents.",
            json!({ "name": text, "text": text, "limit": number }),
            McpAccess::Read,
        ),
        tool(
            "covey_read_job",
            "Read the state and the output of a job.",
            json!({ "job": number }),
            McpAccess::Read,
        ),
        tool(
            "covey_run_job",
            "Run a command once, on the least busy computer or a stated one, and return its output. \
             covey_read_job reads the output of a job that takes longer.",
            json!({ "command": words, "computer": text }),
            McpAccess::Change,
        ),
        tool(
            "covey_call_agent",
            "Send an agent a message, and return its answer.",
            json!({ "name": text, "method": text, "params": {} }),
            McpAccess::Change,
        ),
        tool(
            "covey_start_agent",
            "Keep a program running as an agent, with an HTTP port if stated; without a command, start \
             a stopped agent again.",
            json!({ "name": text, "command": words, "port": number }),
            McpAccess::Change,
        ),
        tool("covey_stop_agent", "Stop an agent.", json!({ "name": text }), McpAccess::Change),
        tool(
            "covey_move_agent",
            "Move an agent to another computer.",
            json!({ "name": text, "computer": text }),
            McpAccess::Change,
        ),
    ];
    tools.into_iter().filter(move |tool| tool.access <= access)
}

/// Returns the definitions of Covey's tools for `tools/list`.
pub(super) fn tools(access: McpAccess) -> Vec<Box<RawValue>> {
    let define = |tool: OwnTool| {
        let is_read_only = tool.access == McpAccess::Read;
        definition(tool.name, tool.description, &tool.arguments, is_read_only)
    };
    own_tools(access).map(define).collect()
}

/// Returns the definitions of the two tools that a client gets in search mode.
pub(super) fn search_tools() -> Vec<Box<RawValue>> {
    let find = "Find tools by words of their names and descriptions. Returns their names, descriptions \
                and arguments.";
    let call = "Call a tool that search_tools has found.";
    let name = json!({ "type": "string" });
    vec![
        definition(SEARCH_TOOL, find, &json!({ "query": name }), true),
        definition(
            CALL_TOOL,
            call,
            &json!({ "name": name, "arguments": { "type": "object" } }),
            false,
        ),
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
    params.extend(inner_params);
    Ok(params)
}

/// Returns `true` if the scope of `server` has a tool of Covey with this name.
pub(super) fn has_tool(server: &ClusterServer, name: &str) -> bool {
    server.scope.search && name == SEARCH_TOOL
        || own_tools(server.scope.covey).any(|tool| tool.name == name)
}

/// Calls a tool for which [`has_tool`] holds.
pub(super) async fn call(server: &ClusterServer, name: &str, params: &Members) -> McpResult {
    let arguments = params.get("arguments").map_or("null", |arguments| arguments.get());
    let arguments: Value = serde_json::from_str(arguments)
        .map_err(|error| McpError::invalid(format!("`arguments`: {error}")))?;
    if name == SEARCH_TOOL {
        let query = arguments.get("query").and_then(Value::as_str).unwrap_or_default();
        return Ok(text_result(&search(server, query), false));
    }
    Ok(match run(&server.control, name, arguments).await {
        Ok(reply) => text_result(&reply.to_string(), false),
        Err(error) => text_result(&error.to_string(), true),
    })
}

/// Returns the tools that match a query, as a JSON list.
fn search(server: &ClusterServer, query: &str) -> String {
    let tools = server.tools().into_iter();
    let tools = tools.filter_map(|tool| {
        let parsed_tool = serde_json::from_str::<McpTool>(tool.get()).ok()?;
        Some((tool, parsed_tool))
    });
    let matches = find_tools(tools.collect(), query).into_iter().take(MAX_SEARCH_RESULTS);
    let matches: Vec<Box<RawValue>> = matches.map(|(tool, _)| tool).collect();
    encode(&matches).get().to_owned()
}

/// Encodes the result of a tool call that consists of one text.
pub(super) fn text_result(text: &str, is_error: bool) -> Box<RawValue> {
    let part = json!({ "type": "text", "text": text });
    object([("content", encode(&[part])), ("isError", encode(&is_error))])
}

async fn run(control: &Control, tool: &str, arguments: Value) -> ApiResult<Value> {
    let argument = |name: &str| arguments.get(name).cloned().unwrap_or_default();
    let name = argument("name");
    let computer = argument("computer");
    match tool {
        "covey_list_agents" => describe_agents(control).await,
        "covey_read_logs" => screening::read_logs(control, arguments).await,
        "covey_read_events" => screening::read_events(control, arguments).await,
        "covey_read_job" => describe_job(control, argument("job")).await,
        "covey_run_job" => {
            let node = resolve_computer(control, &computer).await?;
            let jobs = json!([{ "command": argument("command"), "node": node }]);
            let submission = control.call("job.run", json!({ "jobs": jobs })).await?;
            let number = submission.pointer("/tasks/0").cloned().unwrap_or_default();
            let wait = json!({ "tasks": [number], "wait_ms": JOB_WAIT_MS });
            let result = match control.call("task.wait", wait).await {
                Ok(_) => describe_job(control, number.clone()).await,
                Err(error) => Err(error),
            };
            Ok(accepted_job(&number, result))
        }
        "covey_call_agent" => control.call("agent.call", arguments).await,
        "covey_start_agent" if argument("command").is_null() => {
            control.call("agent.resume", json!({ "name": name })).await
        }
        "covey_start_agent" => {
            let runtime = json!({ "kind": "program", "command": argument("command") });
            let port = argument("port");
            let ports: Vec<Value> = if port.is_null() {
                Vec::new()
            } else {
                vec![json!({ "number": port.as_u64().filter(|port| *port > 0) })]
            };
            let limits =
                json!({ "memory_mib": AgentLimits::MAX_MEMORY_MIB, "start_ms": START_TIMEOUT_MS });
            let spec =
                json!({ "name": name, "runtime": runtime, "ports": ports, "limits": limits });
            control.call("agent.start", json!({ "spec": spec })).await
        }
        "covey_stop_agent" => control.call("agent.stop", json!({ "name": name })).await,
        _ => {
            let to = resolve_computer(control, &computer).await?;
            control.call("agent.move", json!({ "name": name, "to": to })).await
        }
    }
}

/// Describes all agents, without their commands and variables, which may contain secrets.
async fn describe_agents(control: &Control) -> ApiResult<Value> {
    let views = control.view_now().await?;
    let computer = |id: Option<NodeId>| {
        views.nodes.iter().find(|node| Some(node.id) == id).map(|node| node.name.as_str())
    };
    let agents = views.agents.iter().map(|agent| {
        json!({
            "name": agent.id,
            "state": agent.phase,
            "computer": computer(agent.node),
            "ports": agent.ports,
            "capabilities": agent.capabilities,
            "waiting": agent.waiting,
        })
    });
    Ok(agents.collect())
}

/// Returns the reply about an accepted job. An error is embedded next to the job number. A bare
/// error would suggest that the job was not accepted, and the model would run the command again.
fn accepted_job(number: &Value, result: ApiResult<Value>) -> Value {
    result.unwrap_or_else(|error| json!({ "job": number, "error": error.to_string() }))
}

async fn describe_job(control: &Control, job: Value) -> ApiResult<Value> {
    let view = control.call("job.get", json!({ "job": job })).await?;
    let field = |pointer: &str| view.pointer(pointer).cloned().unwrap_or_default();
    // Ignore an error, because a queued job has no output yet.
    let output = control.call("job.output", json!({ "job": job })).await.ok();
    Ok(json!({
        "job": job,
        "state": field("/state"),
        "exit": field("/result/exit"),
        "reason": field("/reason"),
        "output": output.as_ref().and_then(|output| output.get("text")),
    }))
}

/// Returns the id of the computer with a name; `None` without a name.
async fn resolve_computer(control: &Control, name: &Value) -> ApiResult<Option<NodeId>> {
    if name.is_null() {
        return Ok(None);
    }
    let views = control.view_now().await?;
    let member = views.nodes.iter().find(|node| name.as_str() == Some(node.name.as_str()));
    Ok(Some(member.ok_or_else(|| ErrorCode::bad_value("computer", name.to_string()))?.id))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::control::ApiError;

    fn names(access: McpAccess) -> Vec<&'static str> {
        own_tools(access).map(|tool| tool.name).collect()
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
