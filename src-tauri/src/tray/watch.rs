//! Follows the status of the node: updates the tray, and sends desktop notifications while the
//! panel has no focus.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex, PoisonError},
};

use covey_node::control::{ApiError, Frame, TopicView, Watching};
use serde::Deserialize;
use serde_json::{Value, json};
use tauri::AppHandle;

use crate::{
    embedded_node::Core,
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
        let problems = self.problems.iter().filter(|problem| problem.severity != "notice").count();
        problems + self.requests.len() + self.questions.len()
    }

    /// Tooltip of the icon.
    pub(crate) fn tooltip(&self) -> String {
        format!("Covey: {}", self.headline)
    }

    /// Adds a nearby node, if it offers this one the membership.
    fn add_offer(&mut self, nearby_node: &Value) {
        let text = |field: &str| nearby_node.get(field).and_then(Value::as_str).map(str::to_owned);
        if self.offers.len() < MAX_OFFERS
            && nearby_node.get("offers").and_then(Value::as_bool) == Some(true)
            && let Some((node, name)) = text("node").zip(text("name"))
        {
            self.offers.entry(node).or_insert(name);
        }
    }

    /// Returns the notifications for what is new since `before`. The first status yields none for
    /// problems, so that problems from before the start of the app are not announced.
    fn notifications_since(&self, before: Option<&Self>) -> Vec<DesktopNotification> {
        let known_requesters: BTreeSet<&str> = before
            .iter()
            .flat_map(|old| &old.requests)
            .map(|request| request.node.as_str())
            .collect();
        let new_requests = self
            .requests
            .iter()
            .filter(|request| !known_requesters.contains(request.node.as_str()));
        let mut notifications: Vec<DesktopNotification> = new_requests
            .map(|request| {
                let text =
                    format!("Compare the code {} on both screens, then accept.", request.digits);
                new_notification(
                    Subject::JoinRequests,
                    format!("{} asks to join", request.name),
                    &text,
                    "#/",
                )
            })
            .collect();
        let is_new_offer = |(node, _): &(&String, &String)| {
            before.is_none_or(|old| !old.offers.contains_key(*node))
        };
        notifications.extend(self.offers.iter().filter(is_new_offer).map(|(_, name)| {
            let text = "Open Covey to join its cluster.";
            new_notification(
                Subject::JoinRequests,
                format!("{name} invites this computer"),
                text,
                "#/",
            )
        }));
        let is_new = |question: &&Question| {
            before.is_none_or(|old| {
                old.questions.iter().all(|old_question| old_question.id != question.id)
            })
        };
        notifications.extend(self.questions.iter().filter(is_new).map(|question| {
            let text = match &question.agent {
                Some(agent) => format!("{agent} waits for an answer. The first one counts."),
                None => "Open Covey to answer.".to_owned(),
            };
            new_notification(Subject::Questions, question.text.clone(), &text, "#/")
        }));
        let Some(alert_times) = before.and_then(|old| old.alerted.as_ref()) else {
            return notifications;
        };
        let mut new_problems: BTreeMap<Subject, Vec<&Problem>> = BTreeMap::new();
        for problem in &self.problems {
            if let (Some(at), Some(subject)) = (problem.alerted, problem.notification_subject())
                && alert_times.get(&problem.key()) != Some(&at)
            {
                new_problems.entry(subject).or_default().push(problem);
            }
        }
        notifications.extend(new_problems.into_iter().filter_map(|(subject, problems)| {
            let (first, other_problems) = problems.split_first()?;
            let text = match other_problems.len() {
                0 => first.detail.clone(),
                count => format!("And {count} more; the page Home lists all."),
            };
            Some(new_notification(subject, first.text.clone(), &text, "#/"))
        }));
        notifications
    }

    /// Parses a row of the topic `status`. The fields that this row does not contain are taken from
    /// `before`.
    fn read(row: &Value, before: Option<&Self>) -> Option<Self> {
        let Self { requests, offers, alerted, .. } = before.cloned().unwrap_or_default();
        let status = Self::deserialize(row).ok()?;
        let mut alerted = alerted.unwrap_or_default();
        alerted.extend(
            status.problems.iter().filter_map(|problem| Some((problem.key(), problem.alerted?))),
        );
        Some(Self { requests, offers, alerted: Some(alerted), ..status })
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

fn new_notification(
    subject: Subject,
    title: String,
    text: &str,
    location: &str,
) -> DesktopNotification {
    DesktopNotification { subject, title, text: text.to_owned(), location: location.to_owned() }
}

/// Follows the node until the returned subscriptions are dropped.
///
/// # Errors
///
/// See [`Local::subscribe`](covey_node::control::Local::subscribe).
pub(crate) fn follow(app: &AppHandle, core: &Core) -> Result<[Watching; 2], Box<ApiError>> {
    let last_status: Arc<Mutex<Option<Status>>> = Arc::default();
    let status = {
        let app = app.clone();
        let last_status = Arc::clone(&last_status);
        let mut view = TopicView::default();
        core.local().subscribe(0, "status", json!({}), move |frame| {
            on_frame(&app, &last_status, row(&mut view, frame), |before, row| {
                Status::read(row, before)
            });
            true
        })?
    };
    let pairing = {
        let app = app.clone();
        let last_status = Arc::clone(&last_status);
        let mut view = TopicView::default();
        core.local().subscribe(0, "pairing", json!({}), move |frame| {
            on_frame(&app, &last_status, row(&mut view, frame), |before, row| {
                let requests = Vec::deserialize(row.get("requests")?).ok()?;
                let mut status = before.cloned().unwrap_or_default();
                row.get("nearby")?
                    .as_array()?
                    .iter()
                    .for_each(|nearby_node| status.add_offer(nearby_node));
                Some(Status { requests, ..status })
            });
            true
        })?
    };
    Ok([status, pairing])
}

/// Applies `frame` and returns the only row of the topic.
fn row(view: &mut TopicView, frame: Frame) -> Option<&Value> {
    view.apply(frame).ok()?;
    view.0.values().next()
}

/// Merges `row` into the last status, updates the tray and sends notifications.
fn on_frame(
    app: &AppHandle,
    last_status: &Mutex<Option<Status>>,
    row: Option<&Value>,
    merge: impl Fn(Option<&Status>, &Value) -> Option<Status>,
) {
    let Some(row) = row else { return };
    let (status, notifications) = {
        let mut last_status = last_status.lock().unwrap_or_else(PoisonError::into_inner);
        let Some(status) = merge(last_status.as_ref(), row) else {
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
        if !notifications.is_empty() && !window::has_focus(&handle) {
            let muted = preferences::read(&handle).muted;
            let unmuted = notifications.into_iter().filter(|item| !muted.contains(&item.subject));
            unmuted.for_each(|item| notification::send(&handle, item));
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
            "kind": "agent_restarting", "subject": {"agent": agent}, "severity": "critical",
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
                {"kind": "one_admin", "severity": "notice"},
                {"kind": "node_down", "severity": "critical", "since": 1},
            ],
        });

        let status: Status = serde_json::from_value(row).unwrap();

        assert_eq!(status.open_issues(), 1);
        assert_eq!(status.tooltip(), "Covey: 1 problem is open");
    }
}
