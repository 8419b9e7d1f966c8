//! Sentences that describe events to people.
//!
//! The command line, the panel, webhooks and mail all show these sentences. A client only renders
//! the parts: it looks up the names of nodes, adds links, and formats times in its time zone.

/// Concatenates text, nodes, agents, times and other sentences.
macro_rules! sentence {
    ($($part:expr),+ $(,)?) => {
        $crate::observe::event_text::Sentence::default()$(.then($part))+
    };
}

mod event;
#[cfg(test)]
mod tests;

use chrono::{DateTime, Utc};
use covey_node_logic::node::People;
use covey_types::{Name, NodeId, Wall};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

pub(crate) use self::event::{describe_event, describe_repeats};

/// Sentence for people, without a full stop.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct Sentence(Vec<SentencePart>);

/// Text, or a reference that a client renders.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum SentencePart {
    /// Node, shown by its current name.
    Node(NodeId),
    /// Person at a node or on one of its paired devices, shown by name or as "you". The words
    /// around it fit both.
    Person { node: NodeId, device: Option<Name> },
    /// Agent.
    Agent(Name),
    /// Schedule.
    Schedule(Name),
    /// Number of a session.
    Session(u64),
    /// Number of an auction.
    Auction(u64),
    /// Point in time, in milliseconds since the Unix epoch.
    Time(Wall),
    /// Literal text.
    #[serde(untagged)]
    Text(String),
}

impl Sentence {
    /// Renders the sentence as plain text, with times in UTC.
    #[must_use]
    pub fn to_text(&self, people: People<'_>, node_name: impl Fn(NodeId) -> String) -> String {
        self.0
            .iter()
            .enumerate()
            .map(|(index, part)| match part {
                SentencePart::Node(node) => node_name(*node),
                SentencePart::Person { node, device } => {
                    let name = people.name_or_you(*node, device.as_ref());
                    if index == 0 { capitalized(&name) } else { name }
                }
                SentencePart::Agent(name) | SentencePart::Schedule(name) => name.to_string(),
                SentencePart::Session(number) | SentencePart::Auction(number) => number.to_string(),
                SentencePart::Time(wall) => format_time(*wall),
                SentencePart::Text(text) => text.clone(),
            })
            .collect()
    }

    /// Appends `rest`, and merges adjacent text into one part.
    fn then(mut self, rest: impl Into<Self>) -> Self {
        let Self(parts) = rest.into();
        for part in parts {
            match (self.0.last_mut(), part) {
                (Some(SentencePart::Text(last)), SentencePart::Text(text)) => last.push_str(&text),
                (_, part) => self.0.push(part),
            }
        }
        self
    }
}

impl From<SentencePart> for Sentence {
    fn from(part: SentencePart) -> Self {
        Self(vec![part])
    }
}

impl From<String> for Sentence {
    fn from(text: String) -> Self {
        if text.is_empty() {
            Self::default()
        } else {
            SentencePart::Text(text).into()
        }
    }
}

impl From<&str> for Sentence {
    fn from(text: &str) -> Self {
        text.to_owned().into()
    }
}

impl From<&NodeId> for Sentence {
    fn from(node: &NodeId) -> Self {
        SentencePart::Node(*node).into()
    }
}

impl From<&Wall> for Sentence {
    fn from(wall: &Wall) -> Self {
        SentencePart::Time(*wall).into()
    }
}

/// Formats a time in UTC with seconds (RFC 3339).
#[must_use]
pub fn format_time(wall: Wall) -> String {
    let seconds = i64::try_from(wall.0 / 1_000).unwrap_or(i64::MAX);
    let time = DateTime::from_timestamp(seconds, 0).unwrap_or(DateTime::<Utc>::MAX_UTC);

    // Unlike `Display`, the `Debug` form of a time follows RFC 3339.
    format!("{time:?}")
}

/// Returns `words` as the beginning of a sentence.
#[must_use]
pub fn capitalized(words: &str) -> String {
    let mut letters = words.chars();
    match letters.next() {
        Some(first) => first.to_uppercase().chain(letters).collect(),
        None => String::new(),
    }
}

fn agent(name: &Name) -> SentencePart {
    SentencePart::Agent(name.clone())
}

/// Formats a duration in its largest unit, with seconds below ten minutes: `3 min 20 s`, `5 h`.
fn duration(ms: u64) -> String {
    match ms / 1_000 {
        seconds @ 0..60 => format!("{seconds} s"),
        seconds @ 60..600 if !seconds.is_multiple_of(60) => {
            format!("{} min {} s", seconds / 60, seconds % 60)
        }
        seconds @ 60..3_600 => format!("{} min", seconds / 60),
        seconds @ 3_600..86_400 => format!("{} h", seconds / 3_600),
        seconds => format!("{} d", seconds / 86_400),
    }
}

/// Formats a number with a regular noun: `1 agent`, `2 agents`.
fn count_noun(count: impl Into<u64>, noun: &str) -> String {
    match count.into() {
        1 => format!("1 {noun}"),
        count => format!("{count} {noun}s"),
    }
}
