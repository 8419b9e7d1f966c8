//! All that is saved for an agent with a state, and the records that describe its changes.
//!
//! Besides the state, that is the idempotency keys, and the *mail*: notices that the next instance
//! still has to handle, and those that it still has to send. Each change of the ledger adds one
//! line of JSON, a *record*, to the next commit.

use std::{collections::BTreeMap, io};

use bytes::Bytes;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

use super::{
    document::{Document, PatchError, present},
    keys::{KeyRecord, KeyTable, KeyedCall},
};
use crate::call::LocalCallError;

/// Contents of an agent's data set, in memory.
#[derive(Debug, Default)]
pub(super) struct Ledger {
    document: Document,
    pub(super) keys: KeyTable,
    /// Mail by its number, and thus in its order.
    mail: BTreeMap<u64, Mail>,
    last_mail: u64,
    /// Records that are in no commit yet.
    pub(super) pending: Vec<u8>,
    /// `true` if the document has a part of a refused patch, so that only the records are right.
    is_torn: bool,
}

/// Message that outlasts an instance.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Mail {
    pub(crate) direction: Direction,
    pub(crate) method: String,
    #[serde(default, deserialize_with = "present", skip_serializing_if = "Option::is_none")]
    pub(crate) params: Option<Box<RawValue>>,
    /// Idempotency key of an incoming notice.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) key: Option<String>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Direction {
    /// Notice for the agent.
    Incoming,
    /// Request of the agent to its node.
    Outgoing,
}

/// Line of the stored log. Snapshots keep these for good, so variants are only ever added.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Record<'a> {
    Patch(#[serde(borrow)] &'a RawValue),
    Key(KeyRecord),
    Mail(u64, Mail),
    /// End of the mail with this number.
    Done(u64),
}

impl Mail {
    pub(crate) fn params(&self) -> Bytes {
        self.params
            .as_ref()
            .map_or_default(|params| Bytes::copy_from_slice(params.get().as_bytes()))
    }
}

impl Ledger {
    /// Rebuilds a ledger from a whole state, if any, and the records that follow it.
    pub(super) fn replay(state: Option<&[u8]>, records: &[u8]) -> io::Result<Self> {
        let mut ledger = Self::default();
        if let Some(state) = state {
            ledger.document = Document::new(serde_json::from_slice(state).map_err(unreadable)?);
        }

        for record in serde_json::Deserializer::from_slice(records).into_iter() {
            match record.map_err(unreadable)? {
                Record::Patch(patch) => ledger.document.apply(patch).map_err(unreadable)?,
                Record::Key(record) => ledger.keys.restore(record),
                Record::Mail(number, mail) => {
                    ledger.last_mail = ledger.last_mail.max(number);
                    ledger.mail.insert(number, mail);
                }
                Record::Done(number) => drop(ledger.mail.remove(&number)),
            }
        }
        Ok(ledger)
    }

    /// Returns the state as JSON text; `None` if the agent has none yet.
    pub(super) fn state(&self) -> Option<Vec<u8>> {
        self.document.encode()
    }

    /// Returns the arguments of a [`Self::replay`] without patches; `None` if the state is torn.
    pub(super) fn compact(&mut self) -> Option<(Vec<u8>, Vec<u8>)> {
        if self.is_torn {
            return None;
        }

        let mut records = Vec::new();
        for record in self.keys.records() {
            write(&mut records, &Record::Key(record));
        }
        for (number, mail) in &self.mail {
            write(&mut records, &Record::Mail(*number, mail.clone()));
        }
        Some((self.state().unwrap_or_default(), records))
    }

    pub(super) fn patch(&mut self, patch: &RawValue) -> Result<(), PatchError> {
        self.document.apply(patch).inspect_err(|_| self.is_torn = true)?;
        write(&mut self.pending, &Record::Patch(patch));
        Ok(())
    }

    /// Replaces the state with JSON text within the limit. Returns `false` if it is unchanged.
    pub(super) fn replace(&mut self, state: &[u8]) -> Result<bool, PatchError> {
        let state: &RawValue = serde_json::from_slice(state)?;
        if self.document.is(state) {
            return Ok(false);
        }

        let patch = format!(r#"[{{"op":"add","path":"","value":{}}}]"#, state.get());
        self.patch(&RawValue::from_string(patch)?)?;
        Ok(true)
    }

    /// Records a key, with the answer if its call has one.
    pub(super) fn put_key(
        &mut self,
        call: KeyedCall,
        answer: Option<Result<Bytes, LocalCallError>>,
    ) {
        let record = self.keys.insert(call, answer);
        write(&mut self.pending, &Record::Key(record));
    }

    /// Adds mail, and returns its number.
    pub(super) fn post(&mut self, mail: Mail) -> u64 {
        self.last_mail += 1;
        write(&mut self.pending, &Record::Mail(self.last_mail, mail.clone()));
        self.mail.insert(self.last_mail, mail);
        self.last_mail
    }

    pub(super) fn finish_mail(&mut self, number: u64) {
        if self.mail.remove(&number).is_some() {
            write(&mut self.pending, &Record::Done(number));
        }
    }

    /// Returns the mail in one direction with its numbers, the oldest first.
    pub(super) fn mail(&self, direction: Direction) -> Vec<(u64, Mail)> {
        self.mail
            .iter()
            .filter(|(_, mail)| mail.direction == direction)
            .map(|(number, mail)| (*number, mail.clone()))
            .collect()
    }
}

fn write(records: &mut Vec<u8>, record: &Record<'_>) {
    // Cannot fail: a vector takes all bytes, and all keys are text.
    let _ = serde_json::to_writer(&mut *records, record);
    records.push(b'\n');
}

fn unreadable(cause: impl std::fmt::Display) -> io::Error {
    io::Error::other(format!("the saved state cannot be read: {cause}"))
}

#[cfg(test)]
mod tests {
    use tokio::time::Instant;

    use super::*;
    use crate::call::LocalCall;

    /// Snapshots and backups of users have these lines.
    const RECORDS: &str = r#"{"patch":[{"op":"add","path":"/orders/-","value":"tea"}]}
{"key":{"key":"a","digest":0,"left_ms":0,"result":null}}
{"key":{"key":"b","digest":1,"left_ms":0,"error":{"code":1,"message":"no","data":[]}}}
{"mail":[1,{"direction":"incoming","method":"first"}]}
{"mail":[2,{"direction":"outgoing","method":"topic.publish","params":{"topic":"t"}}]}
{"done":1}
"#;

    #[tokio::test]
    async fn stored_records_replay_and_survive_a_compaction() {
        let mut ledger = Ledger::replay(Some(br#"{"orders":[]}"#), RECORDS.as_bytes()).unwrap();

        let (state, records) = ledger.compact().unwrap();

        let kept: Vec<&str> = RECORDS.lines().collect();
        assert_eq!(state, br#"{"orders":["tea"]}"#);
        assert_eq!(records, format!("{}\n{}\n{}\n", kept[1], kept[2], kept[4]).as_bytes());
    }

    #[tokio::test]
    async fn retry_is_told_from_another_call_after_a_replay() {
        let keyed = |method| {
            let call = LocalCall::new(method, Bytes::new(), Instant::now());
            KeyedCall::of(&LocalCall { key: Some("k".into()), ..call }).unwrap()
        };
        let mut ledger = Ledger::default();
        ledger.put_key(keyed("add"), Some(Ok("1.0".into())));

        let mut ledger = Ledger::replay(None, &ledger.pending).unwrap();

        assert_eq!(ledger.keys.recall(&keyed("add")), Some(Ok("1.0".into())));
        assert_eq!(ledger.keys.recall(&keyed("sub")), Some(Err(LocalCallError::KeyReused)));
    }

    #[test]
    fn half_of_a_refused_patch_is_never_saved() {
        let patch = r#"[{"op":"add","path":"/a","value":1},{"op":"remove","path":"/b"}]"#;
        let mut ledger = Ledger::replay(Some(b"{}"), b"").unwrap();

        assert!(ledger.patch(serde_json::from_str(patch).unwrap()).is_err());

        assert!(ledger.pending.is_empty() && ledger.compact().is_none());
    }
}
