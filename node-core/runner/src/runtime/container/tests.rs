//! Requests to an engine with scripted responses.

use std::{sync::Arc, time::Duration};

use covey_os::task::TaskSet;
use covey_types::{Name, NodeId, Wall};
use serde_json::json;
use tempfile::TempDir;
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::{UnixListener, UnixStream},
    task::JoinHandle,
    time,
};

use super::{EngineDescription, EngineReport, InstanceContainer, engine::Engine};
use crate::log::AgentLogStore;

/// Status line with any further headers, and body.
type Response = (&'static str, &'static str);

/// Responses to a ping.
const DOCKER_19: Response = ("200 OK\r\nApi-Version: 1.40", "");
const DOCKER_20: Response = ("200 OK\r\nApi-Version: 1.41", "");
const DOCKER_29: Response = ("200 OK\r\nApi-Version: 1.52", "");
const FUTURE_DOCKER: Response = ("200 OK\r\nApi-Version: 1.100", "");
const PODMAN: Response = ("200 OK\r\nAPI-Version: 1.41\r\nLibpod-API-Version: 4.3.1", "");

const DONE: Response = ("200 OK", "{}");

/// Starts a fake engine that sends `responses` in order, each on its own connection. The task
/// returns the method and the path of each request.
fn engine<const COUNT: usize>(
    folder: &TempDir,
    responses: [Response; COUNT],
) -> (Engine, JoinHandle<Vec<String>>) {
    let (engine, listener) = listen(folder);
    let serve = async move {
        let mut requests = Vec::new();
        for response in responses {
            let (mut client, request) = accept(&listener).await;
            requests.push(request);
            respond(&mut client, response).await;
        }
        requests
    };
    (engine, tokio::spawn(serve))
}

fn listen(folder: &TempDir) -> (Engine, UnixListener) {
    let socket = folder.path().join("engine.sock");
    let listener = UnixListener::bind(&socket).unwrap();
    (Engine { socket, connections: TaskSet::default() }, listener)
}

/// Returns the next connection, with the method and the path of its request.
async fn accept(listener: &UnixListener) -> (UnixStream, String) {
    let (mut client, _) = listener.accept().await.unwrap();
    let mut request = vec![0; 1 << 10];
    let length = client.read(&mut request).await.unwrap();
    let request = String::from_utf8_lossy(&request[..length]);
    (client, request.split_once(" HTTP/1.1").unwrap().0.to_owned())
}

async fn respond(client: &mut UnixStream, (status, body): Response) {
    let length = body.len();
    let response = format!("HTTP/1.1 {status}\r\nContent-Length: {length}\r\n\r\n{body}");
    client.write_all(response.as_bytes()).await.unwrap();
}

#[tokio::test]
async fn version_is_negotiated_once_and_again_after_an_upgrade() {
    let refusal = ("400 Bad Request", r#"{"message":"client version 1.41 is too old."}"#);
    let folder = tempfile::tempdir().unwrap();
    let (engine, requests) = engine(&folder, [DOCKER_20, DONE, refusal, DOCKER_29, DONE, DONE]);

    for name in ["a", "b", "c"] {
        engine.start(name).await.unwrap();
    }

    let expected = [
        "GET /_ping",
        "POST /v1.41/containers/a/start",
        "POST /v1.41/containers/b/start",
        "GET /_ping",
        "POST /v1.52/containers/b/start",
        "POST /v1.52/containers/c/start",
    ];
    assert_eq!(requests.await.unwrap(), expected);
}

#[tokio::test]
async fn newer_engine_gets_the_closest_version_that_it_accepts() {
    let cases = [(r#"{"MinAPIVersion":"1.44"}"#, "1.55"), (r#"{"MinAPIVersion":"1.60"}"#, "1.60")];

    for (versions, expected) in cases {
        let folder = tempfile::tempdir().unwrap();
        let (engine, requests) = engine(&folder, [FUTURE_DOCKER, ("200 OK", versions), DONE]);

        engine.start("a").await.unwrap();

        assert_eq!(requests.await.unwrap()[2], format!("POST /v{expected}/containers/a/start"));
    }
}

#[tokio::test]
async fn old_engine_is_refused_until_its_upgrade() {
    let folder = tempfile::tempdir().unwrap();
    let (engine, _requests) = engine(&folder, [DOCKER_19, DOCKER_20, DONE]);

    let error = engine.start("a").await.unwrap_err().to_string();

    assert!(
        error.ends_with("too old (API version 1.40); install Docker 20.10 or later"),
        "{error}"
    );
    engine.start("a").await.unwrap();
}

#[tokio::test]
async fn slow_creation_is_awaited_while_the_engine_answers_pings() {
    let folder = tempfile::tempdir().unwrap();
    let (engine, listener) = listen(&folder);
    let slow_engine = async {
        respond(&mut accept(&listener).await.0, DOCKER_20).await;
        let (mut creation, _) = accept(&listener).await;

        for _ in 0..3 {
            time::pause();
            time::advance(Duration::from_secs(61)).await;
            time::resume();

            let (mut ping, _) = accept(&listener).await;
            respond(&mut ping, DOCKER_20).await;
            // The client closes the connection once it has taken the response.
            let _closed = ping.read(&mut [0]).await;
        }
        respond(&mut creation, DONE).await;
    };
    let request = json!({});

    let creation = async { engine.create("a", &request).await.unwrap() };

    tokio::join!(creation, slow_engine);
}

#[tokio::test]
async fn creation_returns_the_warnings_of_the_engine() {
    let created = ("201 Created", r#"{"Id":"a","Warnings":["Limitation discarded."]}"#);
    let folder = tempfile::tempdir().unwrap();
    let (engine, _requests) = engine(&folder, [DOCKER_20, created]);

    assert_eq!(engine.create("a", &json!({})).await.unwrap(), ["Limitation discarded."]);
}

#[tokio::test]
async fn report_has_the_version_and_the_warnings_of_the_engine() {
    let system = r#"{"ServerVersion":"29.1.0","Warnings":["WARNING: No memory\n limit support"]}"#;
    let folder = tempfile::tempdir().unwrap();
    let (engine, _requests) = engine(&folder, [DOCKER_29, ("200 OK", system), DOCKER_29]);

    let expected = EngineDescription {
        name: "Docker 29.1.0".to_owned(),
        socket: engine.socket.display().to_string(),
        api_version: "1.52".to_owned(),
        is_too_new: false,
        warnings: vec!["No memory limit support".to_owned()],
    };
    assert_eq!(engine.report().await, EngineReport::Working(expected));
}

#[tokio::test]
async fn error_of_a_pull_is_that_of_the_engine() {
    let current = concat!(
        r#"{"status":"Downloading","progressDetail":{"current":1048576,"total":3145728},"id":"a"}"#,
        "\r\n",
        r#"{"errorDetail":{"message":"no image for arm64"}}"#,
        "\n",
    );
    let deprecated = concat!(r#"{"errorDetail":{},"error":"no image for arm64"}"#, "\n");

    for pull in [current, deprecated] {
        let folder = tempfile::tempdir().unwrap();
        let (engine, requests) = engine(&folder, [DOCKER_20, ("200 OK", pull)]);
        let logs = AgentLogStore::new(NodeId([7; 32]), || Wall(7), folder.path().join("logs"));
        let name = Name::new("a").unwrap();

        let result = engine.pull("ada/notes", None, Some(&logs.open(&name))).await;

        let error = result.unwrap_err().to_string();
        assert_eq!(error, "the image ada/notes cannot be pulled: no image for arm64");
        let requests = requests.await.unwrap();
        assert_eq!(requests[1], "POST /v1.41/images/create?fromImage=ada/notes:latest");
    }
}

#[tokio::test]
async fn removed_container_that_the_engine_still_lists_is_left_out() {
    let list = ("200 OK", r#"[{"Names":[]},{"Names":["/db"]}]"#);
    let folder = tempfile::tempdir().unwrap();
    let (engine, _requests) = engine(&folder, [DOCKER_20, list]);

    let containers: Vec<serde_json::Value> = engine.containers(None).await.unwrap();

    assert_eq!(containers, [json!({ "Names": ["/db"] })]);
}

#[tokio::test]
async fn name_is_taken_from_a_half_created_container_only() {
    let taken = concat!(
        r#"{"message":"creating container storage: the container name db is already in use by "#,
        r#"0ff945065a44369c85df6a886df250d790b1110e479c055dc4c0c429116a1b00."}"#,
    );
    let taken = ("500 Internal Server Error", taken);
    let stopped = ("200 OK", r#"{"State":{"Running":false,"ExitCode":0}}"#);
    let missing = ("404 Not Found", "{}");
    let folder = tempfile::tempdir().unwrap();
    let (engine, requests) = engine(&folder, [PODMAN, taken, stopped, taken, missing, DONE, DONE]);
    let request = json!({});

    assert!(engine.create("db", &request).await.is_err());
    engine.create("db", &request).await.unwrap();

    assert!(requests.await.unwrap()[5].starts_with("DELETE /v1.41/containers/0ff945"));
}

/// An earlier process of the node may have requested the removal before its end.
#[tokio::test]
async fn unremovable_container_does_not_block_the_next_start() {
    let folder = tempfile::tempdir().unwrap();
    let (engine, requests) = engine(
        &folder,
        [
            DOCKER_20,
            ("409 Conflict", r#"{"message":"container a is not running"}"#),
            ("409 Conflict", r#"{"message":"removal of container a is already in progress"}"#),
            ("200 OK", r#"{"State":{"Running":false,"ExitCode":137}}"#),
        ],
    );

    assert!(engine.clear("a").await.is_ok());

    assert_eq!(requests.await.unwrap().len(), 4);
}

#[tokio::test]
async fn exit_during_an_outage_of_the_engine_is_not_clean() {
    let silence = ("200 OK", "");
    let running = ("200 OK", r#"{"State":{"Running":true,"ExitCode":0}}"#);
    let ended = ("200 OK", r#"{"State":{"Running":false,"ExitCode":0}}"#);

    for (first, second, code) in [(running, silence, 143), (silence, running, 0)] {
        let folder = tempfile::tempdir().unwrap();
        let (engine, _requests) = engine(&folder, [DOCKER_20, first, second, ended, ended]);
        let container =
            InstanceContainer { engine, name: "a".to_owned(), was_engine_down: Arc::default() };

        for expected in [false, false, true] {
            assert_eq!(container.has_ended().await, expected);
        }

        assert_eq!(container.final_state().await.unwrap().exit_code, code);
    }
}

#[tokio::test]
async fn digest_of_a_pin_is_that_of_all_architectures() {
    let [own, index] = ["a", "b"].map(|digit| format!("sha256:{}", digit.repeat(64)));
    let names = [&own, &index].map(|digest| format!("docker.io/library/nginx@{digest}"));
    let description: &str = json!({ "Id": own, "RepoDigests": names }).to_string().leak();
    let [image, single, list] = [description, r#"{"manifests":null}"#, r#"{"manifests":[{}]}"#]
        .map(|body| ("200 OK", body));
    let folder = tempfile::tempdir().unwrap();
    let (engine, requests) = engine(&folder, [PODMAN, image, PODMAN, single, list]);

    assert_eq!(engine.pin_of("nginx:1", &own).await.unwrap().digest, Some(index));
    assert!(requests.await.unwrap()[3].starts_with("GET /v4.0.0/libpod/manifests/"));
}
