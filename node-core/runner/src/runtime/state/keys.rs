//! Idempotency keys of the calls that have changed an agent's state, with their answers.
//!
//! A key is saved in the commit of its call's first change, so that state and keys go back
//! together. Its age is measured on the monotonic clock of the running instance, because the wall
//! clock of a successor could expire it early.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use bytes::Bytes;
use covey_types::DurationExt as _;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use tokio::time::Instant;

use super::document::present;
use crate::call::{LocalCall, LocalCallError};

/// Time for which a key outlasts its caller's deadline, while the table is within its soft limits.
const RETENTION: Duration = Duration::from_mins(10);
/// Number of keys beyond which a key ends at its deadline.
const SOFT_MAX_KEYS: usize = 10_000;
/// Bytes of keys and answers beyond which a key ends at its deadline.
const SOFT_MAX_LEN: usize = 64 << 20;
/// Bytes beyond which calls with new keys are refused, because no key may end before its deadline.
const MAX_LEN: usize = 256 << 20;

/// Identity of a call with an idempotency key.
#[derive(Clone, Debug)]
pub(crate) struct KeyedCall {
    pub(crate) key: Arc<str>,
    /// Tells a retry from a different call under the same key.
    digest: u64,
    deadline: Instant,
}

/// Stored form of a key. Without `result` and `error`, its call has not been answered.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct KeyRecord {
    key: String,
    digest: u64,
    /// Time until the caller's deadline, when the record was written.
    left_ms: u64,
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    result: Option<Box<RawValue>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    error: Option<StoredError>,
}

#[derive(Debug, Serialize, Deserialize)]
struct StoredError {
    code: i64,
    message: String,
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    data: Option<Box<RawValue>>,
}

/// Keys of one agent.
#[derive(Debug, Default)]
pub(super) struct KeyTable {
    entries: BTreeMap<Arc<str>, KeyEntry>,
    by_deadline: BTreeSet<(Instant, Arc<str>)>,
    /// Sum of [`KeyEntry::len`].
    len: usize,
}

#[derive(Debug)]
struct KeyEntry {
    call: KeyedCall,
    answer: Option<Result<Bytes, LocalCallError>>,
}

impl KeyedCall {
    /// Longest time until a deadline. No caller waits for that long.
    pub(crate) const MAX_LIFE: Duration = Duration::from_hours(24);

    /// Returns the identity of a call; `None` if it has no key.
    pub(crate) fn of(call: &LocalCall) -> Option<Self> {
        let key = call.key.clone()?;

        let mut hasher = blake3::Hasher::new();
        hasher.update(&[u8::from(call.expects_response)]);
        // The length marks where the method ends and the parameters begin.
        hasher.update(&(call.method.len() as u64).to_le_bytes());
        hasher.update(call.method.as_bytes()).update(&call.params);
        let mut digest = [0; 8];
        hasher.finalize_xof().fill(&mut digest);

        Some(Self { key, digest: u64::from_le_bytes(digest), deadline: call.deadline })
    }

    /// Postpones the deadline, so that the key is kept for at least this long from now.
    pub(crate) fn lasting(self, time: Duration) -> Self {
        Self { deadline: self.deadline.max(Instant::now() + time), ..self }
    }
}

impl KeyTable {
    pub(super) fn contains(&self, key: &str) -> bool {
        self.entries.contains_key(key)
    }

    /// Returns the outcome of a call that must not be executed; `None` if it is new.
    pub(super) fn recall(&mut self, call: &KeyedCall) -> Option<Result<Bytes, LocalCallError>> {
        self.expire(Instant::now());

        let Some(entry) = self.entries.get(&call.key) else {
            return (self.len > MAX_LEN).then_some(Err(LocalCallError::Busy));
        };
        if entry.call.digest != call.digest {
            return Some(Err(LocalCallError::KeyReused));
        }
        Some(entry.answer.clone().unwrap_or(Err(LocalCallError::Unfinished)))
    }

    /// Adds a key, or the answer to a known one, and returns the record for that.
    pub(super) fn insert(
        &mut self,
        call: KeyedCall,
        answer: Option<Result<Bytes, LocalCallError>>,
    ) -> KeyRecord {
        self.remove(&call.key);
        let entry = KeyEntry { call, answer };
        let record = entry.record(Instant::now());

        self.len += entry.len();
        self.by_deadline
            .insert((entry.call.deadline, Arc::clone(&entry.call.key)));
        self.entries.insert(Arc::clone(&entry.call.key), entry);
        record
    }

    pub(super) fn restore(&mut self, record: KeyRecord) {
        let KeyRecord { key, digest, left_ms, result, error } = record;
        // A stored file may come from anywhere.
        let left = Duration::from_millis(left_ms).min(KeyedCall::MAX_LIFE);
        let call = KeyedCall { key: key.into(), digest, deadline: Instant::now() + left };

        let error = error.map(|StoredError { code, message, data }| {
            Err(LocalCallError::Agent { code, message, data: data.map(bytes).unwrap_or_default() })
        });
        self.insert(call, result.map(bytes).map(Ok).or(error));
    }

    /// Returns the records of all keys that are still needed.
    pub(super) fn records(&mut self) -> impl Iterator<Item = KeyRecord> {
        let now = Instant::now();
        self.expire(now);
        self.entries.values().map(move |entry| entry.record(now))
    }

    fn expire(&mut self, now: Instant) {
        while let Some((deadline, key)) = self.by_deadline.first() {
            let is_crowded = self.entries.len() > SOFT_MAX_KEYS || self.len > SOFT_MAX_LEN;
            let end = if is_crowded { *deadline } else { *deadline + RETENTION };
            if now <= end {
                return;
            }
            self.remove(&Arc::clone(key));
        }
    }

    fn remove(&mut self, key: &str) {
        if let Some(entry) = self.entries.remove(key) {
            self.len -= entry.len();
            self.by_deadline.remove(&(entry.call.deadline, entry.call.key));
        }
    }
}

impl KeyEntry {
    /// Bytes of a record besides its key and its answer.
    const OVERHEAD: usize = 80;

    fn len(&self) -> usize {
        let answer_len = match &self.answer {
            Some(Ok(result)) => result.len(),
            Some(Err(error)) => error.size(),
            None => 0,
        };
        Self::OVERHEAD + self.call.key.len() + answer_len
    }

    /// Returns the record. Only what the agent itself has answered counts as an answer.
    fn record(&self, now: Instant) -> KeyRecord {
        let raw = |text: &Bytes| serde_json::from_slice(text).ok();
        let (result, error) = match &self.answer {
            Some(Ok(result)) => (raw(result), None),
            Some(Err(LocalCallError::Agent { code, message, data })) => {
                (None, Some(StoredError { code: *code, message: message.clone(), data: raw(data) }))
            }
            Some(Err(_)) | None => (None, None),
        };

        let KeyedCall { key, digest, deadline } = &self.call;
        let left_ms = deadline.saturating_duration_since(now).saturating_millis();
        KeyRecord { key: key.to_string(), digest: *digest, left_ms, result, error }
    }
}

fn bytes(value: Box<RawValue>) -> Bytes {
    Box::<str>::from(value).into_string().into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn key_lasts_until_its_deadline_however_many_follow() {
        let keyed = |key: String, seconds| {
            let deadline = Instant::now() + Duration::from_secs(seconds);
            let call = LocalCall::new("add", Bytes::new(), deadline);
            KeyedCall::of(&LocalCall { key: Some(key.into()), ..call }).unwrap()
        };
        let mut table = KeyTable::default();
        let (patient, hasty) = (keyed("patient".to_owned(), 600), keyed("hasty".to_owned(), 1));
        table.insert(patient.clone(), None);
        table.insert(hasty.clone(), None);

        tokio::time::advance(Duration::from_secs(500)).await;
        assert!(table.recall(&hasty).is_some());
        for number in 0..SOFT_MAX_KEYS {
            table.insert(keyed(number.to_string(), 1), None);
        }

        assert_eq!(table.recall(&patient), Some(Err(LocalCallError::Unfinished)));
        assert_eq!(table.recall(&hasty), None);
    }
}
