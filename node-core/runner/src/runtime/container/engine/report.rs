//! Description of this computer's engine, for `covey doctor`.

use std::time::Duration;

use serde::Deserialize;
use tokio::time::timeout;

use super::{ApiVersion, Engine, EngineError, SearchError};

/// Time after which the engine counts as silent. A busy Podman takes seconds to describe itself.
const REPORT_TIMEOUT: Duration = Duration::from_secs(20);

/// State of the container engine of this computer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum EngineReport {
    /// No engine is installed, or none is running.
    Absent,
    /// Docker is there, but the node's user may not use it.
    Denied {
        /// Remedy, as a lower-case fragment.
        remedy: &'static str,
    },
    /// The engine is too old, or refuses to describe itself.
    Refused {
        /// Cause with its remedy, as a fragment without a full stop.
        cause: String,
    },
    /// The engine accepts connections, and does not answer.
    Silent,
    /// The engine works.
    Working(EngineDescription),
}

/// Facts about a working engine.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct EngineDescription {
    /// Name and version, such as `Docker 26.1.5`.
    pub name: String,
    /// Path of the socket.
    pub socket: String,
    /// Negotiated version of the API, such as `1.45`.
    pub api_version: String,
    /// `true` if the engine has dropped all versions of the API that the node knows.
    pub is_too_new: bool,
    /// Warnings of the engine about this computer, such as `No memory limit support`.
    pub warnings: Vec<String>,
}

/// The fields of `docker info` that the report needs.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct SystemDescription {
    server_version: String,
    warnings: Option<Vec<String>>,
}

/// Describes the engine that the node would use for its next container.
pub async fn engine_report() -> EngineReport {
    match Engine::search().await {
        Ok(engine) => engine.report().await,
        Err(SearchError::Absent { .. }) => EngineReport::Absent,
        Err(SearchError::Denied { .. }) => EngineReport::Denied { remedy: super::ACCESS_REMEDY },
        Err(error @ SearchError::Remote { .. }) => {
            EngineReport::Refused { cause: error.to_string() }
        }
    }
}

impl Engine {
    pub(in crate::runtime::container) async fn report(&self) -> EngineReport {
        match timeout(REPORT_TIMEOUT, self.describe()).await {
            Ok(Ok(description)) => EngineReport::Working(description),
            Ok(Err(EngineError::Missing(cause) | EngineError::Reported(cause))) => {
                EngineReport::Refused { cause }
            }
            Ok(Err(EngineError::NoResponse(_))) | Err(_) => EngineReport::Silent,
        }
    }

    async fn describe(&self) -> Result<EngineDescription, EngineError> {
        let version = self.negotiate().await?;
        let system: SystemDescription = self.get("/info").await?;
        let name = match self.podman_version().await? {
            Some(podman) => format!("Podman {podman}"),
            None => format!("Docker {}", system.server_version),
        };

        Ok(EngineDescription {
            name,
            socket: self.socket.display().to_string(),
            api_version: version.to_string(),
            is_too_new: version > ApiVersion::NEWEST,
            warnings: system
                .warnings
                .iter()
                .flatten()
                .map(|it| super::one_line(it))
                .collect(),
        })
    }
}
