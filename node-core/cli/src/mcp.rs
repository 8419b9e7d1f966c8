//! Implements `covey mcp`, which connects an assistant to the node, and `covey agent tools`.
//!
//! An AI assistant starts `covey mcp` as a server of the Model Context Protocol (MCP), and
//! exchanges lines of JSON-RPC with it. The command relays these lines over a WebSocket. It tracks
//! the open requests, so that each one gets an error instead of silence if the node goes away.

use std::{io, pin::pin, thread, time::Duration};

use covey_models::{
    assistants::{McpMessage, answer},
    commands::{ListTools, ToolView},
    mcp::McpError,
};
use covey_types::Name;
use futures::{SinkExt as _, StreamExt as _};
use parking_lot::Mutex;
use serde_json::value::RawValue;
use tokio::{
    net::TcpStream,
    sync::mpsc,
    time::{sleep, timeout},
};
use tokio_tungstenite::{WebSocketStream, tungstenite::Message};

use super::{
    CliResult,
    args::{McpArgs, NodeSelector},
    assistant::scope_of,
    client::Client,
    out::{Out, table},
};

/// Maximum number of input lines that are queued for the node.
const LINE_QUEUE_CAPACITY: usize = 16;
/// Time to wait for outstanding responses after the input has ended or a write has failed.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(1);
/// Pause between attempts to reconnect to the node, whose restart takes a few seconds.
const RECONNECT_INTERVAL: Duration = Duration::from_secs(1);
/// Error of requests that were open when the node was lost.
const NODE_LOST_MESSAGE: &str =
    "Covey ended before it answered; the request may have been executed";
/// Error of requests while no node runs.
const NO_NODE_MESSAGE: &str = "Covey does not run on this computer; the request was not executed";
/// MCP lists that the assistant is told to reload after a reconnect, because they may have changed.
const LISTS: [&str; 3] = ["tools", "prompts", "resources"];

/// State of the conversation with an assistant, which is kept across reconnects to the node.
#[derive(Debug, Default)]
struct AssistantSession {
    /// Ids of requests without a response.
    pending_ids: Vec<Box<RawValue>>,
    /// The assistant's `initialized` notification, which subscribes it to changes of the lists. It
    /// is sent again after a reconnect.
    initialized: Option<String>,
}

/// Reason why forwarding over a connection has ended.
#[derive(Debug, PartialEq, Eq)]
enum ForwardEnd {
    /// The assistant has closed standard input.
    InputClosed,
    NodeLost,
}

/// Forwards the lines of an assistant to the node, and prints the responses, until the input ends.
/// Reconnects if the node restarts, because assistants do not start the command again.
pub(super) async fn run(selector: &NodeSelector, out: &Out, args: McpArgs) -> CliResult<()> {
    let client = selector.client()?;
    let scope = scope_of(&client, out, args.scope).await?;
    let path = format!("mcp?client={}&scope={}", args.name, scope.to_query_value());
    let mut socket = client.socket(&path).await?;

    let session = Mutex::new(AssistantSession::default());
    let mut lines = spawn_line_reader();
    while forward(socket, &session, &mut lines, out).await == ForwardEnd::NodeLost {
        let responses = session.lock().fail_pending(NODE_LOST_MESSAGE);
        for response in responses {
            out.text(&response);
        }

        match reconnect(selector, &path, &session, &mut lines, out).await {
            Some(new_socket) => socket = new_socket,
            None => break,
        }
    }

    Ok(())
}

/// Forwards messages in both directions, until the input ends or the node is lost.
async fn forward(
    socket: WebSocketStream<TcpStream>,
    session: &Mutex<AssistantSession>,
    lines: &mut mpsc::Receiver<String>,
    out: &Out,
) -> ForwardEnd {
    let (mut sink, mut stream) = socket.split();
    let mut reading = pin!(async {
        while let Some(Ok(message)) = stream.next().await {
            if let Message::Text(text) = message {
                session.lock().on_node_message(text.as_str());
                out.text(text.as_str());
            }
        }
    });

    let writing = async {
        while let Some(line) = lines.recv().await {
            session.lock().on_assistant_message(&line);
            if sink.send(Message::text(line)).await.is_err() {
                return ForwardEnd::NodeLost;
            }
        }
        ForwardEnd::InputClosed
    };

    let end = tokio::select! {
        () = &mut reading => return ForwardEnd::NodeLost,
        end = writing => end,
    };

    // Give the responses that are under way a moment to arrive.
    let _ = timeout(DRAIN_TIMEOUT, reading).await;
    end
}

/// Connects to the node once it runs again; `None` if the input ends before. Requests are refused
/// meanwhile.
async fn reconnect(
    selector: &NodeSelector,
    path: &str,
    session: &Mutex<AssistantSession>,
    lines: &mut mpsc::Receiver<String>,
    out: &Out,
) -> Option<WebSocketStream<TcpStream>> {
    let mut connecting = pin!(async {
        loop {
            sleep(RECONNECT_INTERVAL).await;
            // The restarted node may have another port.
            if let Ok(client) = selector.client()
                && let Ok(socket) = client.socket(path).await
            {
                return socket;
            }
        }
    });

    let mut socket = loop {
        tokio::select! {
            socket = &mut connecting => break socket,
            line = lines.recv() => {
                let mut session = session.lock();
                session.on_assistant_message(&line?);
                for response in session.fail_pending(NO_NODE_MESSAGE) {
                    out.text(&response);
                }
            }
        }
    };

    // The assistant doesn't know that the connection is new, and won't repeat its handshake. Renew
    // its subscription for it, and make it reload the lists.
    let initialized = session.lock().initialized.clone();
    if let Some(line) = initialized {
        // If this send fails, the next message fails too and triggers another reconnect.
        let _ = socket.send(Message::text(line)).await;
        for list in LISTS {
            let method = format!("notifications/{list}/list_changed");
            out.text(&serde_json::json!({ "jsonrpc": "2.0", "method": method }).to_string());
        }
    }

    Some(socket)
}

impl AssistantSession {
    /// Tracks the request that a line from the assistant opens or cancels, and saves its
    /// `initialized` notification.
    fn on_assistant_message(&mut self, line: &str) {
        // A malformed line needs no tracking: the node responds to it without an id.
        let Ok(McpMessage { id, method, params }) = McpMessage::read(line.as_bytes()) else {
            return;
        };

        // In JSON-RPC, a request has an id and a method, while a notification has only a method.
        match (id, method.as_deref()) {
            (Some(id), Some(_)) => self.pending_ids.push(id),
            (None, Some(McpMessage::INITIALIZED)) => self.initialized = Some(line.to_owned()),
            (None, Some(McpMessage::CANCELLED)) => {
                if let Some(id) = McpMessage::cancelled(&params) {
                    self.forget_request(id);
                }
            }
            _ => {}
        }
    }

    /// Stops tracking a request once the node has responded. A response has an id but no method.
    fn on_node_message(&mut self, message: &str) {
        let message = McpMessage::read(message.as_bytes());
        if let Ok(McpMessage { id: Some(id), method: None, .. }) = message {
            self.forget_request(&id);
        }
    }

    fn forget_request(&mut self, id: &RawValue) {
        self.pending_ids.retain(|pending_id| pending_id.get() != id.get());
    }

    /// Gives up on all pending requests, and returns a JSON-RPC error response for each.
    fn fail_pending(&mut self, reason: &str) -> Vec<String> {
        self.pending_ids
            .drain(..)
            .map(|id| answer(id, Err(McpError::failed(reason.to_owned()))))
            .collect()
    }
}

/// Reads standard input on a detached thread, so that a blocked read does not delay the exit of the
/// process.
fn spawn_line_reader() -> mpsc::Receiver<String> {
    let (sender, receiver) = mpsc::channel(LINE_QUEUE_CAPACITY);
    thread::spawn(move || {
        let input = io::stdin().lines().map_while(Result::ok);
        for line in input.filter(|line| !line.trim().is_empty()) {
            if sender.blocking_send(line).is_err() {
                return;
            }
        }
    });

    receiver
}

/// Lists the tools of MCP servers.
pub(super) async fn tools(
    client: &Client,
    out: &Out,
    name: Option<Name>,
    search: Option<String>,
) -> CliResult<()> {
    let tools = client.request(&ListTools { name, search }).await?;
    out.result(&tools, || tool_table(&tools));
    Ok(())
}

fn tool_table(tools: &[ToolView]) -> String {
    if tools.is_empty() {
        return "No tools. Start an MCP server: covey start NAME --mcp -- PROGRAM".to_owned();
    }

    let mut rows = Vec::new();
    for tool in tools {
        let text = tool
            .description
            .as_deref()
            .or(tool.title.as_deref())
            .unwrap_or_default();
        let line = text.lines().next().unwrap_or_default();
        let mark = if tool.needs_approval { "(needs approval) " } else { "" };
        rows.push(vec![tool.agent.to_string(), tool.name.clone(), format!("{mark}{line}")]);
    }

    table(&["AGENT", "TOOL", "DESCRIPTION"], &rows)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pending_requests_fail_once_when_the_node_is_lost() {
        let mut session = AssistantSession::default();
        for id in ["1", "2", r#""a""#] {
            session.on_assistant_message(&format!(
                r#"{{"jsonrpc":"2.0","id":{id},"method":"tools/call"}}"#
            ));
        }
        session.on_assistant_message(
            r#"{"method":"notifications/cancelled","params":{"requestId":2}}"#,
        );
        session
            .on_node_message(r#"{"method":"notifications/progress","params":{"progressToken":1}}"#);
        session.on_node_message(r#"{"jsonrpc":"2.0","id":1,"result":{}}"#);

        let responses = session.fail_pending("lost");

        let error = r#"{"error":{"code":-32000,"message":"lost"},"id":"a","jsonrpc":"2.0"}"#;
        assert_eq!(responses, [error]);
        assert_eq!(session.fail_pending("lost"), [""; 0]);
    }

    #[test]
    fn subscription_to_changes_is_kept_for_the_next_connection() {
        let mut session = AssistantSession::default();
        let line = r#"{"method":"notifications/initialized"}"#;

        session.on_assistant_message(line);

        assert_eq!(session.initialized.as_deref(), Some(line));
        assert_eq!(session.fail_pending("lost"), [""; 0]);
    }
}
