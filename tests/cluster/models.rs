//! Models of all computers behind one address.

use std::{
    fs,
    io::{self, Read as _, Write as _},
    net::{Ipv4Addr, TcpStream, UdpSocket},
    path::Path,
    process::{Child, Command, Stdio},
};

use covey_cluster::{
    Address, Cluster, Node, TIMEOUT, TestAgent,
    api::{ErrorCode, NodeState, WakeError},
    await_eq, await_ok, await_state, eventually, read_to_end,
};
use serde_json::{Value, json};

use crate::secrets::{VALUE, assert_hidden};

/// Model server with the arguments FILE PORT MODEL…. A stream continues until its client leaves.
/// The first server that is asked to die does so before its response; FILE remembers the death.
/// With the variable KEY, the server demands that key.
///
/// The answer to a chat repeats its system message, and FILE.given gets a line with model, tokens and
/// question. The model `slow` first waits for the file that the question names after `gate=`. The model
/// `frail` fails when it is asked for a judgement, after it has used all tokens that it may.
pub(crate) const SERVER: &str = r#"
import http.server, json, os, sys, time

died, port, *models = sys.argv[1:]
key = os.environ.get("KEY")
left = 0

class Server(http.server.BaseHTTPRequestHandler):
    def parse_request(self):
        if not super().parse_request():
            return False
        if key and self.headers["Authorization"] != f"Bearer {key}":
            self.send_error(401)
            return False
        return True

    def do_GET(self):
        listed = [{"id": model, "object": "model"} for model in models]
        self.answer(left if self.path == "/metrics" else {"object": "list", "data": listed})

    def do_POST(self):
        chat = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        if chat.get("stream"):
            return self.stream()
        if chat["messages"][0]["content"] == "die" and not os.path.exists(died):
            open(died, "w").close()
            os._exit(1)
        model, first, question = chat["model"], chat["messages"][0], chat["messages"][-1]["content"]
        while model == "slow" and not os.path.exists(question.split("gate=")[1].split()[0]):
            time.sleep(0.01)
        fails, most = model == "frail" and "Task:" in question, chat.get("max_tokens", 1)
        used = {"prompt_tokens": 3, "completion_tokens": most if fails else min(most, 97)}
        usage = {**used, "total_tokens": sum(used.values())}
        with open(died + ".given", "a") as given:
            given.write(json.dumps([model, usage["total_tokens"], question]) + "\n")
        if fails:
            return self.send_error(500)
        text = first["content"] if first["role"] == "system" else "alive"
        message = {"role": "assistant", "content": text}
        self.answer({"choices": [{"message": message}], "usage": usage})

    def stream(self):
        global left
        self.send_response(200)
        self.send_header("Content-Type", "text/event-stream")
        self.end_headers()
        try:
            while True:
                self.wfile.write(b'data: {"choices":[{"delta":{"content":"a"}}]}\n\n')
                time.sleep(0.02)
        except OSError:
            left += 1

    def answer(self, value):
        body = json.dumps(value).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

http.server.ThreadingHTTPServer(("127.0.0.1", int(port)), Server).serve_forever()
"#;

/// Server process that no node manages; killed on drop.
pub(crate) struct ForeignServer(pub(crate) Child);

impl Drop for ForeignServer {
    fn drop(&mut self) {
        // The process may have ended already.
        drop(self.0.kill());
        drop(self.0.wait());
    }
}

#[test]
fn chat_streams_from_another_computer_survives_a_lost_server_and_wakes_a_lost_computer() {
    let Some(mut cluster) = Cluster::new(2, 0) else { return };
    let [first, second] = &mut *cluster.nodes else {
        panic!("two nodes")
    };
    let folder = tempfile::tempdir().unwrap();
    let death_marker = folder.path().join("died");
    let death_marker = death_marker.to_str().unwrap();
    let server = ["-c", SERVER, death_marker, "11434", "remote", "both"];
    let spawn = || {
        Command::new("python3")
            .args(server)
            .stderr(Stdio::null())
            .spawn()
            .unwrap()
    };
    let _server = ForeignServer(first.lan().inside(first.host(), spawn));
    second.start_agent(model_server("own", Path::new(death_marker), &["both"]).on(second));

    await_eq("the server is found", || Some(first.catalog().offers.first()?.port), Some(11_434));
    first.cli_ok(&["apply", "--running", "--yes"]);
    second.await_models(3);

    let chat = json!({ "model": "remote", "stream": true });
    let first_events = ask(second, &chat, three_events);
    assert!(first_events.unwrap().starts_with("HTTP/1.1 200 "));
    let ((), elapsed) = eventually("the server notices that its client has left", TIMEOUT, || {
        let request = "GET /metrics HTTP/1.1\r\nConnection: close\r\n";
        let disconnect_report =
            Address::of(second, "ollama").exchange(request, read_to_end).unwrap();
        if disconnect_report.ends_with("\r\n\r\n1") {
            Ok(())
        } else {
            Err(disconnect_report)
        }
    });
    println!("the server notices after {} ms that its client has left", elapsed.as_millis());

    for node in [&*first, &*second] {
        let request = "DELETE /api/delete HTTP/1.1\r\nConnection: close\r\n";
        let refusal = Address::of(node, "ollama").exchange(request, read_to_end).unwrap();
        assert!(
            refusal.starts_with("HTTP/1.1 403 ") && refusal.contains("not_shared"),
            "{refusal}"
        );
    }

    let content = |text: &str| json!([{ "role": "user", "content": text }]);
    let response =
        ask(second, &json!({ "model": "both", "messages": content("die") }), read_to_end);
    assert!(response.unwrap().contains("alive"));
    assert!(fs::exists(death_marker).unwrap(), "one server was lost with the request");
    let unknown_response =
        ask(second, &json!({ "model": "none", "messages": content("hi") }), read_to_end);
    assert!(unknown_response.unwrap().contains("model_not_found"));
    await_state(
        "the request is counted",
        || second.catalog().uses,
        |uses| {
            uses.iter()
                .any(|row| row.usage.input_tokens == 3 && row.user.program == "test")
        },
    );

    first.kill();
    check_wake_on_lan(first, second);
}

/// Requests the model `remote` of a lost computer, and waits for the wake-on-LAN packet on that
/// computer.
///
/// Nodes read the names of interfaces from `/sys`, so the machine that runs the test needs an
/// `eth0` as well.
fn check_wake_on_lan(lost_node: &Node, awake_node: &Node) {
    let listen = || UdpSocket::bind((Ipv4Addr::UNSPECIFIED, 9)).unwrap();
    let socket = lost_node.lan().inside(lost_node.host(), listen);
    socket.set_read_timeout(Some(TIMEOUT)).unwrap();
    awake_node.await_member(lost_node, NodeState::Down);

    let mut packet = [0; 256];
    let mut length = 0;
    let result = ask(awake_node, &json!({ "model": "remote" }), |_| {
        length = socket.recv(&mut packet)?;
        Ok(String::new())
    });
    result.unwrap();

    assert_eq!(packet[..length], [[0xff; 6].to_vec(), packet[6..12].repeat(16)].concat());
    let second_wake = awake_node.cli(&["node", "wake", lost_node.name()]);
    assert_eq!(second_wake.refusal(), ErrorCode::WakeRejected { reason: WakeError::TooSoon });
}

#[test]
fn hosted_api_serves_every_computer_and_its_key_stays_secret() {
    let Some(cluster) = Cluster::new(2, 0) else { return };
    let [first, second] = &*cluster.nodes else {
        panic!("two nodes")
    };
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("key"), VALUE).unwrap();
    fs::write(folder.path().join("header"), format!("Authorization: Bearer {VALUE}")).unwrap();
    let death_marker = folder.path().join("died");
    let server = ["-c", SERVER, death_marker.to_str().unwrap(), "9000", "hosted"];
    let spawn = || {
        let mut python = Command::new("python3");
        python
            .args(server)
            .env("KEY", VALUE)
            .stderr(Stdio::null())
            .spawn()
            .unwrap()
    };
    let _server = ForeignServer(first.lan().inside(first.host(), spawn));
    let check_disconnect_count = |clients: &str| {
        let curl = "curl --silent --noproxy '*' --header @header http://127.0.0.1:9000/metrics";
        let (_, stdout) = first.shell(folder.path(), curl);
        if stdout == clients { Ok(()) } else { Err(stdout) }
    };
    await_ok("the API listens", || check_disconnect_count("0"));
    let options = format!("--on {} --url http://127.0.0.1:9000/v1", first.name());
    let start = format!("covey start hosted {options} --secret API_TOKEN 2>&1");
    let script = format!("covey secret set API_TOKEN < key && {start}");
    let (is_started, stdout) = first.shell(folder.path(), &script);
    assert!(is_started && !stdout.contains(VALUE), "{stdout}");

    await_eq("the model is known", || second.catalog().models.first()?.node, Some(first.id()));
    let messages = json!([{ "role": "user", "content": "hi" }]);
    let response =
        ask(second, &json!({ "model": "hosted", "messages": messages }), read_to_end).unwrap();
    assert!(response.contains("alive"), "{response}");
    let first_events = ask(second, &json!({ "model": "hosted", "stream": true }), three_events);
    assert!(first_events.unwrap().starts_with("HTTP/1.1 200 "));
    await_ok("the API notices that its client has left", || check_disconnect_count("1"));

    for (command, arguments) in [
        ("agent.list", json!({})),
        ("agent.spec", json!({ "name": "hosted" })),
        ("agent.logs", json!({ "name": "hosted" })),
        ("event.query", json!({ "limit": 500 })),
    ] {
        let output = second.ask(command, &arguments).unwrap().to_string();
        assert!(!output.contains(VALUE), "{command}: {output}");
    }
    assert_hidden(&cluster.nodes);
}

/// Reads the beginning of a streamed answer.
pub(crate) fn three_events(stream: &mut TcpStream) -> io::Result<String> {
    let mut text = String::new();
    while text.matches("data: ").count() < 3 {
        let mut bytes = [0; 64];
        match stream.read(&mut bytes)? {
            0 => return Err(io::Error::other(text)),
            length => text.push_str(&String::from_utf8_lossy(&bytes[..length])),
        }
    }
    Ok(text)
}

/// Returns an agent that runs [`SERVER`] with `file` and `models`.
pub(crate) fn model_server(name: &str, file: &Path, models: &[&str]) -> TestAgent {
    let command = ["python3", "-c", SERVER, file.to_str().unwrap(), "${PORT}"];
    TestAgent::program(name, &[&command, models].concat()).serve_models()
}

/// Sends a chat request to the model API of a node, and passes the connection to `read_response`.
pub(crate) fn ask(
    node: &Node,
    chat: &Value,
    read_response: impl FnOnce(&mut TcpStream) -> io::Result<String> + Send,
) -> io::Result<String> {
    let port = Address::of(node, "").port();
    let body = chat.to_string();
    node.lan().inside(node.host(), || {
        let mut stream = TcpStream::connect((Ipv4Addr::LOCALHOST, port))?;
        stream.set_read_timeout(Some(TIMEOUT))?;
        let head = "POST /v1/chat/completions HTTP/1.1\r\nUser-Agent: test/1\r\nConnection: close";
        let length = body.len();
        write!(stream, "{head}\r\nHost: localhost\r\nContent-Length: {length}\r\n\r\n{body}")?;
        read_response(&mut stream)
    })
}
