//! Requests to an engine with scripted responses.

use std::sync::Arc;

use covey_os::task::TaskSet;
use covey_types::{Name, NodeId, Wall};
use tempfile::TempDir;
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::UnixListener,
    task::JoinHandle,
};

use super::{InstanceContainer, engine::Engine};
use crate::log::AgentLogStore;

/// Starts a fake engine that sends `responses` in order, each as a status and a body on its own
/// connection. The task returns the first line of each request.
fn engine<const COUNT: usize>(
    folder: &TempDir,
    responses: [(&'static str, &'static str); COUNT],
) -> (Engine, JoinHandle<Vec<String>>) {
    let socket = folder.path().join("engine.sock");
    let listener = UnixListener::bind(&socket).unwrap();
    let serve = async move {
        let mut requests = Vec::new();
        for (status, body) in responses {
            let (mut client, _) = listener.accept().await.unwrap();
            let mut request = vec![0; 1 << 10];
            let length = client.read(&mut request).await.unwrap();
            let line = String::from_utf8_lossy(&request[..length])
                .lines()
                .next()
                .unwrap()
                .to_owned();
            requests.push(line);
            let length = body.len();
            let response = format!("HTTP/1.1 {status}\r\nContent-Length: {length}\r\n\r\n{body}");
            client.write_all(response.as_bytes()).await.unwrap();
        }
        requests
    };
    (Engine { socket, connections: TaskSet::default() }, tokio::spawn(serve))
}

#[tokio::test]
async fn error_of_a_pull_is_that_of_the_engine() {
    let pull = concat!(
        r#"{"status":"Downloading","progressDetail":{"current":1048576,"total":3145728},"id":"a"}"#,
        "\r\n",
        r#"{"errorDetail":{},"error":"no image for arm64"}"#,
        "\n",
    );
    let folder = tempfile::tempdir().unwrap();
    let responses = [("200 OK", pull)];
    let (engine, requests) = engine(&folder, responses);
    let logs = AgentLogStore::new(NodeId([7; 32]), || Wall(7), folder.path().join("logs"));
    let name = Name::new("a").unwrap();

    let result = engine.pull("ada/notes", None, Some(&logs.open(&name))).await;

    let error = result.unwrap_err().to_string();
    assert_eq!(error, "the image ada/notes cannot be pulled: no image for arm64");
    let requests = requests.await.unwrap();
    assert_eq!(requests[0], "POST /images/create?fromImage=ada/notes:latest HTTP/1.1");
}

#[tokio::test]
async fn removed_container_that_the_engine_still_lists_is_left_out() {
    let folder = tempfile::tempdir().unwrap();
    let (engine, _requests) = engine(&folder, [("200 OK", r#"[{"Names":[]},{"Names":["/db"]}]"#)]);

    let containers: Vec<serde_json::Value> = engine.containers(None).await.unwrap();

    assert_eq!(containers, [serde_json::json!({ "Names": ["/db"] })]);
}

#[tokio::test]
async fn name_is_taken_from_a_half_created_container_only() {
    let taken = concat!(
        r#"{"message":"creating container storage: the container name db is already in use by "#,
        r#"0ff945065a44369c85df6a886df250d790b1110e479c055dc4c0c429116a1b00."}"#,
    );
    let taken = ("500 Internal Server Error", taken);
    let stopped = ("200 OK", r#"{"State":{"Running":false,"ExitCode":0}}"#);
    let (missing, done) = (("404 Not Found", "{}"), ("200 OK", "{}"));
    let folder = tempfile::tempdir().unwrap();
    let (engine, requests) = engine(&folder, [taken, stopped, taken, missing, done, done]);
    let request = serde_json::json!({});

    assert!(engine.create("db", &request).await.is_err());
    engine.create("db", &request).await.unwrap();

    assert!(requests.await.unwrap()[4].starts_with("DELETE /containers/0ff945"));
}

/// An earlier process of the node may have requested the removal before its end.
#[tokio::test]
async fn unremovable_container_does_not_block_the_next_start() {
    let folder = tempfile::tempdir().unwrap();
    let (engine, requests) = engine(
        &folder,
        [
            ("409 Conflict", r#"{"message":"container a is not running"}"#),
            ("409 Conflict", r#"{"message":"removal of container a is already in progress"}"#),
            ("200 OK", r#"{"State":{"Running":false,"ExitCode":137}}"#),
        ],
    );

    assert!(engine.clear("a").await.is_ok());

    assert_eq!(requests.await.unwrap().len(), 3);
}

#[tokio::test]
async fn exit_during_an_outage_of_the_engine_is_not_clean() {
    let silence = ("200 OK", "");
    let running = ("200 OK", r#"{"State":{"Running":true,"ExitCode":0}}"#);
    let ended = ("200 OK", r#"{"State":{"Running":false,"ExitCode":0}}"#);

    for (first, second, code) in [(running, silence, 143), (silence, running, 0)] {
        let folder = tempfile::tempdir().unwrap();
        let (engine, _requests) = engine(&folder, [first, second, ended, ended]);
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
    let description: &str = serde_json::json!({ "Id": own, "RepoDigests": names })
        .to_string()
        .leak();
    let podman = ("200 OK\r\nLibpod-Api-Version: 4", "");
    let [image, single, list] = [description, r#"{"manifests":null}"#, r#"{"manifests":[{}]}"#]
        .map(|body| ("200 OK", body));
    let folder = tempfile::tempdir().unwrap();
    let (engine, _requests) = engine(&folder, [image, podman, single, list]);

    assert_eq!(engine.pin_of("nginx:1", &own).await.unwrap().digest, Some(index));
}
