//! Delivery of notifications about problems and questions, by HTTP and by email.
//!
//! The node decides which message is due, and when to try again: `covey_node_logic::problems`. This module
//! makes single attempts, and reports their outcomes.

mod delivery;
mod mail;
mod message;
mod panels;

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use covey_cluster_logic::{cluster_state::ClusterState, questions::QuestionView, settings::Values};
use covey_node_logic::{
    Input, Node,
    problems::{DeliveryOutcome, Notification},
    records::{QuestionReceipt, ReceiverId},
};
use covey_os::task::reap;
use tokio::{sync::watch, task::JoinSet};

use self::panels::PairedPanels;
use crate::{
    base::{Base, ticks::Ticks},
    rpc::NodeRpc,
    serve::https::Devices,
    settings::NodeSettings,
};

pub(crate) use delivery::deliver;
pub(crate) use message::OutgoingMessage;

/// Interval between checks, and so between two messages to a receiver; nodes measure as often.
const INTERVAL: Duration = Duration::from_secs(1);
/// Time for the Raft leader to confirm the open questions; messages about problems wait as long.
const CONFIRM_TIMEOUT: Duration = Duration::from_secs(2);

/// Starts the delivery of notifications.
pub(crate) fn start(base: &Base, rpc: &NodeRpc, settings: &NodeSettings, devices: Devices) {
    panels::register(rpc, devices);

    let rpc = rpc.clone();
    let values = settings.changes();
    base.supervise("notifications", move |base| run(base, rpc.clone(), values.clone()));
}

/// Sends due notifications until the node stops.
async fn run(base: Base, rpc: NodeRpc, values: watch::Receiver<Arc<Values>>) {
    let mut attempts = JoinSet::new();
    let mut started = StartedAttempts::default();
    let mut ticks = Ticks::new(INTERVAL, &base.inputs);
    while ticks.next().await {
        reap(&mut attempts);
        let values = Arc::clone(&values.borrow());
        if values.alert_targets.as_slice().is_empty() || !is_any_due(&base, &started).await {
            continue;
        }

        // Both steps may take seconds, so the messages are worded after them.
        let panels = PairedPanels::find(base.id, &rpc).await;
        let questions = confirmed_questions(&base).await;
        let word = move |node: &Node| -> Vec<(OutgoingMessage, Notification)> {
            let with_message = |due: Notification| {
                Some((OutgoingMessage::from_content(&due.content, node, &questions, &panels)?, due))
            };
            due_notifications(node, &questions).into_iter().filter_map(with_message).collect()
        };

        for (message, notification) in base.requests.read(word).await.unwrap_or_default() {
            if !started.contains(&notification) {
                started.insert(&notification);
                attempts.spawn(attempt(base.clone(), Arc::clone(&values), notification, message));
            }
        }
    }
}

/// Latest [`Notification::sequence`] of each receiver for which an attempt was started.
#[derive(Debug, Default)]
struct StartedAttempts(BTreeMap<ReceiverId, u64>);

impl StartedAttempts {
    fn contains(&self, notification: &Notification) -> bool {
        self.0.get(&ReceiverId::from(&notification.target)) == Some(&notification.sequence)
    }

    fn insert(&mut self, notification: &Notification) {
        self.0.insert(ReceiverId::from(&notification.target), notification.sequence);
    }
}

/// Checks for work without using the network.
async fn is_any_due(base: &Base, started: &StartedAttempts) -> bool {
    let group = base.consensus.group().filter(|group| !group.voters().is_lost());
    let questions = group.map(|group| {
        let clock = group.raft_clock();
        group.read_local(|state| open_questions(state, clock)).0
    });

    let questions = questions.unwrap_or_default();
    let due = base.requests.read(move |node| due_notifications(node, &questions)).await;
    due.unwrap_or_default().iter().any(|notification| !started.contains(notification))
}

/// Returns the open questions; none without a majority, which may have answered them meanwhile.
async fn confirmed_questions(base: &Base) -> Vec<QuestionView> {
    let group = base.consensus.group().filter(|group| !group.voters().is_lost());
    let Some(group) = group else { return Vec::new() };
    if group.read_linearizable(CONFIRM_TIMEOUT, |_| ()).await.is_err() {
        return Vec::new();
    }

    let clock = group.raft_clock();
    group.read_local(|state| open_questions(state, clock)).0
}

fn open_questions(state: &ClusterState, raft_clock: u64) -> Vec<QuestionView> {
    let open = state.questions().iter_open().filter(|question| question.deadline > raft_clock);
    open.map(QuestionView::from).collect()
}

fn due_notifications(node: &Node, questions: &[QuestionView]) -> Vec<Notification> {
    let receipt = |question: &QuestionView| QuestionReceipt { id: question.id, asked: question.at };
    node.due_notifications(&questions.iter().map(receipt).collect::<Vec<_>>())
}

async fn attempt(
    base: Base,
    values: Arc<Values>,
    notification: Notification,
    message: OutgoingMessage,
) {
    let target = &notification.target;
    let result = deliver(&base.requests, target, &values.mail_server, &message).await;
    let error = result.err().map(|error| error.to_string());
    tracing::debug!(to = target.redacted(), id = message.id, ?error, "notification attempted");

    // A closed queue means that the node has stopped; the next sender then repeats the message.
    let outcome = DeliveryOutcome { notification, error };
    drop(base.inputs.send(Input::Notified(Box::new(outcome))).await);
}
