//! Delivery of notifications about problems and questions, by HTTP and by email.
//!
//! `covey_node_logic::problems` decides which message is due, and when to try again. This module
//! words the messages, makes single attempts, and reports their outcomes back to the node. A
//! receiver is a destination from the settings: a webhook, a topic of ntfy, or an email address.

mod delivery;
mod mail;
mod message;
mod panels;
mod quote;
mod service;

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
    https::Devices,
    rpc::NodeRpc,
    settings::NodeSettings,
};

pub(crate) use delivery::deliver;
pub(crate) use message::OutgoingMessage;

/// Interval between checks, and therefore between two messages to a receiver. Nodes take their
/// measurements at the same interval.
const INTERVAL: Duration = Duration::from_secs(1);
/// Time for the Raft leader to confirm which questions are open. It is short, because messages
/// about problems are held up meanwhile.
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
        let messages = base
            .requests
            .read(move |node| due_messages(node, &questions, &panels.with_domain(node)))
            .await;

        for (message, notification) in messages.unwrap_or_default() {
            // A notification stays due until its attempt has finished. Without this check, a slow
            // delivery would be started again on every tick.
            if !started.contains(&notification) {
                started.insert(&notification);
                attempts.spawn(attempt(base.clone(), Arc::clone(&values), notification, message));
            }
        }
    }
}

/// For each receiver, the [`Notification::sequence`] of the last attempt that was started.
#[derive(Debug, Default)]
struct StartedAttempts(BTreeMap<ReceiverId, u64>);

impl StartedAttempts {
    fn contains(&self, notification: &Notification) -> bool {
        self.0.get(&ReceiverId::from(&notification.target)) == Some(&notification.sequence)
    }

    fn insert(&mut self, notification: &Notification) {
        self.0
            .insert(ReceiverId::from(&notification.target), notification.sequence);
    }
}

/// Whether a notification waits for an attempt. This check does not use the network.
async fn is_any_due(base: &Base, started: &StartedAttempts) -> bool {
    let questions = match base.consensus.group() {
        Some(group) if !group.voters().is_lost() => {
            let clock = group.raft_clock();
            let (questions, _) = group.read_local(|state| open_questions(state, clock));
            questions
        }
        _ => Vec::new(),
    };

    let due = base
        .requests
        .read(move |node| due_notifications(node, &questions))
        .await;
    due.unwrap_or_default()
        .iter()
        .any(|notification| !started.contains(notification))
}

/// Returns the open questions. The list is empty if no majority is reachable, because the questions
/// may have been answered on the other side of a partition.
async fn confirmed_questions(base: &Base) -> Vec<QuestionView> {
    let Some(group) = base.consensus.group() else {
        return Vec::new();
    };
    if group.voters().is_lost() {
        return Vec::new();
    }

    // The empty read brings the local replica up to date.
    if group.read_linearizable(CONFIRM_TIMEOUT, |_| ()).await.is_err() {
        return Vec::new();
    }

    let clock = group.raft_clock();
    let (questions, _) = group.read_local(|state| open_questions(state, clock));
    questions
}

fn open_questions(state: &ClusterState, raft_clock: u64) -> Vec<QuestionView> {
    state
        .questions()
        .iter_open()
        .filter(|question| question.deadline > raft_clock)
        .map(QuestionView::from)
        .collect()
}

fn due_notifications(node: &Node, questions: &[QuestionView]) -> Vec<Notification> {
    let receipts: Vec<_> = questions
        .iter()
        .map(|question| QuestionReceipt { id: question.id, asked: question.at })
        .collect();
    node.due_notifications(&receipts)
}

/// Words a message for each notification that is due.
fn due_messages(
    node: &Node,
    questions: &[QuestionView],
    panels: &PairedPanels,
) -> Vec<(OutgoingMessage, Notification)> {
    let mut messages = Vec::new();
    for due in due_notifications(node, questions) {
        if let Some(message) = OutgoingMessage::from_content(&due.content, node, questions, panels)
        {
            messages.push((message, due));
        }
    }

    messages
}

/// Tries once to deliver a message, and reports the outcome to the node.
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

    // Sending fails only if the node has stopped. The outcome is then lost, and the next node to
    // take over the notifications sends the message again.
    let outcome = DeliveryOutcome { notification, error };
    let _ = base.inputs.send(Input::Notified(Box::new(outcome))).await;
}
