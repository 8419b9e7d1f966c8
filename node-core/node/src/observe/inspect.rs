//! Details of an agent that only its node knows: calls by method, and exported state.

use std::time::Duration;

use covey_core::monitor::Histogram;
use covey_host::{Host, MethodMeasure};
use covey_types::{Name, agent::AgentState};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use tokio::time::timeout;
use ts_rs::TS;

/// Calls of one method since the start of the agent's instance.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct MethodProfile {
    pub method: String,
    /// Calls, failures included.
    pub calls: u64,
    /// Failed calls: answered with an error, timed out, or unanswered.
    pub failed: u64,
    /// Median response time in microseconds; `None` without answers.
    pub p50_us: Option<u64>,
    /// 95th percentile of the response time in microseconds; `None` without answers.
    pub p95_us: Option<u64>,
}

/// Exported state of an agent, as text for people.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct AgentStateText {
    /// Size of the state in bytes.
    pub size: u64,
    /// Indented JSON, at most [`Self::MAX_TEXT`] bytes; `None` for a state above
    /// [`Self::MAX_STATE`].
    pub text: Option<String>,
}

impl AgentStateText {
    /// Maximum size of a state that is parsed, in bytes.
    pub const MAX_STATE: usize = 1 << 20;
    /// Maximum length of the text in bytes: some thousand lines.
    pub const MAX_TEXT: usize = 64 << 10;
    /// Parts of the names of fields whose values are masked.
    const SECRETS: [&str; 4] = ["password", "secret", "token", "key"];
    const MASK: &str = "***";

    fn new(state: &AgentState) -> Self {
        let parsed = (state.len() <= Self::MAX_STATE).then(|| serde_json::from_slice(&state.0));
        let text = parsed.and_then(Result::ok).map(|mut value: Value| {
            mask(&mut value);
            let mut text = format!("{value:#}");
            text.truncate(text.floor_char_boundary(Self::MAX_TEXT));
            text
        });
        Self { size: u64::try_from(state.len()).unwrap_or(u64::MAX), text }
    }
}

/// Masks the values of fields that may hold secrets, at any depth.
fn mask(value: &mut Value) {
    match value {
        Value::Array(items) => items.iter_mut().for_each(mask),
        Value::Object(fields) => {
            for (name, value) in fields {
                let name = name.to_lowercase();
                if AgentStateText::SECRETS.iter().any(|part| name.contains(part)) {
                    *value = Value::from(AgentStateText::MASK);
                } else {
                    mask(value);
                }
            }
        }
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => {}
    }
}

/// Returns the calls of each method of an agent on this node.
pub(super) fn methods(host: &Host, name: &Name) -> Vec<MethodProfile> {
    let micros = |latency: &Histogram, parts| latency.quantile(parts).map(|ns| ns / 1_000);
    let profile = |measure: MethodMeasure| MethodProfile {
        method: measure.method.to_string(),
        calls: measure.calls,
        failed: measure.failed,
        p50_us: micros(&measure.latency, 5_000),
        p95_us: micros(&measure.latency, 9_500),
    };
    host.methods(name).into_iter().map(profile).collect()
}

/// Returns the state of an agent on this node; `None` if the agent exports none, or not in time.
pub(super) async fn state(host: &Host, name: &Name) -> Option<AgentStateText> {
    /// A person waits; an agent answers after the message in progress.
    const TIMEOUT: Duration = Duration::from_secs(1);
    let state = timeout(TIMEOUT, host.state(name)).await.ok()??.ok()?;
    Some(AgentStateText::new(&state))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn state_is_shown_without_secrets() {
        let state = br#"{"users":[{"name":"ada","apiKey":"k-1"}],"Password":"x"}"#;
        let shown = AgentStateText::new(&state.to_vec().into());

        let text = shown.text.unwrap();
        assert!(text.contains("ada"), "{text}");
        assert!(!text.contains("k-1") && !text.contains("\"x\""), "{text}");
    }

    #[test]
    fn large_state_shows_only_its_size() {
        let state = vec![b' '; AgentStateText::MAX_STATE + 1];
        let shown = AgentStateText::new(&state.into());

        assert_eq!(shown, AgentStateText { size: (1 << 20) + 1, text: None });
    }
}
