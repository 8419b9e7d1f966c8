//! Half of `exec` that runs on the requesting person's node.
//!
//! Clients send input and poll for output in separate requests. Between these requests, a session
//! keeps the tunnel to the agent's node open, and buffers both directions. A session ends with its
//! command, or when its client has been idle for too long.

use std::{collections::BTreeMap, future::pending, io, sync::Arc, time::Duration};

use covey_net::{Net, Tunnel};
use covey_os::{
    entropy,
    task::{Task, TaskSet},
};
use covey_runner::ExecStreams;
use covey_types::{
    Name, NodeId,
    exec::{ExecCommand, ExecInput, ExecOutput},
    ids::hex,
};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::{
    io::{AsyncWrite, duplex, split},
    sync::{Notify, mpsc},
    time::timeout,
};
use ts_rs::TS;

use super::{CHECK_INTERVAL, ExecRequest, service::ExecService};
use crate::base::{
    Base,
    tunnel::{open_lasting, read, write},
};

/// Maximum number of sessions. Each needs a tunnel, and must leave enough tunnels for the gateway.
const MAX_SESSIONS: usize = 64;
/// Longest time that a client's request may block. Clients give up after 15 s.
const MAX_WAIT: Duration = Duration::from_secs(10);
/// Time without a request after which a client counts as gone. Browsers may suspend the timers of a
/// hidden page for a minute.
const IDLE_TIMEOUT: Duration = Duration::from_mins(2);
/// Time without a message after which the agent's node counts as lost.
const SILENCE_TIMEOUT: Duration = CHECK_INTERVAL.saturating_mul(12);
/// Reason for the end of a session whose tunnel has closed.
const TUNNEL_CLOSED: &str =
    "the connection to the computer of the agent was lost, or that computer has ended the command";
/// Reason that a reader gets for a session that no longer exists.
const SESSION_CLOSED: &str = "the command was closed, or has lost its reader";

/// Sessions of this node by id; cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct ExecSessions {
    net: Net,
    tasks: TaskSet,
    service: ExecService,
    sessions: Arc<Mutex<BTreeMap<String, Arc<ClientSession>>>>,
}

/// Queues of one running command.
#[derive(Debug)]
struct ClientSession {
    input: mpsc::Sender<ExecInput>,
    output: tokio::sync::Mutex<mpsc::Receiver<ExecOutput>>,
    /// Notified at each request, which restarts the idle timeout.
    activity: Arc<Notify>,
    /// Task that owns the tunnel. Aborting it closes the tunnel, and the agent's node then ends the
    /// command, so no command outlives its session.
    relay: Task,
}

/// Outcome of writing to a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum InputOutcome {
    /// The input is on its way.
    Accepted,
    /// The command has not read the earlier input yet: write the same input again.
    Full,
    /// The command has ended.
    Closed,
}

impl ExecSessions {
    pub(super) fn new(base: &Base, service: ExecService) -> Self {
        Self { net: base.net.clone(), tasks: base.tasks.clone(), service, sessions: Arc::default() }
    }

    /// Starts a command in the `agent` on `node`. Returns the id of the session, or the reason for
    /// a refusal.
    pub(crate) async fn open(
        &self,
        node: NodeId,
        agent: Name,
        command: ExecCommand,
    ) -> Result<String, String> {
        if self.sessions.lock().len() >= MAX_SESSIONS {
            return Err(format!("this computer has {MAX_SESSIONS} open commands already"));
        }

        // The id is unguessable. Several people may use one node's panel, and must not be able to
        // reach each other's sessions.
        let id = hex(&entropy::bytes::<16>().map_err(|error| error.to_string())?);

        let handshake = timeout(MAX_WAIT, self.connect(node, ExecRequest { agent, command })).await;
        let tunnel = match handshake {
            Ok(Ok((tunnel, None))) => tunnel,
            Ok(Ok((_, Some(refusal)))) => return Err(refusal),
            Ok(Err(_)) | Err(_) => {
                return Err("the computer of the agent does not answer".to_owned());
            }
        };

        let (input, input_receiver) = mpsc::channel(ExecStreams::CAPACITY);
        let (output_sender, output) = mpsc::channel(ExecStreams::CAPACITY);
        let relay = Task::spawn(relay(tunnel, input_receiver, output_sender));
        let activity = Arc::new(Notify::new());
        let session =
            ClientSession { input, output: output.into(), activity: Arc::clone(&activity), relay };
        self.sessions.lock().insert(id.clone(), Arc::new(session));
        self.close_when_idle(id.clone(), activity);

        Ok(id)
    }

    /// Removes a session once its client has made no request for `IDLE_TIMEOUT`.
    fn close_when_idle(&self, id: String, activity: Arc<Notify>) {
        let sessions = Arc::clone(&self.sessions);
        self.tasks.spawn(async move {
            while timeout(IDLE_TIMEOUT, activity.notified()).await.is_ok() {}
            sessions.lock().remove(&id);
        });
    }

    /// Opens a tunnel to the agent's node. The second value is that node's reason for refusing the
    /// command, or `None` if the command has started.
    async fn connect(
        &self,
        node: NodeId,
        request: ExecRequest,
    ) -> io::Result<(Tunnel, Option<String>)> {
        let mut tunnel: Tunnel = if node == self.net.node() {
            let (near_end, far_end) = duplex(2 * ExecCommand::MAX_CHUNK_LEN);
            self.tasks
                .spawn(self.service.clone().serve(node, request, Box::new(far_end)));
            Box::new(near_end)
        } else {
            open_lasting(&self.net, node, &request).await?
        };

        let refusal = read(&mut tunnel).await?;
        Ok((tunnel, refusal))
    }

    /// Queues input. With `None`, only keeps the session open.
    pub(crate) async fn write(&self, id: &str, input: Option<ExecInput>) -> InputOutcome {
        let Some(session) = self.find(id) else {
            return InputOutcome::Closed;
        };
        let Some(input) = input else {
            return InputOutcome::Accepted;
        };

        let result = timeout(MAX_WAIT, session.input.send(input)).await;
        match result {
            Ok(Ok(())) => InputOutcome::Accepted,
            Ok(Err(_)) => InputOutcome::Closed,
            Err(_) => InputOutcome::Full,
        }
    }

    /// Removes and returns the queued output; empty if none has arrived within [`MAX_WAIT`].
    pub(crate) async fn read(&self, id: &str) -> Vec<ExecOutput> {
        let Some(session) = self.find(id) else {
            return vec![ExecOutput::aborted(SESSION_CLOSED)];
        };

        let mut pieces = Vec::new();
        let receive = async {
            session
                .output
                .lock()
                .await
                .recv_many(&mut pieces, ExecStreams::CAPACITY)
                .await
        };
        let count = timeout(MAX_WAIT, receive).await;
        if matches!(count, Ok(0)) {
            // Only a closed channel yields no pieces before the timeout.
            return vec![ExecOutput::aborted(SESSION_CLOSED)];
        }

        if pieces.last().is_some_and(ExecOutput::is_last) {
            self.close(id);
        }
        pieces
    }

    /// Ends a session and its command, if they exist.
    pub(crate) fn close(&self, id: &str) {
        let session = self.sessions.lock().remove(id);
        if let Some(session) = session {
            session.relay.abort();
        }
    }

    /// Returns a session, and restarts its idle timeout.
    fn find(&self, id: &str) -> Option<Arc<ClientSession>> {
        let session = self.sessions.lock().get(id).cloned()?;
        session.activity.notify_one();
        Some(session)
    }
}

/// Connects the queues of a session to its tunnel, until the last output has arrived.
async fn relay(
    tunnel: Tunnel,
    mut input: mpsc::Receiver<ExecInput>,
    output: mpsc::Sender<ExecOutput>,
) {
    let (mut reader, mut writer) = split(tunnel);

    let forward_input = async {
        while let Some(piece) = input.recv().await {
            if write_input(&mut writer, &piece).await.is_err() {
                break;
            }
        }

        // Ending the relay here would lose output that is still on its way. The reading half
        // notices a closed tunnel too, after it has passed that output on.
        pending::<()>().await;
    };

    let forward_output = async {
        loop {
            let message = timeout(SILENCE_TIMEOUT, read::<Option<ExecOutput>>(&mut reader)).await;
            let piece = match message {
                Ok(Ok(Some(piece))) => piece,
                // A keep-alive.
                Ok(Ok(None)) => continue,
                Ok(Err(_)) | Err(_) => ExecOutput::aborted(TUNNEL_CLOSED),
            };

            let is_last = piece.is_last();
            if output.send(piece).await.is_err() || is_last {
                return;
            }
        }
    };

    tokio::select! {
        () = forward_input => {}
        () = forward_output => {}
    }
}

/// Writes input to a tunnel, in pieces that fit into its messages.
async fn write_input(writer: &mut (impl AsyncWrite + Unpin), input: &ExecInput) -> io::Result<()> {
    let ExecInput::Stdin { base64 } = input else {
        return write(writer, input).await;
    };

    for chunk in base64.chunks(ExecCommand::MAX_CHUNK_LEN) {
        write(writer, &ExecInput::Stdin { base64: chunk.into() }).await?;
    }

    Ok(())
}
