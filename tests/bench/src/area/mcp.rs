//! Latency of a tool call: through the gateway of the node that runs the MCP server, and directly
//! over the standard streams of a second instance of that server.

use std::{process::Stdio, time::Instant};

use serde_json::{Value, json};
use tokio::{
    io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader, Lines},
    process::{Child, ChildStdin, ChildStdout, Command},
    time::timeout,
};

use super::{RUNS, cluster, consensus::refused_error};
use crate::{
    error::BenchError,
    event_stream::{EventRequest, EventStreamClient},
    figure::{Report, differences, median},
    node::Node,
    site::Site,
    wait::STEP_TIMEOUT,
};

/// Server of the examples, with the tool `where`.
const SERVER: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../examples/agents/mcp/server.py");
/// Calls to each server in a run.
const CALLS: usize = 500;
/// Text that every successful response contains.
const RESULT: &str = "\"result\"";

/// Server whose standard streams belong to the benchmark.
#[derive(Debug)]
struct PipedServer {
    input: ChildStdin,
    output: Lines<BufReader<ChildStdout>>,
    /// Killed on drop.
    _process: Child,
}

pub(super) async fn measure(report: &mut Report) -> Result<(), BenchError> {
    let site = Site::new()?;
    let nodes = cluster(&site, &["one", "two", "three"]).await?;
    let Some(node) = nodes.first() else { return Ok(()) };
    node.covey(&["start", "dice", "--mcp", "--on", "one", "--", "python3", SERVER])
        .await?;
    let params = json!({ "name": "where", "arguments": {} });
    let call = json!({ "jsonrpc": "2.0", "id": 1, "method": "tools/call", "params": params });
    let call = format!("{call}\n");
    let mut gateway = EventStreamClient::connect(&request(node, &call).await?).await?;
    let mut pipe = PipedServer::start()?;
    let mut gateway_medians = Vec::new();
    let mut pipe_medians = Vec::new();
    for run in 0..=RUNS {
        let mut gateway_times = Vec::new();
        let mut pipe_times = Vec::new();
        for _ in 0..CALLS {
            gateway_times.push(gateway.ask().await?.as_secs_f64() * 1e6);
            pipe_times.push(pipe.call(&call).await?);
        }
        if run > 0 {
            gateway_medians.push(median(gateway_times));
            pipe_medians.push(median(pipe_times));
        }
    }
    report.median("call", "µs", &gateway_medians);
    report.median("pipe_call", "µs", &pipe_medians);
    report.median("call_overhead", "µs", &differences(&gateway_medians, &pipe_medians));
    Ok(())
}

/// Returns the request that sends `call` through the gateway, with a new key.
async fn request(node: &Node, call: &str) -> Result<EventRequest, BenchError> {
    let access = node.covey(&["--json", "assistant", "add", "bench", "dice"]).await?;
    let access: Value = serde_json::from_slice(&access).unwrap_or_default();
    let key = access.get("authorization").and_then(Value::as_str).map(str::to_owned);
    Ok(EventRequest {
        address: node.address()?,
        path: "/mcp",
        authorization: key.ok_or_else(|| refused_error("assistant add", &access))?,
        body: call.to_owned(),
        expected: RESULT,
    })
}

impl PipedServer {
    fn start() -> Result<Self, BenchError> {
        let process = Command::new("python3")
            .arg(SERVER)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .kill_on_drop(true)
            .spawn();
        let mut process = process.map_err(BenchError::io("run an MCP server"))?;
        let (Some(input), Some(output)) = (process.stdin.take(), process.stdout.take()) else {
            return Err(BenchError::Ended { node: "an MCP server".to_owned() });
        };
        Ok(Self { input, output: BufReader::new(output).lines(), _process: process })
    }

    /// Sends a call, and returns the time until the response in microseconds.
    async fn call(&mut self, call: &str) -> Result<f64, BenchError> {
        let sent_at = Instant::now();
        let response = async {
            self.input.write_all(call.as_bytes()).await?;
            self.output.next_line().await
        };
        let response = timeout(STEP_TIMEOUT, response)
            .await
            .unwrap_or_else(|elapsed| Err(elapsed.into()));
        let time = sent_at.elapsed().as_secs_f64() * 1e6;
        let response = response
            .map_err(BenchError::io("ask an MCP server"))?
            .unwrap_or_default();
        if response.contains(RESULT) {
            Ok(time)
        } else {
            Err(refused_error("tools/call", &response))
        }
    }
}
