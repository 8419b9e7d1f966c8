//! Trace context of W3C: the request that a message belongs to, and the step that caused it.
//!
//! Sources: [Trace Context](https://www.w3.org/TR/trace-context-1/), sections 3.2 and 4.

use std::{fmt, str::FromStr};

use serde::{Deserialize, Deserializer, Serialize, Serializer, de::Error as _};

use crate::ids::{SpanId, TraceId, unhex};

/// Position in a trace; as text, the value of a `traceparent` header.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TraceContext {
    pub trace: TraceId,
    /// Span that caused the message.
    pub span: SpanId,
    /// `true` if the spans of the trace are recorded.
    pub sampled: bool,
}

/// The text is not a valid trace context.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("expected a trace context: 00-TRACE-SPAN-01, with 32 and 16 hexadecimal digits")]
pub struct TraceContextError;

impl fmt::Display for TraceContext {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "00-{}-{}-{:02x}", self.trace, self.span, u8::from(self.sampled))
    }
}

impl FromStr for TraceContext {
    type Err = TraceContextError;

    fn from_str(text: &str) -> Result<Self, TraceContextError> {
        parse_traceparent(text).ok_or(TraceContextError)
    }
}

/// Parses `VERSION-TRACE-SPAN-FLAGS`, the value of a `traceparent` header.
fn parse_traceparent(text: &str) -> Option<TraceContext> {
    let mut fields = text.splitn(5, '-');
    let [version] = parse_lower_hex(fields.next()?)?;
    let trace: [u8; 16] = parse_lower_hex(fields.next()?)?;
    let span: [u8; 8] = parse_lower_hex(fields.next()?)?;
    let [flags] = parse_lower_hex(fields.next()?)?;

    // Only later versions may have further fields.
    if version == 0 && fields.next().is_some() {
        return None;
    }

    // The standard declares these values invalid.
    if version == 0xff || trace == [0; 16] || span == [0; 8] {
        return None;
    }

    Some(TraceContext { trace: TraceId(trace), span: SpanId(span), sampled: flags & 1 == 1 })
}

/// Parses lower-case hexadecimal digits.
fn parse_lower_hex<const N: usize>(text: &str) -> Option<[u8; N]> {
    if text.bytes().any(|digit| digit.is_ascii_uppercase()) {
        return None;
    }
    unhex(text)
}

impl Serialize for TraceContext {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if serializer.is_human_readable() {
            serializer.collect_str(self)
        } else {
            (self.trace, self.span, self.sampled).serialize(serializer)
        }
    }
}

impl<'de> Deserialize<'de> for TraceContext {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        if deserializer.is_human_readable() {
            let text = String::deserialize(deserializer)?;
            text.parse().map_err(D::Error::custom)
        } else {
            let (trace, span, sampled) = <(TraceId, SpanId, bool)>::deserialize(deserializer)?;
            Ok(Self { trace, span, sampled })
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const TRACE: &str = "4bf92f3577b34da6a3ce929d0e0e4736";
    const SPAN: &str = "00f067aa0ba902b7";

    #[test]
    fn context_round_trips() {
        for (flags, sampled) in [("01", true), ("00", false)] {
            let text = format!("00-{TRACE}-{SPAN}-{flags}");

            let context: TraceContext = text.parse().unwrap();

            assert_eq!((context.sampled, context.to_string()), (sampled, text));
        }
    }

    #[test]
    fn later_versions_are_parsed_with_the_fields_of_version_zero() {
        for text in [format!("01-{TRACE}-{SPAN}-03"), format!("cc-{TRACE}-{SPAN}-01-What-else")] {
            let context: TraceContext = text.parse().unwrap();

            assert_eq!(context.to_string(), format!("00-{TRACE}-{SPAN}-01"));
        }
    }

    #[test]
    fn invalid_contexts_are_refused() {
        for text in [
            String::new(),
            format!("00-{TRACE}-{SPAN}"),
            format!("00-{TRACE}-{SPAN}-01-more"),
            format!("00-{TRACE}-{SPAN}-01-"),
            format!("ff-{TRACE}-{SPAN}-01"),
            format!("0-{TRACE}-{SPAN}-01"),
            format!("00-{}-{SPAN}-01", TRACE.to_uppercase()),
            format!("00-{}-{SPAN}-01", "0".repeat(32)),
            format!("00-{TRACE}-{}-01", "0".repeat(16)),
            format!("00-{TRACE}-{SPAN}-0x"),
            format!(" 00-{TRACE}-{SPAN}-01"),
        ] {
            assert_eq!(text.parse::<TraceContext>(), Err(TraceContextError), "{text}");
        }
    }
}
