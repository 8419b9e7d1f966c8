//! Topics of subscriptions.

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
    /// Changes of names and groups from now on, in order. A row marks missing changes. Rows are
    /// never removed.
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
        let refusal = || ErrorCode::UnknownTopic { topic: topic.to_owned() };
        if topic == "logs" {
            let LogsParams { name } = serde_json::from_value(params).map_err(|_| refusal())?;
            return Ok(Self::Logs { name });
        }
        if topic == "names" {
            let params = if params.is_null() { serde_json::json!({}) } else { params };
            let NamesParams { prefix } = serde_json::from_value(params).map_err(|_| refusal())?;
            return Ok(Self::Names { prefix });
        }
        if topic == "settings" {
            let params = if params.is_null() { serde_json::json!({}) } else { params };
            let SettingsParams { after } = serde_json::from_value(params).map_err(|_| refusal())?;
            return Ok(Self::Settings { after });
        }
        let has_no_params =
            params.is_null() || params.as_object().is_some_and(serde_json::Map::is_empty);
        [Self::Status, Self::Nodes, Self::Agents, Self::Pairing, Self::Events]
            .into_iter()
            .find(|candidate| candidate.name() == topic && has_no_params)
            .ok_or_else(|| refusal().into())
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
