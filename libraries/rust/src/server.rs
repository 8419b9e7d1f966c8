//! Runs an agent: reads its messages, and starts a handler for each.
//!
//! The loop never waits for a handler, because the answers to that handler's own requests arrive on
//! the same input. Calls run concurrently. Nobody waits for a notice, so its sender can't order it;
//! the notices of each method or topic therefore run one after the other, in a *lane*. Covey counts
//! a notice against the mailbox until it is acknowledged, which limits the lanes.

#[cfg(test)]
mod tests;

use std::{
    collections::BTreeMap,
    env,
    io::{self, Write as _},
    mem,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    thread,
};

use serde_json::{Value, json};
use tokio::{
    sync::{mpsc, watch},
    task::{JoinSet, spawn_blocking},
};

use crate::{
    agent::{Agent, Handler},
    changes::{CALL, Changes},
    client::{Client, Origin},
    connection::{Connection, LINE_CAPACITY, Message},
    error::{Error, INVALID_PARAMS, Result, UNKNOWN_METHOD, text},
    panics,
};

/// Calls at a time. Each may have several requests open, of which Covey allows 1,024.
const CONCURRENCY: usize = 64;
/// Messages that never reach a handler.
const RESERVED: [&str; 4] = ["initialize", "covey/ready", "covey/flush", "shutdown"];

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

        let changes = self.state.map(|state| {
            state.reset();
            state.changes()
        });
        let connection = Arc::new(Connection::new(&output, changes));
        // Unlike the background tasks, this one goes on while the handlers finish.
        let mut flusher = JoinSet::new();
        if let Some(changes) = changes {
            flusher.spawn(flush_overdue(changes, Arc::clone(&connection)));
        }

        let mut server = Server {
            agent: self,
            client: Client::new(connection.clone()),
            connection: connection.clone(),
            lanes: BTreeMap::new(),
            handlers: JoinSet::new(),
            background: JoinSet::new(),
            is_stopping: false,
            is_handing_over: Arc::default(),
        };

        let result = server.run(&mut input).await;
        connection.close();
        connection.flush().await;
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
    /// Set when Covey stops an agent with a state. Its next instance gets the waiting notices.
    is_handing_over: Arc<AtomicBool>,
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

        if self.is_handing_over.load(Ordering::Relaxed) {
            self.connection.notify("covey/finished", &json!({})).await;
        }
        Ok(())
    }

    async fn dispatch(&mut self, message: Message) -> Result<()> {
        match message.method.as_str() {
            "initialize" => self.initialize(&message).await?,
            "covey/ready" => {
                if let Some(state) = self.agent.state {
                    state.begin()?;
                }
                self.start_background();
            }
            "covey/flush" => self.acknowledge(message.id),
            "shutdown" => {
                self.is_handing_over
                    .store(self.agent.state.is_some(), Ordering::Relaxed);
                self.stop();
            }
            _ => match message.id {
                Some(id) => self.start_call(id, message),
                None => self.start_notice(message),
            },
        }

        Ok(())
    }

    async fn initialize(&mut self, message: &Message) -> Result<()> {
        let keeps_state = message.has_flag("keeps_state");
        match (self.agent.state.is_some(), keeps_state) {
            (true, false) => return Err(cannot_start("this agent has state: add `--keep-state`")),
            (false, true) => return Err(cannot_start("`--keep-state` needs `Agent::keep`")),
            (true, true) if !message.has_flag("incremental") => {
                let reason = "Covey on this computer is too old to save this agent's state";
                return Err(cannot_start(reason));
            }
            _ => {}
        }

        let methods = self.agent.descriptions.join(",");
        let result =
            format!(r#"{{"concurrency":{CONCURRENCY},"incremental":true,"methods":[{methods}]}}"#);
        self.connection.answer(message.id.unwrap_or(0), Ok(result)).await;

        // Otherwise we wait for `covey/ready`, because a restore would overwrite earlier changes.
        if !keeps_state {
            self.start_background();
        }
        Ok(())
    }

    fn start_background(&mut self) {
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
        let (handling, connection) = (self.handle(message), Arc::clone(&self.connection));
        self.handlers.spawn(async move {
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
            return self.acknowledge(message.notice);
        }

        let (unfinished, done) = watch::channel(());
        let previous = self.lanes.insert(lane.clone(), done);
        let (connection, is_handing_over) =
            (Arc::clone(&self.connection), Arc::clone(&self.is_handing_over));
        let notice = message.notice;
        let is_passed_on = notice.is_some() && message.method != "event.message";
        let handling = self.handle(message);

        self.handlers.spawn(async move {
            if let Some(mut previous) = previous {
                let _closed = previous.changed().await;
            }
            if is_passed_on && is_handing_over.load(Ordering::Relaxed) {
                return;
            }

            if let Err(error) = handling.await {
                log(&format!("a notice for {lane} failed: {error:?}"));
            }
            connection.acknowledge(notice).await;
            drop(unfinished);
        });
    }

    /// Answers with `null`, on a task, because the loop must keep reading while the output is full.
    fn acknowledge(&mut self, number: Option<u64>) {
        let connection = Arc::clone(&self.connection);
        self.handlers
            .spawn(async move { connection.acknowledge(number).await });
    }

    fn handle(&self, message: Message) -> impl Future<Output = Result<Value>> + use<> {
        let handler = self.find_handler(&message);
        let Message { id, notice, params, key, traceparent, .. } = message;
        let number = id.or(notice);
        let origin = Arc::new(Origin { number, key, traceparent, has_ended: false.into() });
        let client = self.client.for_call(Arc::clone(&origin));

        CALL.scope(number, async move {
            let outcome = handler?(client, params).await;
            origin.has_ended.store(true, Ordering::Relaxed);
            outcome
        })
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

/// Sends the changes that no other line takes, such as those of a background task.
async fn flush_overdue(changes: &Changes, connection: Arc<Connection>) {
    loop {
        changes.overdue().await;
        connection.flush().await;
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
