//! JSON text of payloads, in messages and in the store; the body of an application event is not
//! parsed.

use std::fmt;

use serde::{
    Deserialize, Deserializer,
    de::{Error, IgnoredAny, Visitor},
};

use super::{
    AppEvent, BatchPlace, EventBody, EventClass, EventId, EventKind, EventType, ExtendedFact,
};
use crate::ids::Name;
pub use crate::wire::tagged::serialize;

/// Prefix of the JSON text of an application event.
const REPORTED: &str = r#"{"kind":"reported","#;

/// Application event as serialised by this version.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct EncodedReport {
    #[serde(rename = "kind")]
    _tag: IgnoredAny,
    #[serde(rename = "type")]
    kind: EventType,
    #[serde(deserialize_with = "EventBody::as_written")]
    body: EventBody,
    #[serde(default)]
    correlation: Option<String>,
    #[serde(default)]
    parent: Option<EventId>,
    #[serde(default)]
    class: EventClass,
    #[serde(default)]
    batch: Option<BatchPlace>,
    #[serde(default)]
    source: Option<Name>,
}

impl EventKind {
    /// Parses the JSON text of a payload of any version.
    ///
    /// # Errors
    ///
    /// Same as the deserialiser.
    pub fn from_json(text: &str) -> serde_json::Result<Self> {
        let is_report = text.starts_with(REPORTED);
        if is_report && let Ok(report) = read_report(text) {
            return Ok(Self::Reported(report));
        }
        match serde_json::from_str::<Self>(text) {
            Err(error) if is_report => Err(error),
            Ok(kind) if !is_report && kind.is_all_of(text) => Ok(kind),
            known => ExtendedFact::read(text, known.ok()).map(Self::Extended),
        }
    }
}

fn read_report(text: &str) -> serde_json::Result<AppEvent> {
    let mut from = serde_json::Deserializer::from_str(text);
    let written = EncodedReport::deserialize(&mut from)?;
    from.end()?;
    let EncodedReport { _tag, kind, body, correlation, parent, class, batch, source } = written;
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
    deserializer.deserialize_str(Text)
}

struct Text;

impl Visitor<'_> for Text {
    type Value = EventKind;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the JSON of a fact")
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
    fn report_is_read_alike_as_text_and_as_a_value() {
        let kind = json!({
            "kind": "reported", "type": "shop.order", "body": { "total": 12, "of": ["a\"}", {}] },
            "correlation": "o-7", "batch": { "index": 1, "of": 3 }, "source": "till",
        });
        let read: EventKind = serde_json::from_value(kind).unwrap();
        let text = serde_json::to_string(&read).unwrap();

        assert!(text.starts_with(REPORTED), "{text}");
        assert_eq!(EventKind::from_json(&text).unwrap(), read);
        let EventKind::Reported(report) = read else { panic!("{read:?}") };
        assert_eq!(report.body.as_str(), r#"{"of":["a\"}",{}],"total":12}"#);
    }

    #[test]
    fn event_kind_of_a_later_version_is_preserved_verbatim() {
        for (text, known) in [
            (r#"{"kind":"moon_rose","over":["hill"]}"#, None),
            (r#"{"kind":"agent_started","name":"a","took_ms":7}"#, Some("agent_started")),
            (r#"{"kind":"member_down","node":"abab","cause":"bored"}"#, None),
            (r#"{"kind":"reported","type":"a.b","body":{"c":1.50},"mood":1}"#, Some("reported")),
        ] {
            let kind = EventKind::from_json(text).unwrap();

            assert_eq!(serde_json::to_string(&kind).unwrap(), text);
            let known_as = serde_json::to_value(kind.known()).unwrap();
            let is_known = known
                .is_some_and(|kind| known_as.get("took_ms").is_none() && known_as["kind"] == kind);
            assert_eq!(is_known, known.is_some(), "{known_as}");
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
        assert_eq!((kind.known(), kind.repeats()), (&started, Some(repeats)));
    }

    #[test]
    fn report_that_is_cut_off_or_has_no_object_is_refused() {
        let whole = r#"{"kind":"reported","type":"a.b","body":{"c":1}}"#;
        assert!(EventKind::from_json(whole).is_ok());

        for end in 0..whole.len() {
            assert!(EventKind::from_json(&whole[..end]).is_err(), "{end}");
        }
        assert!(EventKind::from_json(&whole.replace(r#"{"c":1}"#, "7")).is_err());
        assert!(EventKind::from_json(&format!("{whole} ")).is_ok());
        assert!(EventKind::from_json(&format!("{whole}{whole}")).is_err());
    }
}
