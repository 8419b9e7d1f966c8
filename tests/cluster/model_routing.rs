//! Choice of the server for a request to a model.

use std::{
    fs,
    net::TcpStream,
    path::Path,
    process::{Command, Stdio},
};

use covey_cluster::{
    Cluster, Node, TIMEOUT, TestAgent,
    api::{Runtime, ServerPriority},
    eventually, model_endpoint, read_to_end, until,
};
use serde_json::json;

use crate::models::{ForeignServer, ask};

/// Model server with the arguments LOG PORT MODEL TOKENS. Each answer claims TOKENS tokens, so that
/// speeds differ by more than the load of the machine can hide. LOG gets a line for each chat.
const SERVER: &str = r#"
import http.server, json, sys

log, port, model, tokens = sys.argv[1:]

class Server(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        if self.path != "/v1/models":
            return self.send_error(404)
        self.answer({"object": "list", "data": [{"id": model}]})

    def do_POST(self):
        chat = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        with open(log, "a") as file:
            file.write(chat["model"] + "\n")
        message = {"role": "assistant", "content": "served as " + chat["model"]}
        usage = {"prompt_tokens": 3, "completion_tokens": int(tokens)}
        self.answer({"choices": [{"message": message}], "usage": usage})

    def answer(self, value):
        body = json.dumps(value).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

http.server.ThreadingHTTPServer(("127.0.0.1", int(port)), Server).serve_forever()
"#;

#[test]
fn requests_reach_the_fast_server_and_a_hosted_api_only_as_a_stated_fallback() {
    let Some(cluster) = Cluster::new(2, 0) else { return };
    let [first, second] = &*cluster.nodes else {
        panic!("two nodes")
    };
    let folder = tempfile::tempdir().unwrap();
    let [own_log, api_log] = ["own", "api"].map(|name| folder.path().join(name));
    let slow = serve(first, &own_log, "9001", "2");
    let fast = serve(second, &own_log, "9002", "1000000");
    let _api = serve(first, &api_log, "9003", "1000000");
    for (node, name, port) in [(first, "slow", 9_001), (second, "fast", 9_002)] {
        node.start_agent(model_endpoint(name, node, port));
    }
    let url = Some("http://127.0.0.1:9003/v1".to_owned());
    first.start_agent(TestAgent::new("api", Runtime::Endpoint { port: 0, url }).on(first));
    first.await_models(3);

    let responses: Vec<String> = (0..20).map(|_| chat(first, "m")).collect();
    for response in &responses[10..] {
        assert_eq!(header(response, "covey-server"), Some("fast"), "{response}");
        assert_eq!(header(response, "covey-computer"), Some(second.name()), "{response}");
    }

    first.cli_ok(&["setting", "set", "models.prefer=slow"]);
    first.cli_ok(&["setting", "set", "models.aliases=gpt-4o=m"]);
    until("the alias is in effect", || {
        first.catalog().aliases.iter().any(|alias| alias.name == "gpt-4o")
    });
    let response = chat(first, "gpt-4o");
    assert_eq!(header(&response, "covey-server"), Some("slow"), "{response}");
    assert!(response.contains("served as m\""), "{response}");
    assert!(!fs::exists(&api_log).unwrap(), "the hosted API got a prompt");

    first.cli_ok(&["setting", "set", "models.fallback=api"]);
    until("the fallback is in effect", || {
        first
            .catalog()
            .models
            .iter()
            .any(|row| row.priority == ServerPriority::Fallback)
    });
    assert_eq!(header(&chat(first, "m"), "covey-server"), Some("slow"));
    drop((slow, fast));
    assert_eq!(header(&chat(first, "m"), "covey-server"), Some("api"));
}

/// Starts a server of the model `m` on the host of a node, and waits until it listens.
fn serve(node: &Node, log: &Path, port: &str, tokens: &str) -> ForeignServer {
    let arguments = ["-c", SERVER, log.to_str().unwrap(), port, "m", tokens];
    let spawn = || {
        Command::new("python3")
            .args(arguments)
            .stderr(Stdio::null())
            .spawn()
            .unwrap()
    };
    let server = ForeignServer(node.lan().inside(node.host(), spawn));
    eventually("the server listens", TIMEOUT, || {
        let connect = || TcpStream::connect(format!("127.0.0.1:{port}"));
        node.lan()
            .inside(node.host(), connect)
            .map(drop)
            .map_err(|error| error.to_string())
    });
    server
}

fn chat(node: &Node, model: &str) -> String {
    let messages = json!([{ "role": "user", "content": "hi" }]);
    ask(node, &json!({ "model": model, "messages": messages }), read_to_end).unwrap()
}

fn header<'a>(response: &'a str, name: &str) -> Option<&'a str> {
    let mut headers = response.lines().filter_map(|line| line.split_once(": "));
    headers
        .find(|(key, _)| key.eq_ignore_ascii_case(name))
        .map(|(_, value)| value)
}
