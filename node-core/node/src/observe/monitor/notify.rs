//! Notifications about the alerts of which this node is the steward.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use covey_core::{Input, Node, monitor::AlertNotice};
use covey_os::{task::reap, timer::Ticker};
use covey_state::settings::{AlertTarget, MailServer, Values};
use covey_types::{alert::Subject, certificate::Role, secret::SecretName};
use futures::future::join_all;
use tokio::{
    sync::{mpsc, watch},
    task::{AbortHandle, JoinSet},
    time::sleep,
};

use super::{
    delivery::deliver,
    message::{self, AlertMessage},
};
use crate::{Views, base::requests::RequestQueue};

/// Interval between two checks of the alerts; equal to the interval at which nodes measure.
const INTERVAL: Duration = Duration::from_secs(1);
/// Maximum number of notifications that are sent at a time; further ones wait for the next check.
const MAX_CONCURRENT: usize = 64;
/// Number of attempts to reach a destination. The pauses double from [`FIRST_PAUSE`] and add up to
/// about nine minutes, which is enough for a server to restart.
const ATTEMPTS: u32 = 10;
const FIRST_PAUSE: Duration = Duration::from_secs(1);

/// Sends due notifications until the node stops.
///
/// The node records a notification once all destinations have confirmed it, or after the last
/// attempt. After a crash before that, the next steward sends the notification again, under the
/// same id.
pub(super) async fn notify(
    requests: RequestQueue,
    inputs: mpsc::Sender<Input>,
    values: watch::Receiver<Arc<Values>>,
) {
    let mut deliveries = JoinSet::new();
    let mut running: BTreeMap<String, AbortHandle> = BTreeMap::new();
    let mut ticks = Ticker::new(INTERVAL);
    while !inputs.is_closed() {
        ticks.tick().await;
        reap(&mut deliveries);
        let current_values = Arc::clone(&values.borrow());
        if current_values.alert_targets.as_slice().is_empty() {
            continue;
        }
        let secrets = secrets_of(&current_values);
        let due_notices = move |node: &Node| {
            // A worker that cannot read the credentials leaves the notifications to the next
            // operator that becomes the steward.
            let can_send = node.role_of(node.id()) >= Some(Role::Operator)
                || node.open_secrets(&secrets).is_ok();
            if can_send { node.alert_notices() } else { Vec::new() }
        };
        let Ok(due_notices) = requests.read(due_notices).await else { return };
        let due_notices = due_notices.into_iter().map(|notice| (message::id_of(&notice), notice));
        let mut due_notices: BTreeMap<String, AlertNotice> = due_notices.collect();
        // A finished task stays listed while its notice is still due, because the node may not have
        // recorded the notification yet. This prevents a second delivery.
        running.retain(|id, task| !task.is_finished() || due_notices.contains_key(id));
        due_notices.retain(|id, _| !running.contains_key(id));
        if due_notices.is_empty() {
            continue;
        }
        let Ok(views) = requests.view_now().await else { return };
        let free_slots = MAX_CONCURRENT.saturating_sub(running.len());
        for (id, notice) in due_notices.into_iter().take(free_slots) {
            let name = name_of(&notice.alert.subject, &views);
            let message = AlertMessage::new(&notice, &name, &views.status.problems);
            let delivery = send(
                notice,
                message,
                Arc::clone(&current_values),
                requests.clone(),
                inputs.clone(),
            );
            running.insert(id, deliveries.spawn(delivery));
        }
    }
}

/// Returns the secrets that hold the credentials of the destinations.
fn secrets_of(values: &Values) -> Vec<SecretName> {
    let secret = |target: &AlertTarget| match target {
        AlertTarget::Webhook(_) | AlertTarget::Ntfy(_) => target.secret(),
        AlertTarget::Mail(_) => values.mail_server.secret(),
    };
    values.alert_targets.as_slice().iter().filter_map(secret).collect()
}

fn name_of(subject: &Subject, views: &Views) -> String {
    match subject {
        Subject::Agent(name) | Subject::Schedule(name) => name.to_string(),
        Subject::Cluster(_) => views.status.cluster_name.clone(),
        Subject::Node(node) => {
            let view = views.nodes.iter().find(|view| view.id == *node);
            view.map_or_else(|| node.short(), |view| view.name.clone())
        }
    }
}

async fn send(
    notice: AlertNotice,
    message: AlertMessage,
    values: Arc<Values>,
    requests: RequestQueue,
    inputs: mpsc::Sender<Input>,
) {
    let targets = values.alert_targets.as_slice().iter();
    let deliveries =
        targets.map(|target| deliver_or_warn(&requests, target, &values.mail_server, &message));
    tokio::select! {
        _ = join_all(deliveries) => {
            // A closed queue means that the node has stopped.
            drop(inputs.send(Input::AlertNotified(notice)).await);
        }
        // The node has stopped, and the next steward sends the notification.
        () = inputs.closed() => {}
    }
}

/// Repeats the delivery until the destination confirms the notification.
async fn deliver_or_warn(
    requests: &RequestQueue,
    target: &AlertTarget,
    mail_server: &MailServer,
    message: &AlertMessage,
) {
    let mut pause = FIRST_PAUSE;
    for attempt in 1..=ATTEMPTS {
        let Err(error) = deliver(requests, target, mail_server, message).await else { return };
        if attempt == ATTEMPTS {
            let to = target.redacted();
            tracing::warn!(to, %error, text = %message.text, "notification was not delivered");
            return;
        }
        tracing::debug!(to = target.redacted(), %error, attempt, "retrying a notification");
        sleep(pause).await;
        pause *= 2;
    }
}
