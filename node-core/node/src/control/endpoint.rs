//! Files in the data folder that describe the control interface.
//!
//! The file of an [`Endpoint`] exists only while the node runs. `panel.json` keeps the port and the
//! token across restarts, so that an open panel can reconnect.

use std::{fs, io, path::Path};

use covey_api::Token;
pub use covey_api::{Endpoint, EndpointFile};
use covey_os::volume;
use serde::{Deserialize, Serialize};

/// Port and token that the panel keeps across restarts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct PersistedEndpoint {
    pub(crate) port: u16,
    token: String,
}

impl PersistedEndpoint {
    const FILE: &str = "panel.json";

    pub(crate) fn new(port: u16, token: Token) -> Self {
        Self { port, token: token.reveal() }
    }

    /// Returns the persistent port and token; `None` if the file is missing or invalid.
    pub(crate) fn read(data_dir: &Path) -> Option<(Self, Token)> {
        let json = fs::read(data_dir.join(Self::FILE)).ok()?;
        let persisted: Self = serde_json::from_slice(&json).ok()?;
        let token = Token::read(&persisted.token)?;
        Some((persisted, token))
    }

    pub(crate) fn write(&self, data_dir: &Path) -> io::Result<()> {
        let json = serde_json::to_vec_pretty(self)?;
        volume::replace_private(&data_dir.join(Self::FILE), &json)
    }
}
