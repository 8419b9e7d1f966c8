//! Sessions with built-in models and people as participants, against doubles of model servers.

use std::{
    fs::{self, File},
    path::Path,
};

use covey_cluster::{
    Cluster, Node, TIMEOUT, TestAgent,
    api::{AnswerQuestion, AskModels, CancelSession, SessionView},
    ask_model, eventually, from_json, session_of,
};
use serde_json::json;

use crate::questions::await_question;

/// Model server with the arguments FOLDER NAME PORT, and optionally other names for `sage`.
///
/// - `sage` fills in the schema. Its reasoning is the length of the user's message.
/// - `slow` creates the files `NAME` and `waiting` in FOLDER, and answers like `sage` once the file
///   `gate` exists. If its client leaves before that, it creates the file `left`.
/// - `fool` answers in prose.
/// - `short` cuts every prompt to 2,048 tokens without an error, as Ollama does.
pub(crate) const SERVER: &str = r#"
import http.server, json, pathlib, select, sys

folder, name, port = pathlib.Path(sys.argv[1]), sys.argv[2], int(sys.argv[3])

class Server(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        models = sys.argv[4:] or ["sage", "slow", "fool", "short"]
        self.answer({"data": [{"id": model} for model in models]})

    def do_POST(self):
        chat = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        if chat["model"] == "slow":
            (folder / name).touch()
            (folder / "waiting").touch()
        while chat["model"] == "slow" and not (folder / "gate").exists():
            if select.select([self.connection], [], [], 0.01)[0]:
                return (folder / "left").touch()
        texts = [message["content"] for message in chat["messages"]]
        fields = chat["response_format"]["json_schema"]["schema"]["properties"]
        reply = {key: field.get("enum", ["Paris"])[0] for key, field in fields.items()}
        reply["analysis"] = f"read {len(texts[1])}"
        tokens = sum(len(text) // 4 + 4 for text in texts)
        text = "Well…" if chat["model"] == "fool" else json.dumps(reply)
        self.answer({
            "choices": [{"message": {"content": text}}],
            "usage": {"prompt_tokens": min(tokens, 2048) if chat["model"] == "short" else tokens},
        })

    def answer(self, value):
        body = json.dumps(value).encode()
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

http.server.ThreadingHTTPServer(("127.0.0.1", port), Server).serve_forever()
"#;

#[test]
fn models_and_people_decide_on_whole_subjects_although_a_computer_is_lost() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    cluster.await_full_voter_set();
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    for (index, node) in cluster.nodes.iter().enumerate() {
        let name = format!("server{index}");
        let command = ["python3", "-c", SERVER, folder.to_str().unwrap(), &name, "${PORT}"];
        node.start_agent(TestAgent::program(&name, &command).serve_models().on(node));
    }
    cluster.nodes.iter().for_each(|node| node.await_models(12));

    subjects_pass_whole_or_are_refused(&cluster.nodes[0], folder);
    nonsense_costs_one_ballot(&cluster.nodes[0], folder);
    person_on_another_computer_rejects(&cluster.nodes[0], &cluster.nodes[1]);
    cancellation_reaches_the_model(&cluster.nodes[0], folder);

    for entry in fs::read_dir(folder).unwrap() {
        fs::remove_file(entry.unwrap().path()).unwrap();
    }
    let question = AskModels { all: Some(true), ..ask_model("slow", &"Capital?\n".repeat(999)) };
    let session = cluster.nodes[0].request(&question).session;
    // Each computer gets a request.
    for index in 0..3 {
        await_file(&folder.join(format!("server{index}")));
    }
    cluster.nodes[2].kill();
    File::create(folder.join("gate")).unwrap();

    let view = cluster.nodes[1].await_session_end(session);
    assert_eq!(view.row.summary, "Paris, with 5 of 5 answers", "{view:?}");
}

fn subjects_pass_whole_or_are_refused(node: &Node, folder: &Path) {
    let review = |bytes: usize, model: &str| {
        let start = format!("covey session start review --with model:{model},model:{model}");
        node.shell(folder, &format!("yes '+ line' | head -c {bytes} | {start}; echo exit $?"))
            .1
    };
    // The second patch is too long for a command, and is uploaded.
    for bytes in [50_000, 3_000_000] {
        let output = review(bytes, "sage");
        let message_len = bytes + "\n\nProposed text:\nParis".len();
        assert!(output.contains(&format!("accepts: read {message_len}")), "{output}");
        assert!(output.ends_with("exit 0\n"), "{output}");
    }
    let output = review(50_000, "short");
    assert!(output.contains("too long for the model") && output.ends_with("exit 1\n"), "{output}");
}

fn nonsense_costs_one_ballot(node: &Node, folder: &Path) {
    let ask = |models: &str| node.shell(folder, &format!("covey ask 'Capital?' --model {models}"));

    assert_eq!(ask("fool,sage,sage"), (true, "Paris\n".to_owned()));
    assert_eq!(ask("fool,fool,sage"), (false, String::new()));
}

fn person_on_another_computer_rejects(node: &Node, other: &Node) {
    let mut vote = session_of("vote", &["model:sage", &format!("person:{}", other.name())], &[]);
    vote.subject = "Deploy?".to_owned();
    let session = node.request(&vote).session.to_string();
    let question = await_question(other, |_| true).id;

    other.request(&AnswerQuestion { question, answer: json!("reject") });

    let output = other.cli(&["session", "wait", &session]);
    assert_eq!(output.code, Some(1), "{output:?}");
    assert_eq!(from_json::<SessionView>(&output.json).participants[1].remark, "reject");
}

fn cancellation_reaches_the_model(node: &Node, folder: &Path) {
    let question = AskModels { answers: Some(1), ..ask_model("slow", "Capital?") };
    let session = node.request(&question).session;
    await_file(&folder.join("waiting"));

    node.request(&CancelSession { session, reason: String::new() });

    await_file(&folder.join("left"));
}

fn await_file(path: &Path) {
    eventually("the model server creates a file", TIMEOUT, || {
        fs::metadata(path)
            .map(drop)
            .map_err(|error| format!("{}: {error}", path.display()))
    });
}
