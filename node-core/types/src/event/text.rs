//! JSON text of event payloads, in messages and in the database.
//!
//! A payload stays JSON even inside a binary message, so that nodes of different versions can
//! exchange it. Application events (*reports*) have a fast path, which leaves their body unparsed.

use std::fmt;

use serde::{
    Deserialize, Deserializer,
    de::{Error, IgnoredAny, Visitor},
};

use super::{
    AppEvent, BatchPosition, EventBody, EventClass, EventId, EventKind, EventType, ExtendedPayload,
};
use crate::ids::Name;
pub use crate::wire::tagged::serialize;

/// Prefix of the JSON text of an application event.
const REPORT_PREFIX: &str = r#"{"kind":"reported","#;

/// Application event as serialised by this version.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct EncodedReport {
    #[serde(rename = "kind")]
    _tag: IgnoredAny,
    #[serde(rename = "type")]
    kind: EventType,
    #[serde(deserialize_with = "EventBody::deserialize_verbatim")]
    body: EventBody,
    #[serde(default)]
    correlation: Option<String>,
    #[serde(default)]
    parent: Option<EventId>,
    #[serde(default)]
    class: EventClass,
    #[serde(default)]
    batch: Option<BatchPosition>,
    #[serde(default)]
    source: Option<Name>,
}

impl EventKind {
    /// Parses the JSON text of a payload of any version.
    ///
    /// # Errors
    ///
    /// Fails if `text` is no JSON object with a `kind`, or is an invalid application event.
    pub fn from_json(text: &str) -> serde_json::Result<Self> {
        let is_report = text.starts_with(REPORT_PREFIX);
        if is_report && let Ok(report) = read_report(text) {
            return Ok(Self::Reported(report));
        }

        let known_part = match serde_json::from_str::<Self>(text) {
            // Parsing lost nothing, so there is no need to keep the text.
            Ok(kind) if !is_report && kind.is_all_of(text) => return Ok(kind),
            // The kind is known, but there are extra fields.
            Ok(kind) => Some(kind),
            Err(error) if is_report => return Err(error),
            // Presumably an event from a later version.
            Err(_) => None,
        };

        // The payload has a kind or fields that this version does not know, so its text is kept.
        ExtendedPayload::read(text, known_part).map(Self::Extended)
    }
}

/// Parses an application event except for its body. Fails if the event has unknown fields.
fn read_report(text: &str) -> serde_json::Result<AppEvent> {
    let mut deserializer = serde_json::Deserializer::from_str(text);
    let encoded_report = EncodedReport::deserialize(&mut deserializer)?;
    deserializer.end()?;

    let EncodedReport { _tag, kind, body, correlation, parent, class, batch, source } =
        encoded_report;
    Ok(AppEvent { kind, body, correlation, parent, class, batch, source })
}

/// Deserialises the output of [`serialize`].
///
/// # Errors
///
/// Same as the deserialiser.
pub fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<EventKind, D::Error> {
    if deserializer.is_human_readable() {
        let text = serde_json::Value::deserialize(deserializer)?.to_string();
        return EventKind::from_json(&text).map_err(D::Error::custom);
    }

    deserializer.deserialize_str(EventKindVisitor)
}

struct EventKindVisitor;

impl Visitor<'_> for EventKindVisitor {
    type Value = EventKind;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the JSON of an event kind")
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<EventKind, E> {
        EventKind::from_json(text).map_err(E::custom)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::{event::Repeats, time::Wall};

    #[test]
    fn report_parses_equally_from_text_and_from_a_json_value() {
        let kind = json!({
            "kind": "reported", "type": "shop.order", "body": { "total": 12, "of": ["a\"}", {}] },
            "correlation": "o-7", "batch": { "index": 1, "size": 3 }, "source": "till",
        });
        let parsed_kind: EventKind = serde_json::from_value(kind).unwrap();
        let text = serde_json::to_string(&parsed_kind).unwrap();

        assert!(text.starts_with(REPORT_PREFIX), "{text}");
        assert_eq!(EventKind::from_json(&text).unwrap(), parsed_kind);
        let EventKind::Reported(report) = parsed_kind else {
            panic!("{parsed_kind:?}")
        };
        assert_eq!(report.body.as_str(), r#"{"of":["a\"}",{}],"total":12}"#);
    }

    #[test]
    fn event_kind_of_a_later_version_is_preserved_verbatim() {
        for (text, expected_kind) in [
            (r#"{"kind":"moon_rose","over":["hill"]}"#, None),
            (r#"{"kind":"agent_started","name":"a","took_ms":7}"#, Some("agent_started")),
            (r#"{"kind":"member_down","node":"abab","cause":"bored"}"#, None),
            (r#"{"kind":"reported","type":"a.b","body":{"c":1.50},"mood":1}"#, Some("reported")),
        ] {
            let kind = EventKind::from_json(text).unwrap();

            assert_eq!(serde_json::to_string(&kind).unwrap(), text);
            let known_json = serde_json::to_value(kind.base_kind()).unwrap();
            let is_known = expected_kind.is_some_and(|kind| {
                known_json.get("took_ms").is_none() && known_json["kind"] == kind
            });
            assert_eq!(is_known, expected_kind.is_some(), "{known_json}");
        }
        assert!(EventKind::from_json("{}").is_err() && EventKind::from_json("[1]").is_err());
    }

    #[test]
    fn repeated_event_is_read_as_its_kind_with_a_count() {
        let names = ["a", "b"].map(|name| Name::new(name).unwrap()).to_vec();
        let started = EventKind::AgentStarted { name: names[1].clone() };
        let repeats = Repeats { times: 3, since: Wall(7), names };

        let kind = started.clone().repeated(&repeats);

        let text = r#"{"kind":"agent_started","name":"b","times":3,"since":7,"names":["a","b"]}"#;
        assert_eq!(serde_json::to_string(&kind).unwrap(), text);
        assert_eq!(EventKind::from_json(text).unwrap(), kind);
        assert_eq!((kind.base_kind(), kind.repeats()), (&started, Some(repeats)));
    }

    #[test]
    fn truncated_report_or_non_object_body_is_rejected() {
        let full_text = r#"{"kind":"reported","type":"a.b","body":{"c":1}}"#;
        assert!(EventKind::from_json(full_text).is_ok());

        for end in 0..full_text.len() {
            assert!(EventKind::from_json(&full_text[..end]).is_err(), "{end}");
        }
        assert!(EventKind::from_json(&full_text.replace(r#"{"c":1}"#, "7")).is_err());
        assert!(EventKind::from_json(&format!("{full_text} ")).is_ok());
        assert!(EventKind::from_json(&format!("{full_text}{full_text}")).is_err());
    }
}
