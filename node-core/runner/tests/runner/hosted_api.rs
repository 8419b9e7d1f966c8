//! Hosted APIs for language models, whose key stays hidden from clients.

use std::sync::Arc;

use covey_types::{
    Epoch,
    agent::{AgentSpec, ExitReason, Runtime},
    secret::SecretName,
};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpListener,
};

use crate::support::{World, name};

/// Value of the secret `API_TOKEN`.
const KEY: &str = "correct horse";
const REFUSAL: (&str, &str) = ("401 Unauthorized", "correct horse is no valid key");

#[tokio::test]
async fn api_gets_its_key_and_the_client_sees_none() {
    let mut world = World::new();
    let api = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let list = r#"{"object":"list","data":[]}"#;
    let spec = hosted_spec(&api);
    let (request, ()) =
        tokio::join!(serve_one(&api, "\r\n\r\n", ("200 OK", list)), world.run(&spec));
    assert!(request.starts_with("GET /v1/models HTTP/1.1\r\n"), "{request}");
    assert!(request.contains("authorization: Bearer correct horse\r\n"), "{request}");
    assert_eq!(world.host.models_of_api(&name("hosted"), Epoch(1)).unwrap(), list);

    let (request, response) = chat(&world, &api, ("200 OK", "hello")).await;
    assert!(request.starts_with("POST /v1/chat/completions HTTP/1.1\r\n"), "{request}");
    assert!(request.contains("authorization: Bearer correct horse\r\n"), "{request}");
    assert!(request.contains("user-agent: test\r\n"), "{request}");
    assert!(!request.contains("other") && !request.contains("cookie"), "{request}");
    assert!(response.starts_with("HTTP/1.1 200 OK\r\n") && response.ends_with("hello"));

    let (_, refusal) = chat(&world, &api, REFUSAL).await;
    assert!(refusal.contains("change the secret API_TOKEN"), "{refusal}");
    assert!(!refusal.contains(KEY), "{refusal}");
    let (_, busy_response) = chat(&world, &api, ("429 Too Many Requests", "later")).await;
    assert!(
        busy_response.contains("\r\nretry-after: 1\r\n") && busy_response.ends_with("later"),
        "{busy_response}"
    );
    assert!(!world.log("hosted").join("\n").contains(KEY));
}

#[tokio::test]
async fn request_that_manages_the_account_does_not_reach_the_api() {
    let mut world = World::new();
    let api = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let spec = hosted_spec(&api);
    tokio::join!(serve_one(&api, "\r\n\r\n", ("200 OK", r#"{"data":[]}"#)), world.run(&spec));
    // A request that is passed on now fails without a response.
    drop(api);
    let mut client = world.host.connect_api(&name("hosted"), Epoch(1)).unwrap();

    let request = "POST /v1/fine_tuning/jobs HTTP/1.1\r\nhost: a\r\ncontent-length: 0\r\n\r\n";
    client.write_all(request.as_bytes()).await.unwrap();

    let mut response = String::new();
    client.read_to_string(&mut response).await.unwrap();
    assert!(
        response.starts_with("HTTP/1.1 404 ") && response.contains("unknown_path"),
        "{response}"
    );
}

#[tokio::test]
async fn refused_key_ends_the_agent_with_the_remedy() {
    let mut world = World::new();
    let api = TcpListener::bind("127.0.0.1:0").await.unwrap();
    world.host.start_agent(Arc::new(hosted_spec(&api)), Epoch(1));

    let (_, exit) = tokio::join!(serve_one(&api, "\r\n\r\n", REFUSAL), world.exit());

    let ExitReason::CannotRun { error } = exit.reason else {
        panic!("{exit:?}")
    };
    assert!(error.ends_with("change the secret API_TOKEN"), "{error}");
}

fn hosted_spec(api: &TcpListener) -> AgentSpec {
    let url = Some(format!("http://{}/v1/", api.local_addr().unwrap()));
    let secrets = vec![SecretName::new("API_TOKEN").unwrap()];
    AgentSpec { secrets, ..AgentSpec::new(name("hosted"), Runtime::Endpoint { port: 0, url }) }
}

/// Sends a request with a key of the client. Returns the request as the API received it, and the
/// response.
async fn chat(world: &World, api: &TcpListener, reply: (&str, &str)) -> (String, String) {
    let mut client = world.host.connect_api(&name("hosted"), Epoch(1)).unwrap();
    let request = "POST /v1/chat/completions HTTP/1.1\r\nhost: localhost\r\nuser-agent: test\r\n\
                   x-http-method-override: other\r\n\
                   authorization: Bearer other\r\ncookie: a=b\r\ncontent-length: 2\r\n\r\n{}";
    client.write_all(request.as_bytes()).await.unwrap();
    let mut response = String::new();
    let (api_request, read_result) =
        tokio::join!(serve_one(api, "{}", reply), client.read_to_string(&mut response));
    read_result.unwrap();
    (api_request, response)
}

/// Answers the next request, which ends with `end`, and returns the request.
async fn serve_one(api: &TcpListener, end: &str, (status, body): (&str, &str)) -> String {
    let (mut client, _) = api.accept().await.unwrap();
    let mut request = Vec::new();
    while !request.ends_with(end.as_bytes()) {
        assert_ne!(client.read_buf(&mut request).await.unwrap(), 0);
    }
    let length = body.len();
    let response = format!("HTTP/1.1 {status}\r\ncontent-length: {length}\r\n\r\n{body}");
    client.write_all(response.as_bytes()).await.unwrap();
    String::from_utf8(request).unwrap()
}
