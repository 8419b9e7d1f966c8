//! Queues: tasks that the same agents or nodes can do wait together.
//!
//! A [`Queue`] is only the key under which such tasks are grouped; it contains no tasks itself. Its
//! text form is a set of *words*, such as `gpu+render`. The words are sorted, so that the same
//! requirements in any order name the same queue.

use std::{collections::BTreeSet, fmt, str::FromStr};

use serde::{Deserialize, Deserializer, Serialize, Serializer, de::Error as _};

use super::JobQueue;

/// Queue of tasks. People read and type it as words, sorted and joined by `+`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Queue {
    /// Tasks for the agents that have these capabilities.
    Agents(Capabilities),
    /// Jobs for the nodes that meet these constraints.
    Jobs(JobQueue),
}

/// Capabilities that an agent needs for a task, sorted and joined by `+`.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Capabilities(String);

/// Error: the capabilities are invalid.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "a task takes 1 to {} capabilities of 1 to {} bytes, without '+'",
    Queue::MAX_WORDS,
    Queue::MAX_WORD_LEN
)]
pub struct QueueError;

impl Queue {
    /// Maximum number of words of a queue.
    pub const MAX_WORDS: usize = 8;
    /// Maximum length of a word, in bytes.
    pub const MAX_WORD_LEN: usize = 64;

    /// Returns the queue of exactly these words, in any order: capabilities, or the words of a
    /// [`JobQueue`].
    ///
    /// # Errors
    ///
    /// See [`QueueError`].
    pub fn from_words<T: AsRef<str>>(words: &[T]) -> Result<Self, QueueError> {
        let words = checked_words(words)?;
        if words.contains(JobQueue::WORD) {
            return JobQueue::from_words(&words).map(Self::Jobs).ok_or(QueueError);
        }

        let sorted_words: Vec<&str> = words.into_iter().collect();
        Ok(Self::Agents(Capabilities(sorted_words.join("+"))))
    }

    /// Returns the constraints of a queue of jobs; `None` for tasks of agents.
    #[must_use]
    pub fn job(&self) -> Option<&JobQueue> {
        match self {
            Self::Agents(_) => None,
            Self::Jobs(jobs) => Some(jobs),
        }
    }

    /// Returns `true` for a queue of jobs, which are run by nodes rather than by agents.
    #[must_use]
    pub fn is_job(&self) -> bool {
        self.job().is_some()
    }

    /// Returns the approximate size in bytes.
    pub(super) fn size(&self) -> usize {
        match self {
            Self::Agents(capabilities) => capabilities.0.len(),
            Self::Jobs(jobs) => jobs.size(),
        }
    }
}

impl Capabilities {
    /// Iterates over the capabilities in order.
    pub fn names(&self) -> impl Iterator<Item = &str> {
        self.0.split('+')
    }
}

/// Sorts and deduplicates a queue's words, and checks their number, length and characters.
pub(super) fn checked_words<T: AsRef<str>>(words: &[T]) -> Result<BTreeSet<&str>, QueueError> {
    let words: BTreeSet<&str> = words.iter().map(AsRef::as_ref).collect();
    let is_job = words.contains(JobQueue::WORD);

    let mut count = 0;
    for word in &words {
        // Words that name a job's secrets don't count towards these limits. They are already
        // bounded by the maximum size of a job.
        if is_job && JobQueue::secret_of(word).is_some() {
            continue;
        }
        if !is_valid_word(word) {
            return Err(QueueError);
        }
        count += 1;
    }

    if !(1..=Queue::MAX_WORDS).contains(&count) {
        return Err(QueueError);
    }

    Ok(words)
}

fn is_valid_word(word: &str) -> bool {
    let has_reserved_char =
        word.contains(|c: char| c == '+' || c.is_control() || c.is_whitespace());
    (1..=Queue::MAX_WORD_LEN).contains(&word.len()) && !has_reserved_char
}

impl fmt::Display for Queue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Agents(capabilities) => capabilities.fmt(f),
            Self::Jobs(jobs) => f.write_str(&jobs.words().join("+")),
        }
    }
}

impl FromStr for Queue {
    type Err = QueueError;

    fn from_str(text: &str) -> Result<Self, QueueError> {
        Self::from_words(&text.split('+').collect::<Vec<_>>())
    }
}

impl fmt::Display for Capabilities {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl FromStr for Capabilities {
    type Err = QueueError;

    fn from_str(text: &str) -> Result<Self, QueueError> {
        match text.parse()? {
            Queue::Agents(capabilities) => Ok(capabilities),
            Queue::Jobs(_) => Err(QueueError),
        }
    }
}

covey_types::serde_text!(Capabilities);

/// Binary encoding of a queue. JSON uses the text form instead.
#[derive(Serialize, Deserialize)]
#[serde(remote = "Queue")]
enum BinaryQueue {
    Agents(Capabilities),
    Jobs(JobQueue),
}

impl Serialize for Queue {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if serializer.is_human_readable() {
            return serializer.collect_str(self);
        }

        BinaryQueue::serialize(self, serializer)
    }
}

impl<'de> Deserialize<'de> for Queue {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        if deserializer.is_human_readable() {
            return String::deserialize(deserializer)?.parse().map_err(D::Error::custom);
        }

        BinaryQueue::deserialize(deserializer)
    }
}
