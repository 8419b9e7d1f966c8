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
    core::Core,
    notification::{self, News},
    preferences::{self, Subject},
    tray, window,
};

/// Maximum number of offers that notifications report until the next start. Anyone on the network can
/// make some, under any names; the panel shows all.
const MAX_OFFERS: usize = 3;

/// Parts of the topics `status` and `pairing` that matter outside the panel.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(default)]
pub(crate) struct Status {
    name: String,
    cluster_name: String,
    /// Members that are alive, this node included.
    pub(crate) nodes_alive: u32,
    /// All members.
    pub(crate) nodes_known: u32,
    problems: Vec<Problem>,
    /// Freeze of placement, if any.
    frozen: Option<Value>,
    /// Open questions that the user of this computer may answer.
    questions: Vec<Question>,
    /// Open join requests, from the topic `pairing`.
    #[serde(skip)]
    requests: Vec<Request>,
    /// First nodes that offered this one the membership, with their names, from the topic `pairing`.
    #[serde(skip)]
    offers: BTreeMap<String, String>,
    /// Time of the latest notification that was due for each problem; `None` before the first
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
    /// Time since which a notification is due.
    alerted: Option<u64>,
}

impl Problem {
    /// Returns the key of the alert, or of a problem without one.
    fn key(&self) -> String {
        format!("{} {}", self.rule, self.subject)
    }

    /// Returns the switch that covers the problem; `None` for load, which the user of a desktop
    /// causes, and which stays in the panel.
    fn switch(&self) -> Option<Subject> {
        let of_agent = self.subject.get("agent").is_some();
        Some(match self.kind.as_str() {
            "threshold" if self.rule.get("own").is_some() => Subject::Alerts,
            "threshold" if self.severity != "critical" => return None,
            "node_down" | "cut_off" | "no_quorum" => Subject::Connections,
            _ if of_agent => Subject::Agents,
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
    pub(crate) fn sentence(&self) -> String {
        let Self { name, cluster_name, nodes_alive, nodes_known, .. } = self;
        format!("Covey: {name} in {cluster_name}, {nodes_alive} of {nodes_known} computers")
    }

    /// Adds a nearby node, if it offers this one the membership.
    fn add_offer(&mut self, near: &Value) {
        let text = |field: &str| near.get(field).and_then(Value::as_str).map(str::to_owned);
        if self.offers.len() < MAX_OFFERS
            && near.get("offers").and_then(Value::as_bool) == Some(true)
            && let Some((node, name)) = text("node").zip(text("name"))
        {
            self.offers.entry(node).or_insert(name);
        }
    }

    /// Returns the news since `before`. The first status reports join requests and questions only:
    /// nodes that were down before the start are no news.
    fn news_since(&self, before: Option<&Self>) -> Vec<News> {
        let known: BTreeSet<&str> =
            before.iter().flat_map(|old| &old.requests).map(|asker| asker.node.as_str()).collect();
        let asked = self.requests.iter().filter(|asker| !known.contains(asker.node.as_str()));
        let mut news: Vec<News> = asked
            .map(|asker| {
                let text =
                    format!("Compare the code {} on both screens, then accept.", asker.digits);
                message(Subject::JoinRequests, format!("{} asks to join", asker.name), &text, "#/")
            })
            .collect();
        let is_new_offer = |(node, _): &(&String, &String)| {
            before.is_none_or(|old| !old.offers.contains_key(*node))
        };
        news.extend(self.offers.iter().filter(is_new_offer).map(|(_, name)| {
            let text = "Open Covey to join its cluster.";
            message(Subject::JoinRequests, format!("{name} invites this computer"), text, "#/")
        }));
        let is_new = |question: &&Question| {
            before.is_none_or(|old| old.questions.iter().all(|known| known.id != question.id))
        };
        news.extend(self.questions.iter().filter(is_new).map(|question| {
            let by = question.agent.as_deref().unwrap_or("A program");
            let text = format!("{by} waits for an answer. The first one counts.");
            message(Subject::Questions, question.text.clone(), &text, "#/")
        }));
        let Some(known) = before.and_then(|old| old.alerted.as_ref()) else { return news };
        let mut fresh: BTreeMap<Subject, Vec<&Problem>> = BTreeMap::new();
        for problem in &self.problems {
            if let (Some(at), Some(switch)) = (problem.alerted, problem.switch())
                && known.get(&problem.key()) != Some(&at)
            {
                fresh.entry(switch).or_default().push(problem);
            }
        }
        news.extend(fresh.into_iter().filter_map(|(switch, problems)| {
            let (first, more) = problems.split_first()?;
            let text = match more.len() {
                0 => first.detail.clone(),
                count => format!("And {count} more; the page Home lists all."),
            };
            Some(message(switch, first.text.clone(), &text, "#/"))
        }));
        news
    }

    /// Returns the status in a row of the topic `status`, with the remaining parts of `before`.
    fn read(row: &Value, before: Option<&Self>) -> Option<Self> {
        let Self { requests, offers, alerted, .. } = before.cloned().unwrap_or_default();
        let status = Self::deserialize(row).ok()?;
        let mut alerted = alerted.unwrap_or_default();
        alerted.extend(status.problems.iter().filter_map(|it| Some((it.key(), it.alerted?))));
        Some(Self { requests, offers, alerted: Some(alerted), ..status })
    }

    /// Returns a status with `problems` nodes down.
    #[cfg(test)]
    pub(crate) fn example(nodes_alive: u32, nodes_known: u32, problems: usize) -> Self {
        let problem = Problem { kind: "node_down".to_owned(), ..Problem::default() };
        Self { nodes_alive, nodes_known, problems: vec![problem; problems], ..Self::default() }
    }

    /// Returns the status with frozen placement.
    #[cfg(test)]
    pub(crate) fn freeze(self) -> Self {
        Self { frozen: Some(json!({})), ..self }
    }
}

fn message(subject: Subject, title: String, text: &str, place: &str) -> News {
    News { subject, title, text: text.to_owned(), place: place.to_owned() }
}

/// Follows the node until the returned subscriptions are dropped.
///
/// # Errors
///
/// See [`Local::subscribe`](covey_node::control::Local::subscribe).
pub(crate) fn follow(app: &AppHandle, core: &Core) -> Result<[Watching; 2], Box<ApiError>> {
    let last: Arc<Mutex<Option<Status>>> = Arc::default();
    let status = {
        let app = app.clone();
        let last = Arc::clone(&last);
        let mut view = TopicView::default();
        core.local().subscribe(0, "status", json!({}), move |frame| {
            on_frame(&app, &last, row(&mut view, frame), |before, row| Status::read(row, before));
            true
        })?
    };
    let pairing = {
        let app = app.clone();
        let last = Arc::clone(&last);
        let mut view = TopicView::default();
        core.local().subscribe(0, "pairing", json!({}), move |frame| {
            on_frame(&app, &last, row(&mut view, frame), |before, row| {
                let requests = Vec::deserialize(row.get("requests")?).ok()?;
                let mut status = before.cloned().unwrap_or_default();
                row.get("nearby")?.as_array()?.iter().for_each(|near| status.add_offer(near));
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
    last: &Mutex<Option<Status>>,
    row: Option<&Value>,
    merge: impl Fn(Option<&Status>, &Value) -> Option<Status>,
) {
    let Some(row) = row else { return };
    let (now, news) = {
        let mut last = last.lock().unwrap_or_else(PoisonError::into_inner);
        let Some(now) = merge(last.as_ref(), row) else {
            tracing::warn!("status is not understood");
            return;
        };
        let news = now.news_since(last.as_ref());
        *last = Some(now.clone());
        (now, news)
    };
    let handle = app.clone();
    let shown = app.run_on_main_thread(move || {
        tray::update(&handle, Some(&now));
        if !news.is_empty() && !window::has_attention(&handle) {
            let muted = preferences::read(&handle).muted;
            let wanted = news.into_iter().filter(|news| !muted.contains(&news.subject));
            wanted.for_each(|news| notification::send(&handle, news));
        }
    });
    if let Err(error) = shown {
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
        let before = Status { requests: vec![request("a")], ..Status::example(1, 1, 0) };
        let now = Status { requests: vec![request("a"), request("b")], ..before.clone() };

        assert_eq!(now.news_since(Some(&before)).len(), 1);
        assert_eq!(now.news_since(Some(&now)), []);
        assert_eq!(before.news_since(None).len(), 1);
    }

    #[test]
    fn join_offer_is_notified_once_and_also_at_start() {
        let mut status = Status::example(1, 1, 0);
        status.add_offer(&json!({"node": "0a", "name": "heron", "offers": true}));
        status.add_offer(&json!({"node": "0b", "name": "wren", "offers": false}));

        let news = status.news_since(None);

        assert_eq!(
            news.iter().map(|news| &*news.title).collect::<Vec<_>>(),
            ["heron invites this computer"]
        );
        let before = status.clone();
        status.add_offer(&json!({"node": "0a", "name": "another name", "offers": true}));
        assert_eq!(status.news_since(Some(&before)), []);
        for node in 0..9 {
            status
                .add_offer(&json!({"node": node.to_string(), "name": "stranger", "offers": true}));
        }
        assert_eq!(status.news_since(Some(&before)).len(), MAX_OFFERS - 1);
    }

    #[test]
    fn question_is_notified_once_and_also_at_start() {
        let question = |id| Question { id, text: "Deploy?".to_owned(), agent: None };
        let before = Status { questions: vec![question(1)], ..Status::example(1, 1, 0) };
        let now = Status { questions: vec![question(1), question(2)], ..before.clone() };

        assert_eq!([now.news_since(Some(&before)).len(), now.news_since(Some(&now)).len()], [1, 0]);
        assert_eq!((before.news_since(None).len(), before.open_issues()), (1, 1));
    }

    #[test]
    fn problem_is_notified_once_when_raised_and_not_at_start() {
        let open = crashing("photos", None);
        let alerted = crashing("photos", Some(7));
        let again = crashing("photos", Some(9));
        let second = crashing("mail", Some(9));

        let is_signalled =
            notified(&[&[], &[&open], &[&alerted], &[], &[&alerted], &[&again, &second]]);

        assert_eq!(
            is_signalled,
            ["2 photos keeps crashing: cause", "5 photos keeps crashing: And 1 more"]
        );
        assert_eq!(notified(&[&[&alerted], &[&alerted]]), [""; 0]);
    }

    #[test]
    fn load_alerts_stay_in_the_panel_and_user_rules_notify() {
        let threshold = |rule: Value| json!({"kind": "threshold", "severity": "warning", "rule": rule, "text": "x", "alerted": 1});

        assert_eq!(notified(&[&[], &[&threshold(json!("cpu"))]]), [""; 0]);
        assert_eq!(notified(&[&[], &[&threshold(json!({"own": "late"}))]]).len(), 1);
    }

    fn crashing(agent: &str, alerted: Option<u64>) -> Value {
        json!({
            "kind": "agent_restarting", "subject": {"agent": agent}, "severity": "critical",
            "text": format!("{agent} keeps crashing"), "detail": "cause", "rule": "restarts",
            "alerted": alerted,
        })
    }

    /// Returns the notifications for a series of lists, each with the index of its list.
    fn notified(lists: &[&[&Value]]) -> Vec<String> {
        let mut last = None;
        let mut is_signalled = Vec::new();
        for (index, problems) in lists.iter().enumerate() {
            let now = Status::read(&json!({ "problems": problems }), last.as_ref()).unwrap();
            for News { title, text, .. } in now.news_since(last.as_ref()) {
                is_signalled.push(format!("{index} {title}: {}", text.split(';').next().unwrap()));
            }
            last = Some(now);
        }
        is_signalled
    }

    #[test]
    fn row_of_the_topic_is_understood() {
        let row = json!({
            "name": "wren", "cluster_name": "home", "nodes_alive": 1, "nodes_known": 2,
            "problems": [
                {"kind": "one_admin", "severity": "notice"},
                {"kind": "node_down", "severity": "critical", "since": 1},
            ],
        });

        let status: Status = serde_json::from_value(row).unwrap();

        assert_eq!(status.open_issues(), 1);
        assert_eq!(status.sentence(), "Covey: wren in home, 1 of 2 computers");
    }
}
