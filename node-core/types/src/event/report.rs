//! Application events: events published by users and programs.
//!
//! Such an event is also called a *report*. It has a type and a JSON body of the publisher's
//! choice. Events are published in batches, which are accepted or rejected as a whole.

use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{EventBody, EventId, EventType};
use crate::ids::Name;

/// Application event.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[ts(optional_fields)]
pub struct AppEvent {
    #[serde(rename = "type")]
    pub kind: EventType,
    #[ts(type = "Record<string, unknown>")]
    pub body: EventBody,
    /// Id of the related order, request or run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub correlation: Option<String>,
    /// Id of the causing event.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub parent: Option<EventId>,
    /// Durability required before the acknowledgement.
    #[serde(default, skip_serializing_if = "EventClass::is_local")]
    #[ts(as = "Option<EventClass>", optional)]
    pub class: EventClass,
    /// Position in the batch, if published with others.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub batch: Option<BatchPosition>,
    /// Agent that published the event, or a job as `job/NUMBER`; `None` for people.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub source: Option<Name>,
}

/// Durability required before an event is acknowledged.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum EventClass {
    /// Synced to the disk of the receiving node.
    #[default]
    Local,
    /// Also synced to the disk of another member, if one is up.
    Replicated,
}

/// Position of an event in a batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct BatchPosition {
    /// Number of preceding events.
    pub index: u32,
    /// Size of the batch.
    pub size: u32,
}

/// Error of a batch of events; nothing changed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ReportError {
    /// The batch is empty.
    #[error("the request contains no events")]
    Nothing,
    /// Too many events: split the batch.
    #[error("the request has {count} events, and the limit is {max}")]
    TooMany {
        count: usize,
        /// Maximum number.
        max: usize,
    },
    /// The body is too large: store the data elsewhere, and publish a reference.
    #[error("the body of event {index} takes {len} bytes, and {max} are allowed")]
    TooLarge {
        /// Index of the event, from 0.
        index: usize,
        /// Size of the body as JSON, in bytes.
        len: usize,
        /// Maximum size in bytes.
        max: usize,
    },
    /// The batch is too large: split the batch.
    #[error("the bodies take {len} bytes together, and {max} are allowed")]
    AllTooLarge {
        /// Size of all bodies as JSON, in bytes.
        len: usize,
        /// Maximum size in bytes.
        max: usize,
    },
    /// The body nests too deeply.
    #[error("the body of event {index} nests deeper than {max} levels")]
    TooDeep {
        /// Index of the event, from 0.
        index: usize,
        /// Maximum depth.
        max: usize,
    },
    /// The correlation id is too long, or contains control characters.
    #[error("the correlation of event {index} is not 1 to {max} bytes of plain text")]
    Correlation {
        /// Index of the event, from 0.
        index: usize,
        /// Maximum length in bytes.
        max: usize,
    },
    /// The parent is unknown: publish the parent first, or wait until the event reaches this node.
    #[error("the parent {parent} is not known here")]
    UnknownParent { parent: EventId },
}

impl AppEvent {
    /// Maximum size of a body, in bytes of JSON. A body holds about a page of text; files belong in
    /// the content store.
    pub const MAX_BODY_LEN: usize = 64 * 1024;
    /// Maximum number of events in a batch.
    pub const MAX_BATCH: usize = 1_000;
    /// Maximum size of all bodies of a batch, in bytes. A batch must fit into one message of at
    /// most 4 MiB.
    pub const MAX_BATCH_LEN: usize = 1024 * 1024;
    /// Maximum nesting depth of the values in a body.
    pub const MAX_DEPTH: usize = crate::json::MAX_DEPTH;
    /// Maximum length of a correlation id, in bytes.
    pub const MAX_CORRELATION_LEN: usize = 128;

    /// Validates a batch, except for the existence of parents.
    ///
    /// # Errors
    ///
    /// See [`ReportError`].
    pub fn check(batch: &[Self]) -> Result<(), ReportError> {
        if batch.is_empty() {
            return Err(ReportError::Nothing);
        }
        if batch.len() > Self::MAX_BATCH {
            return Err(ReportError::TooMany { count: batch.len(), max: Self::MAX_BATCH });
        }

        let mut total = 0;
        for (index, report) in batch.iter().enumerate() {
            if report.body.depth() > Self::MAX_DEPTH {
                return Err(ReportError::TooDeep { index, max: Self::MAX_DEPTH });
            }

            let len = report.body.as_str().len();
            if len > Self::MAX_BODY_LEN {
                return Err(ReportError::TooLarge { index, len, max: Self::MAX_BODY_LEN });
            }
            total += len;

            if let Some(correlation) = &report.correlation
                && !is_valid_correlation(correlation)
            {
                return Err(ReportError::Correlation { index, max: Self::MAX_CORRELATION_LEN });
            }
        }

        if total > Self::MAX_BATCH_LEN {
            return Err(ReportError::AllTooLarge { len: total, max: Self::MAX_BATCH_LEN });
        }
        Ok(())
    }

    /// Returns the approximate size in bytes, for splitting messages.
    #[must_use]
    pub fn weight(&self) -> usize {
        /// Allowance for the field names and the remaining fields.
        const OVERHEAD: usize = 128;

        let correlation = self.correlation.as_ref().map_or(0, String::len);
        self.kind.as_str().len() + correlation + self.body.as_str().len() + OVERHEAD
    }
}

fn is_valid_correlation(text: &str) -> bool {
    (1..=AppEvent::MAX_CORRELATION_LEN).contains(&text.len()) && !text.chars().any(char::is_control)
}

impl EventClass {
    fn is_local(&self) -> bool {
        *self == Self::Local
    }
}

impl BatchPosition {
    /// Returns `true` for the last event of a batch.
    #[must_use]
    pub fn is_last(self) -> bool {
        self.index.saturating_add(1) >= self.size
    }
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;

    fn report(body: Value) -> AppEvent {
        let Value::Object(body) = body else {
            panic!("a body is an object")
        };
        let kind = EventType::new("shop.order").unwrap();
        let body = body.into();
        let correlation = None;
        let parent = None;
        let batch = None;
        let source = None;
        AppEvent { kind, body, correlation, parent, class: EventClass::Local, batch, source }
    }

    #[test]
    fn body_at_the_limit_is_accepted_and_one_byte_more_is_rejected() {
        let report_with_text = |len| report(serde_json::json!({ "t": "x".repeat(len) }));
        let overhead = r#"{"t":""}"#.len();

        assert_eq!(AppEvent::check(&[report_with_text(AppEvent::MAX_BODY_LEN - overhead)]), Ok(()));
        let result = AppEvent::check(&[report_with_text(AppEvent::MAX_BODY_LEN - overhead + 1)]);
        let len = AppEvent::MAX_BODY_LEN + 1;
        assert_eq!(result, Err(ReportError::TooLarge { index: 0, len, max: len - 1 }));
    }

    #[test]
    fn body_too_deep_to_be_read_back_is_refused() {
        let mut value = serde_json::json!(1);
        for _ in 0..=AppEvent::MAX_DEPTH {
            value = serde_json::json!([value]);
        }

        let result = AppEvent::check(&[report(serde_json::json!({ "deep": value }))]);

        assert_eq!(result, Err(ReportError::TooDeep { index: 0, max: AppEvent::MAX_DEPTH }));
    }

    #[test]
    fn batch_is_refused_as_a_whole() {
        let many = vec![report(serde_json::json!({})); AppEvent::MAX_BATCH + 1];
        let large = vec![report(serde_json::json!({ "t": "x".repeat(60_000) })); 20];

        assert_eq!(AppEvent::check(&[]), Err(ReportError::Nothing));
        assert!(matches!(AppEvent::check(&many), Err(ReportError::TooMany { count: 1_001, .. })));
        assert!(matches!(AppEvent::check(&large), Err(ReportError::AllTooLarge { .. })));
    }
}
