//! Runs an agent: reads its messages, and starts a handler for each.
//!
//! The loop never waits for a handler, because the answers to that handler's own requests arrive on
//! the same input. Calls run concurrently. Nobody waits for a notice, so its sender can't order it;
//! the notices of each method or topic therefore run one after the other, in a *lane*.

use std::{
    collections::BTreeMap,
    env,
    io::{self, Write as _},
    mem,
    sync::Arc,
    thread,
    time::Duration,
};

use serde_json::{Value, json};
use tokio::{
    sync::{Notify, mpsc, watch},
    task::{JoinSet, spawn_blocking},
    time::sleep,
};

use crate::{
    agent::{Agent, Handler},
    client::Client,
    connection::{Connection, LINE_CAPACITY, Message},
    error::{Error, INVALID_PARAMS, Result, UNKNOWN_METHOD, text},
    panics,
};

/// Calls at a time. Each may have several requests open, of which Covey allows 1,024.
const CONCURRENCY: usize = 64;
/// Unfinished notices. Covey can't hold these back, because it doesn't learn when one is done.
/// Further ones are dropped, with a line in the log.
const BACKLOG_CAPACITY: usize = 50_000;
/// Shortest time between two reports of a changed state; a tenth of the usual time between snapshots.
const CHANGE_INTERVAL: Duration = Duration::from_millis(100);
/// Messages that never reach a handler.
const RESERVED: [&str; 3] = ["initialize", "covey/ready", "shutdown"];

impl Agent {
    /// Answers calls on standard input and output until Covey stops the agent.
    ///
    /// # Errors
    ///
    /// If the agent was started without a flag that it needs, or a background task has failed.
    pub async fn run(self) -> Result<()> {
        if env::var_os("COVEY_MESSAGES").is_none() {
            return Err(cannot_start(
                "start this agent with `covey start NAME --messages -- PROGRAM`",
            ));
        }

        // A read of standard input can't be cancelled, so the runtime must not own this thread.
        let (input_sender, input) = mpsc::channel(LINE_CAPACITY);
        thread::spawn(move || read_lines(&input_sender));
        let (output, output_receiver) = mpsc::channel(LINE_CAPACITY);
        let writer = spawn_blocking(move || write_lines(output_receiver));

        self.serve(input, output).await?;
        Ok(writer.await.map_err(Error::new)??)
    }

    /// Speaks the agent protocol on two channels of lines.
    pub(crate) async fn serve(
        self,
        mut input: mpsc::Receiver<String>,
        output: mpsc::Sender<String>,
    ) -> Result<()> {
        if let Some(name) = &self.duplicate {
            return Err(cannot_start(&format!("{name} has two handlers")));
        }
        if RESERVED.iter().any(|name| self.methods.contains_key(*name)) {
            return Err(cannot_start(&format!("Covey reserves the names {RESERVED:?}")));
        }

        let connection = Arc::new(Connection::new(&output));
        let mut server = Server {
            agent: self,
            client: Client::new(connection.clone()),
            connection: connection.clone(),
            lanes: BTreeMap::new(),
            handlers: JoinSet::new(),
            background: JoinSet::new(),
            is_stopping: false,
        };

        let result = server.run(&mut input).await;
        connection.close();
        result
    }
}

struct Server {
    agent: Agent,
    client: Client,
    connection: Arc<Connection>,
    /// Last notice of each lane, as a channel that closes when the notice is done.
    lanes: BTreeMap<String, watch::Receiver<()>>,
    /// Tasks that may finish when the agent stops.
    handlers: JoinSet<()>,
    /// Tasks that are cancelled when the agent stops. An error in one of them ends the agent.
    background: JoinSet<Result<()>>,
    is_stopping: bool,
}

impl Server {
    async fn run(&mut self, input: &mut mpsc::Receiver<String>) -> Result<()> {
        let mut has_input = true;
        while !self.is_stopping || !self.handlers.is_empty() {
            tokio::select! {
                biased;
                Some(_) = self.handlers.join_next() => {}
                Some(ended) = self.background.join_next() => ended.map_err(Error::new)??,
                message = self.connection.receive(input), if has_input => match message {
                    Some(message) => self.dispatch(message).await?,
                    None => {
                        has_input = false;
                        self.stop();
                    }
                },
            }
        }

        Ok(())
    }

    async fn dispatch(&mut self, message: Message) -> Result<()> {
        match message.method.as_str() {
            "initialize" => self.initialize(&message).await?,
            "covey/ready" => self.start_background(),
            "shutdown" => self.stop(),
            _ => match message.id {
                Some(id) => self.start_call(id, message),
                None => self.start_notice(message),
            },
        }

        Ok(())
    }

    async fn initialize(&mut self, message: &Message) -> Result<()> {
        let keeps_state = message.has_flag("keeps_state");
        match (self.agent.state_changes.is_some(), keeps_state) {
            (true, false) => return Err(cannot_start("this agent has state: add `--keep-state`")),
            (false, true) => return Err(cannot_start("`--keep-state` needs `Agent::keep`")),
            _ => {}
        }

        let methods = self.agent.descriptions.join(",");
        let result = format!(r#"{{"concurrency":{CONCURRENCY},"methods":[{methods}]}}"#);
        self.connection.answer(message.id.unwrap_or(0), Ok(result)).await;

        // Otherwise we wait for `covey/ready`, because a restore would overwrite earlier changes.
        if !keeps_state {
            self.start_background();
        }
        Ok(())
    }

    fn start_background(&mut self) {
        if let Some(changes) = self.agent.state_changes.take() {
            self.background
                .spawn(report_changes(changes, Arc::clone(&self.connection)));
        }

        // The subscriptions come first, so that a task doesn't miss the reactions to its messages.
        let topics: Vec<_> = self.agent.topics.keys().cloned().collect();
        let (client, tasks) = (self.client.clone(), mem::take(&mut self.agent.background));
        self.background.spawn(async move {
            for topic in topics {
                client
                    .request::<()>("topic.subscribe", json!({ "topic": topic }))
                    .await?;
            }

            let mut running: JoinSet<_> = tasks
                .into_iter()
                .map(|task| panics::catch(task(client.clone())))
                .collect();
            while let Some(ended) = running.join_next().await {
                ended.map_err(Error::new)??;
            }
            Ok(())
        });
    }

    fn stop(&mut self) {
        self.is_stopping = true;
        self.background = JoinSet::new();
    }

    fn start_call(&mut self, id: u64, message: Message) {
        // Before a move, Covey waits for the calls, but takes a delivered notice for done.
        let mut earlier_notices = Vec::new();
        if message.method == "covey/snapshot" && message.has_flag("final") {
            earlier_notices.extend(self.lanes.values().cloned());
        }

        let (handling, connection) = (self.handle(message), Arc::clone(&self.connection));
        self.handlers.spawn(async move {
            wait_for(earlier_notices).await;
            match handling.await {
                Ok(result) => connection.answer(id, Ok(result.to_string())).await,
                Err(error) => connection.answer(id, Err(error.to_rpc())).await,
            }
        });
    }

    fn start_notice(&mut self, message: Message) {
        let lane = match message.topic() {
            Some(topic) => format!("the topic {topic}"),
            None => message.method.clone(),
        };
        if let Err(error) = self.find_handler(&message) {
            // Covey's own notices, such as `session.ended`, need no handler.
            if message.error.is_some() || !message.method.contains(['.', '/']) {
                log(&format!("refused a notice: {error}"));
            }
            return;
        }
        if self.handlers.len() >= BACKLOG_CAPACITY {
            return log(&format!("dropped a notice for {lane}: the agent can't keep up"));
        }

        let (unfinished, done) = watch::channel(());
        let previous = self.lanes.insert(lane.clone(), done);
        let handling = self.handle(message);
        self.handlers.spawn(async move {
            wait_for(previous).await;
            if let Err(error) = handling.await {
                log(&format!("a notice for {lane} failed: {error:?}"));
            }
            drop(unfinished);
        });
    }

    fn handle(&self, message: Message) -> impl Future<Output = Result<Value>> + use<> {
        let handler = self.find_handler(&message);
        let client = self.client.for_call(message.key, message.traceparent);
        async move { handler?(client, message.params).await }
    }

    fn find_handler(&self, message: &Message) -> Result<Handler> {
        if let Some(unreadable) = &message.error {
            return Err(Error::callers_mistake(INVALID_PARAMS, text(unreadable, "/message")));
        }

        let subscription = message.topic().and_then(|topic| self.agent.topics.get(topic));
        let handler = subscription.or_else(|| self.agent.methods.get(&message.method));
        handler.cloned().ok_or_else(|| {
            Error::callers_mistake(UNKNOWN_METHOD, format!("there is no method {}", message.method))
        })
    }
}

async fn wait_for(notices: impl IntoIterator<Item = watch::Receiver<()>>) {
    for mut notice in notices {
        let _closed = notice.changed().await;
    }
}

/// Asks Covey for a snapshot after each change, which may also happen outside a call.
async fn report_changes(changes: &Notify, connection: Arc<Connection>) -> Result<()> {
    loop {
        changes.notified().await;
        connection.notify("covey/changed", &json!({})).await;
        sleep(CHANGE_INTERVAL).await;
    }
}

fn read_lines(sender: &mpsc::Sender<String>) {
    for line in io::stdin().lines().map_while(io::Result::ok) {
        if sender.blocking_send(line).is_err() {
            return;
        }
    }
}

fn write_lines(mut lines: mpsc::Receiver<String>) -> io::Result<()> {
    while let Some(line) = lines.blocking_recv() {
        // The first line break ends the text of a `print!`. Covey ignores empty lines.
        let mut stdout = io::stdout().lock();
        stdout.write_all(format!("\n{line}\n").as_bytes())?;
        stdout.flush()?;
    }

    Ok(())
}

fn cannot_start(reason: &str) -> Error {
    Error::with_code("cannot_start", reason)
}

#[expect(clippy::print_stderr, reason = "standard error is the log of an agent")]
fn log(line: &str) {
    eprintln!("{line}");
}
