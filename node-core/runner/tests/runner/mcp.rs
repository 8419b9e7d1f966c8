//! MCP servers that all clients share.

use covey_types::{
    Epoch,
    agent::{AgentSpec, McpOptions, Runtime, Stdio},
};
use serde_json::{Value, json};
use tokio::{
    io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader, DuplexStream},
    time::timeout,
};

use crate::{
    examples::example,
    support::{WAIT_TIMEOUT, World, eventually, name, program},
};

type Client = BufReader<DuplexStream>;

#[tokio::test]
async fn tools_are_methods_of_the_agent() {
    let mut world = World::new();
    world.run(&example("mcp")).await;

    let rolls = world.call_json("dice", "roll", r#"{"dice": 3, "sides": 6}"#).await;
    let error = world.call("dice", "roll", "{}").await.unwrap_err();

    assert_eq!(rolls.as_str().unwrap().split(' ').count(), 3, "{rolls}");
    assert!(error.to_string().contains("this tool cannot be called so"), "{error}");
    world.stop("dice", WAIT_TIMEOUT);
    world.exit().await;
}

#[tokio::test]
async fn clients_with_the_same_ids_get_their_own_answers() {
    let mut world = World::new();
    world.run(&server_spec()).await;
    let mut clients = [connect(&world).await, connect(&world).await];

    for (client, text) in clients.iter_mut().zip(["a", "b"]) {
        request(client, "echo", text).await;
    }

    for (client, text) in clients.iter_mut().zip(["a", "b"]) {
        let progress = json!({ "progressToken": "t", "progress": 1 });
        assert_eq!(read_message(client).await["params"], progress);
        let response = read_message(client).await;
        assert_eq!((&response["id"], &response["result"]), (&json!(7), &json!({ "echo": text })));
    }
    assert!(world.log("tools").contains(&"opened".to_owned()), "{:?}", world.log("tools"));
}

#[tokio::test]
async fn client_that_leaves_cancels_only_its_own_request() {
    let mut world = World::new();
    world.run(&server_spec()).await;
    let mut leaving_client = connect(&world).await;
    let mut staying_client = connect(&world).await;
    request(&mut leaving_client, "wait", "one").await;
    request(&mut staying_client, "wait", "other").await;
    let has_logged = |line: &str| world.log("tools").iter().any(|entry| entry == line);
    eventually("both wait", || has_logged("waits for one") && has_logged("waits for other")).await;

    drop(leaving_client);

    eventually("the request is cancelled", || has_logged("cancelled one")).await;
    assert!(!has_logged("cancelled other"));
}

#[tokio::test]
async fn rejected_call_reaches_the_server_by_no_route() {
    let mut world = World::new();
    let mcp = Some(McpOptions { approve: vec!["ec*".to_owned()] });
    world.run(&AgentSpec { mcp, ..server_spec() }).await;
    let mut client = connect(&world).await;

    request(&mut client, "echo", "a").await;
    let error = world.call("tools", "echo", "{}").await.unwrap_err();

    assert_eq!(read_message(&mut client).await["result"]["isError"], true);
    assert!(error.to_string().contains("a person has rejected the call"), "{error}");
}

fn server_spec() -> AgentSpec {
    let files = [("server.py", include_str!("mcp.py"))];
    let mut spec = program("tools", &["python3", "server.py"], &files);
    if let Runtime::Program(program) = &mut spec.runtime {
        program.stdio = Stdio::Mcp;
    }
    spec
}

/// Connects a client, and reads the description of the server.
async fn connect(world: &World) -> Client {
    let mut client = BufReader::new(world.host.connect_mcp(&name("tools"), Epoch(1)).unwrap());
    assert_eq!(
        read_message(&mut client).await["result"],
        json!({ "capabilities": { "tools": {} } })
    );
    client
}

async fn request(client: &mut Client, tool: &str, text: &str) {
    let params = json!({ "name": tool, "arguments": text, "_meta": { "progressToken": "t" } });
    let request = json!({ "jsonrpc": "2.0", "id": 7, "method": "tools/call", "params": params });
    client.write_all(format!("{request}\n").as_bytes()).await.unwrap();
}

async fn read_message(client: &mut Client) -> Value {
    let mut line = String::new();
    timeout(WAIT_TIMEOUT, client.read_line(&mut line))
        .await
        .unwrap()
        .unwrap();
    serde_json::from_str(&line).unwrap()
}
