//! Tools of Covey itself, and the two tools with which a client finds and calls all others.

use covey_types::{
    NodeId,
    agent::AgentLimits,
    mcp::{Members, encode, object},
};
use serde_json::{Value, json, value::RawValue};

use super::{McpAccess, McpOptions, server::ClusterServer, text};
use crate::{
    control::{ApiResult, Control, ErrorCode},
    serve::mcp::{McpError, McpTool, find_tools},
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

const FIND: &str = "search_tools";
const CALL: &str = "call_tool";
/// Maximum number of tools that a search returns: a model reads all of them.
const MAX_FOUND: usize = 20;
/// Time to wait for the end of a job, in milliseconds: clients give up after a minute.
const JOB_WAIT_MS: u64 = 50_000;
/// Timeout for the start of a server, in milliseconds, as of `covey start`.
const START_MS: u64 = 60_000;

/// Returns the tools of Covey that a client may use.
fn own_tools(options: &McpOptions) -> impl Iterator<Item = OwnTool> {
    let is_apart = options.agent.is_some();
    let access = options.access;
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
    let is_open = move |tool: &OwnTool| {
        !is_apart && (tool.access == McpAccess::Read || tool.access == access)
    };
    tools.into_iter().filter(is_open)
}

/// Returns the definitions of Covey's tools for `tools/list`.
pub(super) fn tools(options: &McpOptions) -> Vec<Box<RawValue>> {
    let define = |tool: OwnTool| {
        let reads = tool.access == McpAccess::Read;
        definition(tool.name, tool.description, &tool.arguments, reads)
    };
    own_tools(options).map(define).collect()
}

/// Returns the definitions of the two tools of a client that searches.
pub(super) fn search_tools() -> Vec<Box<RawValue>> {
    let find = "Find tools by words of their names and descriptions. Returns their names, descriptions \
                and arguments.";
    let call = "Call a tool that search_tools has found.";
    let name = json!({ "type": "string" });
    vec![
        definition(FIND, find, &json!({ "query": name }), true),
        definition(CALL, call, &json!({ "name": name, "arguments": { "type": "object" } }), false),
    ]
}

fn definition(name: &str, description: &str, arguments: &Value, reads: bool) -> Box<RawValue> {
    encode(&json!({
        "name": name,
        "description": description,
        "inputSchema": { "type": "object", "properties": arguments },
        "annotations": { "readOnlyHint": reads },
    }))
}

/// Returns the parameters of the tool that a call of `call_tool` names, or those of another call.
pub(super) fn chosen_tool(mut params: Members) -> Result<Members, McpError> {
    if text(&params, "name")? != CALL {
        return Ok(params);
    }
    let arguments = params.remove("arguments").unwrap_or_else(|| encode(&Members::new()));
    let chosen: Members = serde_json::from_str(arguments.get())
        .map_err(|error| McpError::invalid(format!("`arguments`: {error}")))?;
    params.extend(chosen);
    Ok(params)
}

/// Calls a tool of Covey; `None` for tools of MCP servers.
pub(super) async fn call(
    server: &ClusterServer,
    params: &Members,
) -> Result<Option<Box<RawValue>>, McpError> {
    let name = text(params, "name")?;
    let arguments = params.get("arguments").map_or("null", |arguments| arguments.get());
    let arguments: Value = serde_json::from_str(arguments)
        .map_err(|error| McpError::invalid(format!("`arguments`: {error}")))?;
    if server.options.searches && name == FIND {
        let query = arguments.get("query").and_then(Value::as_str).unwrap_or_default();
        return Ok(Some(content(&found(server, query), false)));
    }
    if !own_tools(&server.options).any(|tool| tool.name == name) {
        return Ok(None);
    }
    Ok(Some(match run(&server.control, &name, arguments).await {
        Ok(reply) => content(&reply.to_string(), false),
        Err(error) => content(&error.to_string(), true),
    }))
}

/// Returns the tools that match a query, as a JSON list.
fn found(server: &ClusterServer, query: &str) -> String {
    let tools = server.tools().into_iter();
    let tools = tools.filter_map(|tool| {
        let named = serde_json::from_str::<McpTool>(tool.get()).ok()?;
        Some((tool, named))
    });
    let found = find_tools(tools.collect(), query).into_iter().take(MAX_FOUND);
    let found: Vec<Box<RawValue>> = found.map(|(tool, _)| tool).collect();
    encode(&found).get().to_owned()
}

fn content(text: &str, is_error: bool) -> Box<RawValue> {
    let part = json!({ "type": "text", "text": text });
    object([("content", encode(&[part])), ("isError", encode(&is_error))])
}

async fn run(control: &Control, tool: &str, arguments: Value) -> ApiResult<Value> {
    let argument = |name: &str| arguments.get(name).cloned().unwrap_or_default();
    let name = argument("name");
    let computer = argument("computer");
    match tool {
        "covey_list_agents" => agents(control).await,
        "covey_read_logs" => control.call("agent.logs", arguments).await,
        "covey_read_events" => control.call("event.query", arguments).await,
        "covey_read_job" => job(control, argument("job")).await,
        "covey_run_job" => {
            let node = node(control, &computer).await?;
            let jobs = json!([{ "command": argument("command"), "node": node }]);
            let accepted = control.call("job.run", json!({ "jobs": jobs })).await?;
            let number = accepted.pointer("/tasks/0").cloned().unwrap_or_default();
            let wait = json!({ "tasks": [number], "wait_ms": JOB_WAIT_MS });
            let result = match control.call("task.wait", wait).await {
                Ok(_) => job(control, number.clone()).await,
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
            let limits = json!({ "memory_mib": AgentLimits::MAX_MEMORY_MIB, "start_ms": START_MS });
            let spec =
                json!({ "name": name, "runtime": runtime, "ports": ports, "limits": limits });
            control.call("agent.start", json!({ "spec": spec })).await
        }
        "covey_stop_agent" => control.call("agent.stop", json!({ "name": name })).await,
        _ => {
            let to = node(control, &computer).await?;
            control.call("agent.move", json!({ "name": name, "to": to })).await
        }
    }
}

/// Describes all agents, without their commands and variables, which may contain secrets.
async fn agents(control: &Control) -> ApiResult<Value> {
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

/// Returns the reply about an accepted job. An error is part of the reply: alone, it would read as if the
/// job had not been accepted, and the model would run the command again.
fn accepted_job(number: &Value, result: ApiResult<Value>) -> Value {
    result.unwrap_or_else(|error| json!({ "job": number, "error": error.to_string() }))
}

async fn job(control: &Control, job: Value) -> ApiResult<Value> {
    let view = control.call("job.get", json!({ "job": job })).await?;
    let part = |place: &str| view.pointer(place).cloned().unwrap_or_default();
    // A job that waits has no output.
    let output = control.call("job.output", json!({ "job": job })).await.ok();
    Ok(json!({
        "job": job,
        "state": part("/state"),
        "exit": part("/result/exit"),
        "reason": part("/reason"),
        "output": output.as_ref().and_then(|output| output.get("text")),
    }))
}

/// Returns the id of the computer with a name; `None` without a name.
async fn node(control: &Control, name: &Value) -> ApiResult<Option<NodeId>> {
    if name.is_null() {
        return Ok(None);
    }
    let views = control.view_now().await?;
    let found = views.nodes.iter().find(|node| name.as_str() == Some(node.name.as_str()));
    Ok(Some(found.ok_or_else(|| ErrorCode::bad_value("computer", name.to_string()))?.id))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::control::ApiError;

    fn names(options: &McpOptions) -> Vec<&'static str> {
        own_tools(options).map(|tool| tool.name).collect()
    }

    #[test]
    fn read_only_client_gets_read_only_tools() {
        let reads = McpOptions::default();
        let all = McpAccess::Change;
        let changes = McpOptions { access: all, ..McpOptions::default() };
        let only = McpOptions { agent: "files".parse().ok(), access: all, searches: false };

        assert!(
            names(&reads).iter().all(|name| name.contains("_list_") || name.contains("_read_"))
        );
        assert!(names(&changes).contains(&"covey_stop_agent"));
        assert_eq!(names(&only), [""; 0]);
    }

    #[test]
    fn accepted_job_has_its_number_also_if_its_result_cannot_be_read() {
        let read = json!({ "job": 7, "exit": 0 });
        let error = ApiError::from(ErrorCode::NoAnswer);
        let unread = json!({ "job": 7, "error": error.to_string() });

        assert_eq!(accepted_job(&json!(7), Ok(read.clone())), read);
        assert_eq!(accepted_job(&json!(7), Err(error)), unread);
    }

    #[test]
    fn call_of_a_found_tool_is_that_of_the_tool() {
        let chosen = |text: &str| {
            let params = chosen_tool(serde_json::from_str(text).unwrap()).unwrap();
            encode(&params).get().to_owned()
        };

        let call =
            r#"{"_meta":1,"name":"call_tool","arguments":{"name":"a__b","arguments":{"c":2}}}"#;
        assert_eq!(chosen(call), r#"{"_meta":1,"arguments":{"c":2},"name":"a__b"}"#);
        assert_eq!(chosen(r#"{"name":"search_tools"}"#), r#"{"name":"search_tools"}"#);
    }
}
