//! Topics to which a client can subscribe, with their names and parameters on the wire.

use covey_types::Name;
use serde::Deserialize;
use serde_json::Value;

use super::{ApiResult, ErrorCode};

/// Topic of a subscription.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Topic {
    /// This node and its cluster, as one row.
    Status,
    /// Members of the cluster.
    Nodes,
    /// Agents of the cluster.
    Agents,
    /// Pairing state, as one row.
    Pairing,
    /// Events: the newest, then each event on arrival. Rows are never removed.
    Events,
    /// Log of an agent: the newest lines, then each new line. Rows are never removed.
    Logs { name: Name },
    /// Changes of names and groups from now on, in order. If the subscriber has missed changes, a
    /// special row marks the gap. Rows are never removed.
    Names {
        /// Prefix of the names; empty for all names.
        prefix: String,
    },
    /// Versions of the settings, in order; the snapshot holds the retained versions. Rows are never
    /// removed.
    Settings {
        /// Version to start after; `None` for future versions only.
        after: Option<u64>,
    },
}

impl Topic {
    /// Returns the wire name of the topic.
    #[must_use]
    pub fn name(&self) -> &'static str {
        match self {
            Self::Status => "status",
            Self::Nodes => "nodes",
            Self::Agents => "agents",
            Self::Pairing => "pairing",
            Self::Events => "events",
            Self::Logs { .. } => "logs",
            Self::Names { .. } => "names",
            Self::Settings { .. } => "settings",
        }
    }

    /// Returns the parameters of the topic on the wire.
    #[must_use]
    pub fn params(&self) -> Value {
        match self {
            Self::Logs { name } => serde_json::json!({ "name": name }),
            Self::Names { prefix } => serde_json::json!({ "prefix": prefix }),
            Self::Settings { after } => serde_json::json!({ "after": after }),
            Self::Status | Self::Nodes | Self::Agents | Self::Pairing | Self::Events => {
                serde_json::json!({})
            }
        }
    }

    /// Parses a topic from its wire name and parameters. Invalid parameters count as an unknown
    /// topic.
    pub(super) fn read(topic: &str, params: Value) -> ApiResult<Self> {
        Self::parse(topic, params)
            .ok_or_else(|| ErrorCode::UnknownTopic { topic: topic.to_owned() }.into())
    }

    fn parse(topic: &str, params: Value) -> Option<Self> {
        let params = if params.is_null() {
            serde_json::json!({})
        } else {
            params
        };
        let has_no_params = params.as_object().is_some_and(serde_json::Map::is_empty);

        match topic {
            "logs" => {
                let LogsParams { name } = serde_json::from_value(params).ok()?;
                Some(Self::Logs { name })
            }
            "names" => {
                let NamesParams { prefix } = serde_json::from_value(params).ok()?;
                Some(Self::Names { prefix })
            }
            "settings" => {
                let SettingsParams { after } = serde_json::from_value(params).ok()?;
                Some(Self::Settings { after })
            }
            _ if has_no_params => {
                [Self::Status, Self::Nodes, Self::Agents, Self::Pairing, Self::Events]
                    .into_iter()
                    .find(|candidate| candidate.name() == topic)
            }
            _ => None,
        }
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct LogsParams {
    name: Name,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct NamesParams {
    #[serde(default)]
    prefix: String,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct SettingsParams {
    after: Option<u64>,
}
