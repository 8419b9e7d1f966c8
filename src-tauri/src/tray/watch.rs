//! Follows the status of the node: updates the tray, and sends desktop notifications while the
//! panel has no focus.
//!
//! The app subscribes to two topics of the control interface, `status` and `pairing`, and merges
//! them into one `Status`. Comparing each status with the previous one yields the notifications.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex, PoisonError},
};

use covey_api::{Frame, TopicView};
use serde::Deserialize;
use serde_json::{Value, json};
use tauri::AppHandle;

use crate::{
    client::Watching,
    node_process::Core,
    notification::{self, DesktopNotification},
    preferences::{self, Subject},
    tray, window,
};

/// Maximum number of membership offers that trigger a notification during one run of the app. The
/// limit exists because any node on the network can send offers; the panel shows all.
const MAX_OFFERS: usize = 3;

/// Parts of the topics `status` and `pairing` that matter outside the panel.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default)]
pub(crate) struct Status {
    /// State of the cluster in one line, as on the page Home.
    pub(crate) headline: String,
    problems: Vec<Problem>,
    /// Freeze of placement, if any.
    frozen: Option<Value>,
    /// Open questions that the user of this computer may answer.
    questions: Vec<Question>,
    /// Open join requests, from the topic `pairing`.
    #[serde(skip)]
    requests: Vec<Request>,
    /// Names of the first nodes that offered this node the membership, by node id; from the topic
    /// `pairing`.
    #[serde(skip)]
    offers: BTreeMap<String, String>,
    /// Latest `Problem::alerted` time that was seen for each problem key; `None` before the first
    /// status.
    #[serde(skip)]
    alerted: Option<BTreeMap<String, u64>>,
}

/// Entry of the node's list of problems.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default)]
struct Problem {
    kind: String,
    subject: Value,
    severity: String,
    text: String,
    detail: String,
    rule: Value,
    /// Time at which the problem became due for a notification; `None` if it is not due.
    alerted: Option<u64>,
}

impl Problem {
    /// Returns a key that identifies the problem: its alert rule, if any, and its subject.
    fn key(&self) -> String {
        format!("{} {}", self.rule, self.subject)
    }

    /// Returns the notification subject of the problem. Returns `None` for non-critical load
    /// alerts, which only the panel shows, because on a desktop the user usually causes the load.
    fn notification_subject(&self) -> Option<Subject> {
        let is_about_agent = self.subject.get("agent").is_some();
        Some(match self.kind.as_str() {
            "threshold" if self.rule.get("own").is_some() => Subject::Alerts,
            "threshold" if self.severity != "critical" => return None,
            "node_down" | "cut_off" | "no_quorum" => Subject::Connections,
            _ if is_about_agent => Subject::Agents,
            _ => Subject::Problems,
        })
    }
}

/// A question of an agent or a program.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
struct Question {
    id: u64,
    text: String,
    agent: Option<String>,
}

/// A join request.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
struct Request {
    node: String,
    name: String,
    /// Code that the user compares on both screens.
    digits: String,
}

impl Status {
    /// Returns `true` if a problem, a join request or a question is open.
    pub(crate) fn needs_attention(&self) -> bool {
        self.open_issues() > 0
    }

    /// Returns `true` if running agents stay on their computers.
    pub(crate) fn is_frozen(&self) -> bool {
        self.frozen.is_some()
    }

    /// Number of open join requests, questions and problems.
    pub(crate) fn open_issues(&self) -> usize {
        let problems = self
            .problems
            .iter()
            .filter(|problem| problem.severity != "notice")
            .count();
        problems + self.requests.len() + self.questions.len()
    }

    /// Tooltip of the icon.
    pub(crate) fn tooltip(&self) -> String {
        format!("Covey: {}", self.headline)
    }

    /// Adds a nearby node, if it offers this one the membership.
    fn add_offer(&mut self, nearby_node: &Value) {
        let makes_offer = nearby_node.get("offers").and_then(Value::as_bool) == Some(true);
        if !makes_offer || self.offers.len() >= MAX_OFFERS {
            return;
        }

        let Some(node) = nearby_node.get("node").and_then(Value::as_str) else {
            return;
        };
        let Some(name) = nearby_node.get("name").and_then(Value::as_str) else {
            return;
        };
        self.offers.entry(node.to_owned()).or_insert_with(|| name.to_owned());
    }

    /// Returns the notifications for what is new since `before`. The first status yields none for
    /// problems, so that problems from before the start of the app are not announced.
    fn notifications_since(&self, before: Option<&Self>) -> Vec<DesktopNotification> {
        let empty = Self::default();
        let before = before.unwrap_or(&empty);

        let mut notifications = self.pairing_notifications(before);
        notifications.extend(self.question_notifications(before));
        notifications.extend(self.problem_notifications(before));
        notifications
    }

    /// Returns a notification for each new join request and each new offer of membership.
    fn pairing_notifications(&self, before: &Self) -> Vec<DesktopNotification> {
        let mut notifications = Vec::new();

        let known_requesters: BTreeSet<&str> =
            before.requests.iter().map(|request| request.node.as_str()).collect();
        for Request { node, name, digits } in &self.requests {
            if !known_requesters.contains(node.as_str()) {
                let title = format!("{name} asks to join");
                let text = format!("Compare the code {digits} on both screens, then accept.");
                notifications.push(new_notification(Subject::JoinRequests, title, text));
            }
        }

        for (node, name) in &self.offers {
            if !before.offers.contains_key(node) {
                let title = format!("{name} invites this computer");
                let text = "Open Covey to join its cluster.".to_owned();
                notifications.push(new_notification(Subject::JoinRequests, title, text));
            }
        }

        notifications
    }

    /// Returns a notification for each new question.
    fn question_notifications(&self, before: &Self) -> Vec<DesktopNotification> {
        let mut notifications = Vec::new();
        for question in &self.questions {
            if before.questions.iter().any(|known| known.id == question.id) {
                continue;
            }

            let text = match &question.agent {
                Some(agent) => format!("{agent} waits for an answer. The first one counts."),
                None => "Open Covey to answer.".to_owned(),
            };
            notifications.push(new_notification(Subject::Questions, question.text.clone(), text));
        }

        notifications
    }

    /// Returns one notification for each subject that has new problems.
    fn problem_notifications(&self, before: &Self) -> Vec<DesktopNotification> {
        let Some(alert_times) = &before.alerted else {
            return Vec::new();
        };

        let mut new_problems: BTreeMap<Subject, Vec<&Problem>> = BTreeMap::new();
        for problem in &self.problems {
            let Some(alerted_at) = problem.alerted else { continue };
            let Some(subject) = problem.notification_subject() else {
                continue;
            };

            let is_announced = alert_times.get(&problem.key()) == Some(&alerted_at);
            if !is_announced {
                new_problems.entry(subject).or_default().push(problem);
            }
        }

        let mut notifications = Vec::new();
        for (subject, problems) in new_problems {
            let Some((first, others)) = problems.split_first() else {
                continue;
            };
            let text = match others.len() {
                0 => first.detail.clone(),
                count => format!("And {count} more; see them all on Home."),
            };
            notifications.push(new_notification(subject, first.text.clone(), text));
        }

        notifications
    }

    /// Parses a row of the topic `status`. The fields that this row does not contain are taken from
    /// `before`.
    fn read(row: &Value, before: Option<&Self>) -> Option<Self> {
        let Self { requests, offers, alerted, .. } = before.cloned().unwrap_or_default();
        let status = Self::deserialize(row).ok()?;

        let mut alerted = alerted.unwrap_or_default();
        for problem in &status.problems {
            if let Some(at) = problem.alerted {
                alerted.insert(problem.key(), at);
            }
        }

        Some(Self { requests, offers, alerted: Some(alerted), ..status })
    }

    /// Parses a row of the topic `pairing`, and takes all other fields from `before`.
    fn read_pairing(row: &Value, before: Option<&Self>) -> Option<Self> {
        let requests = Vec::deserialize(row.get("requests")?).ok()?;

        let mut status = before.cloned().unwrap_or_default();
        for nearby_node in row.get("nearby")?.as_array()? {
            status.add_offer(nearby_node);
        }

        Some(Self { requests, ..status })
    }

    /// Returns a status with `problems` nodes down.
    #[cfg(test)]
    pub(crate) fn example(problems: usize) -> Self {
        let problem = Problem { kind: "node_down".to_owned(), ..Problem::default() };
        Self { problems: vec![problem; problems], ..Self::default() }
    }

    /// Returns the status with frozen placement.
    #[cfg(test)]
    pub(crate) fn freeze(self) -> Self {
        Self { frozen: Some(json!({})), ..self }
    }
}

/// Merges a row of a topic into the previous status; returns `None` if the row cannot be parsed.
type MergeRow = fn(&Value, Option<&Status>) -> Option<Status>;

/// Returns a notification that opens the first page of the panel.
fn new_notification(subject: Subject, title: String, text: String) -> DesktopNotification {
    DesktopNotification { subject, title, text, location: "#/".to_owned() }
}

/// Follows the node until the returned subscriptions are dropped.
pub(crate) fn follow(app: &AppHandle, core: &Core) -> [Watching; 2] {
    let last_status: Arc<Mutex<Option<Status>>> = Arc::default();
    let status = follow_topic(app, core, "status", Arc::clone(&last_status), Status::read);
    let pairing = follow_topic(app, core, "pairing", last_status, Status::read_pairing);
    [status, pairing]
}

/// Subscribes to `topic`, and merges each of its updates into `last_status`.
fn follow_topic(
    app: &AppHandle,
    core: &Core,
    topic: &str,
    last_status: Arc<Mutex<Option<Status>>>,
    merge: MergeRow,
) -> Watching {
    let app = app.clone();
    let mut view = TopicView::default();

    core.client().subscribe(topic, json!({}), move |text| {
        if let Ok(frame) = serde_json::from_str(text.get())
            && let Some(row) = row(&mut view, frame)
        {
            on_row(&app, &last_status, row, merge);
        }
    })
}

/// Applies `frame` and returns the only row of the topic.
fn row(view: &mut TopicView, frame: Frame) -> Option<&Value> {
    view.apply(frame).ok()?;
    view.0.values().next()
}

/// Merges `row` into the last status, updates the tray and sends notifications.
fn on_row(app: &AppHandle, last_status: &Mutex<Option<Status>>, row: &Value, merge: MergeRow) {
    let (status, notifications) = {
        let mut last_status = last_status.lock().unwrap_or_else(PoisonError::into_inner);
        let Some(status) = merge(row, last_status.as_ref()) else {
            tracing::warn!("cannot parse the status");
            return;
        };

        let notifications = status.notifications_since(last_status.as_ref());
        *last_status = Some(status.clone());
        (status, notifications)
    };

    let handle = app.clone();
    let result = app.run_on_main_thread(move || {
        tray::update(&handle, Some(&status));

        // A user who is looking at the panel sees the news there.
        if notifications.is_empty() || window::has_focus(&handle) {
            return;
        }

        let muted = preferences::read(&handle).muted;
        for content in notifications {
            if !muted.contains(&content.subject) {
                notification::send(&handle, content);
            }
        }
    });

    if let Err(error) = result {
        tracing::debug!(%error, "app is ending");
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn request(node: &str) -> Request {
        Request { node: node.to_owned(), name: "heron".to_owned(), digits: "123456".to_owned() }
    }

    #[test]
    fn join_request_is_notified_once() {
        let before = Status { requests: vec![request("a")], ..Status::example(0) };
        let after = Status { requests: vec![request("a"), request("b")], ..before.clone() };

        assert_eq!(after.notifications_since(Some(&before)).len(), 1);
        assert_eq!(after.notifications_since(Some(&after)), []);
        assert_eq!(before.notifications_since(None).len(), 1);
    }

    #[test]
    fn join_offer_is_notified_once_and_also_at_start() {
        let mut status = Status::example(0);
        status.add_offer(&json!({"node": "0a", "name": "heron", "offers": true}));
        status.add_offer(&json!({"node": "0b", "name": "wren", "offers": false}));

        let notifications = status.notifications_since(None);

        assert_eq!(
            notifications.iter().map(|item| &*item.title).collect::<Vec<_>>(),
            ["heron invites this computer"]
        );
        let before = status.clone();
        status.add_offer(&json!({"node": "0a", "name": "another name", "offers": true}));
        assert_eq!(status.notifications_since(Some(&before)), []);
        for node in 0..9 {
            status
                .add_offer(&json!({"node": node.to_string(), "name": "stranger", "offers": true}));
        }
        assert_eq!(status.notifications_since(Some(&before)).len(), MAX_OFFERS - 1);
    }

    #[test]
    fn question_is_notified_once_and_also_at_start() {
        let question = |id| Question { id, text: "Deploy?".to_owned(), agent: None };
        let before = Status { questions: vec![question(1)], ..Status::example(0) };
        let after = Status { questions: vec![question(1), question(2)], ..before.clone() };

        assert_eq!(
            [
                after.notifications_since(Some(&before)).len(),
                after.notifications_since(Some(&after)).len()
            ],
            [1, 0]
        );
        assert_eq!((before.notifications_since(None).len(), before.open_issues()), (1, 1));
    }

    #[test]
    fn problem_is_notified_once_when_raised_and_not_at_start() {
        let not_due = crashing("photos", None);
        let alerted = crashing("photos", Some(7));
        let alerted_again = crashing("photos", Some(9));
        let second = crashing("mail", Some(9));

        let notifications = notifications_for(&[
            &[],
            &[&not_due],
            &[&alerted],
            &[],
            &[&alerted],
            &[&alerted_again, &second],
        ]);

        assert_eq!(
            notifications,
            ["2 photos keeps crashing: cause", "5 photos keeps crashing: And 1 more"]
        );
        assert_eq!(notifications_for(&[&[&alerted], &[&alerted]]), [""; 0]);
    }

    #[test]
    fn load_alerts_stay_in_the_panel_and_user_rules_notify() {
        let threshold = |rule: Value| json!({"kind": "threshold", "severity": "warning", "rule": rule, "text": "x", "alerted": 1});

        assert_eq!(notifications_for(&[&[], &[&threshold(json!("cpu"))]]), [""; 0]);
        assert_eq!(notifications_for(&[&[], &[&threshold(json!({"own": "late"}))]]).len(), 1);
    }

    fn crashing(agent: &str, alerted: Option<u64>) -> Value {
        json!({
            "kind": "agent_unhealthy", "subject": {"agent": agent}, "severity": "critical",
            "text": format!("{agent} keeps crashing"), "detail": "cause", "rule": "restarts",
            "alerted": alerted,
        })
    }

    /// Feeds a series of problem lists to `Status`, and returns the notifications, each prefixed
    /// with the index of its list.
    fn notifications_for(lists: &[&[&Value]]) -> Vec<String> {
        let mut last_status = None;
        let mut notifications = Vec::new();
        for (index, problems) in lists.iter().enumerate() {
            let status =
                Status::read(&json!({ "problems": problems }), last_status.as_ref()).unwrap();
            for DesktopNotification { title, text, .. } in
                status.notifications_since(last_status.as_ref())
            {
                notifications.push(format!("{index} {title}: {}", text.split(';').next().unwrap()));
            }
            last_status = Some(status);
        }
        notifications
    }

    #[test]
    fn status_is_parsed_from_a_topic_row() {
        let row = json!({
            "name": "wren", "headline": "1 problem is open",
            "problems": [
                {"kind": "no_failover", "severity": "notice"},
                {"kind": "node_down", "severity": "critical", "since": 1},
            ],
        });

        let status: Status = serde_json::from_value(row).unwrap();

        assert_eq!(status.open_issues(), 1);
        assert_eq!(status.tooltip(), "Covey: 1 problem is open");
    }
}
