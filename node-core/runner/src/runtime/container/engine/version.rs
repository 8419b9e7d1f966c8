//! Negotiation of the version of the API.
//!
//! Each request names a version in its path, as in `/v1.47/info`, and the engine responds as that
//! version prescribes. The node picks the newest version that both sides know. It remembers the
//! result for each socket, and negotiates again when the engine refuses it, as after an upgrade.

use std::{collections::BTreeMap, fmt, path::PathBuf};

use bytes::Bytes;
use http_body_util::Full;
use hyper::Request;
use parking_lot::Mutex;
use serde_json::Value;
use tokio::time::timeout;

use super::{Engine, EngineError, PING_TIMEOUT, no_response, read};

/// Latest result of a negotiation, by socket.
static NEGOTIATED: Mutex<BTreeMap<PathBuf, ApiVersion>> = Mutex::new(BTreeMap::new());

/// Major and minor version of Docker's API, which Podman also offers.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::runtime::container) struct ApiVersion(pub(crate) u32, pub(crate) u32);

/// Versions that an engine states in its response to a ping.
#[derive(Debug)]
pub(super) struct Ping {
    /// Newest version of the API that the engine knows; `None` if it is missing or unreadable.
    newest: Option<ApiVersion>,
    /// Version of Podman; `None` for Docker.
    podman: Option<String>,
}

impl ApiVersion {
    /// Oldest supported version, that of Docker 20.10 and Podman 4.3.
    const OLDEST: Self = Self(1, 41);
    /// Newest version whose changes were compared with the requests of the node: Docker 29.7. Before
    /// raising it, read Docker's "Engine API version history" for fields that are dropped or
    /// ignored.
    pub(super) const NEWEST: Self = Self(1, 55);

    fn parse(text: &str) -> Option<Self> {
        let (major, minor) = text.split_once('.')?;
        Some(Self(major.parse().ok()?, minor.parse().ok()?))
    }

    /// Returns `path` in this version. Podman's own routes have a version already.
    pub(in crate::runtime::container) fn path(self, path: &str) -> String {
        if path.starts_with("/v4.0.0/libpod/") {
            path.to_owned()
        } else {
            format!("/v{self}{path}")
        }
    }
}

impl fmt::Display for ApiVersion {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}.{}", self.0, self.1)
    }
}

impl Engine {
    /// Returns the version of the latest negotiation, or negotiates the first one.
    pub(in crate::runtime::container) async fn version(&self) -> Result<ApiVersion, EngineError> {
        let known = NEGOTIATED.lock().get(&self.socket).copied();
        match known {
            Some(version) => Ok(version),
            None => self.negotiate().await,
        }
    }

    /// Asks the engine for its versions, and picks one for all further requests.
    ///
    /// # Errors
    ///
    /// [`EngineError::Reported`], with the remedy, if the engine is too old.
    pub(in crate::runtime::container) async fn negotiate(&self) -> Result<ApiVersion, EngineError> {
        // Boxed, because the future of every request contains this one.
        let version = Box::pin(self.pick_version()).await?;

        if NEGOTIATED.lock().insert(self.socket.clone(), version) != Some(version) {
            tracing::debug!(%version, "negotiated the version of the engine's API");
        }
        Ok(version)
    }

    /// Returns the version of Podman; `None` for Docker.
    pub(in crate::runtime::container) async fn podman_version(
        &self,
    ) -> Result<Option<String>, EngineError> {
        let ping = timeout(PING_TIMEOUT, self.ping()).await.map_err(no_response)??;
        Ok(ping.podman)
    }

    /// Sends the one request that needs no version.
    pub(super) async fn ping(&self) -> Result<Ping, EngineError> {
        let response = self.transmit(Request::get("/_ping"), Full::new(Bytes::new())).await?;

        let header = |name: &str| response.headers().get(name)?.to_str().ok();
        Ok(Ping {
            newest: header("api-version").and_then(ApiVersion::parse),
            podman: header("libpod-api-version").map(str::to_owned),
        })
    }

    async fn pick_version(&self) -> Result<ApiVersion, EngineError> {
        let ping = self.ping().await?;
        let Some(newest) = ping.newest.filter(|version| *version >= ApiVersion::OLDEST) else {
            return Err(ping.refusal());
        };
        if newest <= ApiVersion::NEWEST {
            return Ok(newest);
        }

        // A later engine may have dropped all versions that the node knows. Its oldest one is then
        // the closest, and the node tries that, because a refusal would keep every stack down.
        let request = Request::get(newest.path("/version"));
        let body = read(self.transmit(request, Full::new(Bytes::new())).await?).await?;
        let description: Value = serde_json::from_slice(&body).map_err(no_response)?;
        let oldest = description.get("MinAPIVersion").and_then(Value::as_str);

        let oldest = oldest.and_then(ApiVersion::parse).unwrap_or(ApiVersion::OLDEST);
        Ok(oldest.max(ApiVersion::NEWEST))
    }
}

impl Ping {
    /// Returns the error for an engine that is too old.
    fn refusal(&self) -> EngineError {
        let found = self.newest.map_or_else(|| "unknown".to_owned(), |it| it.to_string());
        let (engine, oldest) = match self.podman {
            Some(_) => ("Podman", "4.3"),
            None => ("Docker", "20.10"),
        };

        EngineError::Reported(format!(
            "{engine} on this computer is too old (API version {found}); install {engine} {oldest} \
             or later"
        ))
    }
}

/// Returns `true` for Docker's refusal of a version, such as "client version 1.41 is too old".
/// Docker has executed nothing then. Podman accepts every version.
pub(super) fn is_version_refusal(error: &EngineError) -> bool {
    matches!(error, EngineError::Reported(text) if text.starts_with("client version "))
}
