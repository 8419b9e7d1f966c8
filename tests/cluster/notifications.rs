//! A webhook that was down gets the open problems and questions once, in the words of the status.

use std::{
    io::{self, BufRead as _, BufReader, Read as _, Write as _},
    net::{TcpListener, TcpStream},
    sync::{Arc, Mutex},
    thread,
};

use covey_cluster::{
    Cluster, Lan, Node, agent_call,
    api::{AnswerQuestion, ProblemKind},
    await_state, messenger,
};
use serde_json::{Value, json};

use crate::questions::{approval, await_question};

#[test]
fn receiver_that_was_down_gets_open_problems_and_questions_once() {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    let node = &cluster.nodes[0];
    cluster.run(messenger("worker").on(node));
    let webhook = Webhook::start(&cluster.lan);
    node.configure(&[
        "alerts.rules=late: agent worker queue > 100 for 1s",
        "alerts.after=1s",
        "alerts.clear_after=1s",
        "alerts.node_lost=1s",
        // The load of the machine that runs the test must not add messages.
        "alerts.cpu=0",
        &format!("alerts.notify=http://{}:{}/private-topic", Lan::address(1), Webhook::PORT),
    ]);

    ask_during_outage(node, &webhook);

    report_queue(node, 200);
    let late = webhook.await_message("late on worker: reached 200");
    cluster.nodes[1].await_status("another node lists the same words", |status| {
        status
            .problems
            .iter()
            .any(|it| late["text"] == it.text && late["detail"] == it.detail)
    });
    node.await_no_problem(ProblemKind::NotificationsFailing);
    report_queue(node, 0);
    webhook.await_message("worker no longer triggers your rule “late”");

    let lost = cluster.nodes[2].name().to_owned();
    cluster.nodes[2].kill();
    webhook.await_message(&format!("No connection to {lost}"));
    cluster.nodes[2].start();
    webhook.await_message(&format!("{lost} is back"));

    let messages = webhook.messages();
    let count = |start: &str| {
        messages
            .iter()
            .filter(|message| message["text"].as_str().unwrap().starts_with(start))
            .count()
    };
    let counts = ["Deploy 2.3", "Deploy 2.4", "late on", "Notifications don't"].map(count);
    assert_eq!(counts, [0, 1, 1, 0], "{messages:#?}");
}

#[test]
fn output_of_a_crash_is_only_in_the_log() {
    const PASSWORD: &str = "marked-password";
    let Some(cluster) = Cluster::new(1, 0) else { return };
    let node = cluster.first();
    let webhook = Webhook::start(&cluster.lan);
    let target = format!("alerts.notify=http://{}:{}/hook", Lan::address(1), Webhook::PORT);
    node.configure(&["alerts.after=1s", "alerts.cpu=0", &target]);
    let variable = format!("PW={PASSWORD}");
    let start =
        |name, script| node.cli(&["start", name, "--env", &variable, "--", "sh", "-c", script]);
    let update = ["agent", "set", "updated", r#"runtime.command=["sh","-c","echo $PW; exit 4"]"#];

    assert_eq!(start("updated", "sleep 600").code, Some(0));
    let missing = start("missing", "$PW");
    let crash = start("crash", "echo $PW; exit 3");
    for output in [missing, crash, node.cli(&update)] {
        assert!(output.code == Some(1) && output.stderr.contains(PASSWORD), "{output:?}");
    }
    let one_word = node.cli(&["start", "typo", "--", &format!("app --password {PASSWORD}")]);
    assert!(one_word.stderr.contains("there is no app…"), "{one_word:?}");

    webhook.accept_after_next_request();
    assert_eq!(webhook.await_message("crash keeps crashing")["detail"], "exited with code 3");
    webhook.await_message("missing cannot start");

    let get = |command, arguments| node.ask(command, &arguments).unwrap().to_string();
    let mut texts = vec![
        json!(webhook.messages()).to_string(),
        get("status.get", json!({})),
        get("event.query", json!({ "limit": 500 })),
        node.log(),
    ];
    texts.extend(node.agents().iter().map(|agent| format!("{:?}", agent.last_exit)));
    for text in texts {
        assert!(!text.contains(PASSWORD), "{text}");
    }
}

/// Asks two questions while the webhook is down, and answers the first before it is back.
fn ask_during_outage(node: &Node, webhook: &Webhook) {
    let answer = |question| node.request(&AnswerQuestion { question, answer: json!(true) });
    thread::scope(|scope| {
        let [first, second] = ["Deploy 2.3?", "Deploy 2.4?"].map(|text| {
            scope.spawn(move || drop(node.try_request(&approval(text, 240_000))));
            await_question(node, |question| question.text == text).id
        });
        let failure = node.await_problem(ProblemKind::NotificationsFailing);
        assert!(failure.detail.contains("503"), "{failure:?}");
        assert!(!format!("{failure:?}").contains("private-topic"));

        answer(first);
        // An attempt that began before the answer is still refused.
        webhook.accept_after_next_request();

        assert_eq!(webhook.await_message("Deploy 2.4?")["level"], "question");
        answer(second);
    });
}

fn report_queue(node: &Node, length: u32) {
    let report =
        json!({ "method": "metrics.report", "params": { "name": "queue", "value": length } });
    node.request(&agent_call("worker", "ask", report));
}

/// HTTP server that answers 503 at first.
#[derive(Clone, Default)]
pub(crate) struct Webhook(Arc<Mutex<WebhookState>>);

#[derive(Default)]
struct WebhookState {
    is_up: bool,
    is_recovering: bool,
    messages: Vec<Value>,
}

impl Webhook {
    pub(crate) const PORT: u16 = 5_001;

    pub(crate) fn start(lan: &Lan) -> Self {
        let listener = lan.inside(1, || TcpListener::bind((Lan::address(1), Self::PORT)).unwrap());
        let webhook = Self::default();
        let server = webhook.clone();
        // A killed sender may break its connection.
        thread::spawn(move || {
            listener
                .incoming()
                .for_each(|stream| drop(server.answer(stream.unwrap())));
        });
        webhook
    }

    pub(crate) fn accept_after_next_request(&self) {
        self.0.lock().unwrap().is_recovering = true;
    }

    pub(crate) fn messages(&self) -> Vec<Value> {
        self.0.lock().unwrap().messages.clone()
    }

    pub(crate) fn await_message(&self, text: &str) -> Value {
        let has_text = |message: &Value| message["text"] == text;
        let messages = await_state(text, || self.messages(), |all| all.iter().any(has_text));
        messages.into_iter().find(has_text).unwrap()
    }

    fn answer(&self, stream: TcpStream) -> io::Result<()> {
        let mut reader = BufReader::new(stream);
        let mut line = String::new();
        let mut length = 0;
        while reader.read_line(&mut line)? > 2 {
            if let Some(value) = line.to_ascii_lowercase().strip_prefix("content-length:") {
                length = value.trim().parse().map_err(io::Error::other)?;
            }
            line.clear();
        }
        let mut body = vec![0; length];
        reader.read_exact(&mut body)?;

        let mut state = self.0.lock().unwrap_or_else(std::sync::PoisonError::into_inner);
        let status = if state.is_up {
            "200 OK"
        } else {
            "503 Service Unavailable"
        };
        if state.is_up {
            state.messages.push(serde_json::from_slice(&body)?);
        }
        state.is_up = state.is_recovering;
        write!(
            reader.get_mut(),
            "HTTP/1.1 {status}\r\ncontent-length: 0\r\nconnection: close\r\n\r\n"
        )
    }
}
