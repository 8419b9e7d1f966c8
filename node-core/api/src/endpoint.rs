//! The *endpoint file*, through which a client finds a running node.
//!
//! `control.json` exists in the data folder while the node runs, and holds its address and token.

use std::{
    fs,
    io::{self, IsTerminal as _, Read as _},
    net::SocketAddr,
    path::{Path, PathBuf},
};

use covey_os::{folder, profile, volume};
use serde::{Deserialize, Serialize};

use crate::Token;

/// Address and token of a node's control interface.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Endpoint {
    /// `http://127.0.0.1:PORT`.
    pub url: String,
    /// Access token.
    pub token: String,
    /// Process id of the node.
    pub pid: u32,
}

/// Endpoint file of a running node; removed on drop.
#[derive(Debug)]
pub struct EndpointFile {
    path: PathBuf,
    endpoint: Endpoint,
}

impl Endpoint {
    /// File name in the data folder.
    pub const FILE: &str = "control.json";

    /// Describes an endpoint of this process.
    #[must_use]
    pub fn new(address: SocketAddr, token: Token) -> Self {
        Self { url: format!("http://{address}"), token: token.reveal(), pid: std::process::id() }
    }

    /// Writes the file alone, as needed after the token was replaced. See [`Self::write_to`].
    ///
    /// # Errors
    ///
    /// I/O errors.
    pub fn write(&self, data_dir: &Path) -> io::Result<()> {
        let json = serde_json::to_vec_pretty(self)?;
        volume::replace_private(&data_dir.join(Self::FILE), &json)
    }

    /// Writes the file, readable by this user only, and replaces a file left by a crash. A second
    /// file gives agents and jobs the address without the token.
    ///
    /// # Errors
    ///
    /// I/O errors.
    pub fn write_to(self, data_dir: &Path) -> io::Result<EndpointFile> {
        folder::create_private(&profile::public_folder(data_dir))?;
        volume::replace_private(&profile::address_file(data_dir), self.url.as_bytes())?;

        self.write(data_dir)?;
        Ok(EndpointFile { path: data_dir.join(Self::FILE), endpoint: self })
    }

    /// Reads the file; returns `None` if the file does not exist.
    ///
    /// # Errors
    ///
    /// I/O errors, or an invalid file.
    pub fn find(data_dir: &Path) -> io::Result<Option<Self>> {
        /// Limit in bytes. Root reads this file too, and its owner could make it fill the memory.
        const MAX_LEN: u64 = 4 << 10;

        match volume::open_regular(&data_dir.join(Self::FILE)) {
            Ok(file) => Ok(Some(serde_json::from_str(&io::read_to_string(file.take(MAX_LEN))?)?)),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Returns the URL of the panel. The token is in the fragment, which browsers never send.
    #[must_use]
    pub fn panel(&self) -> String {
        format!("{}/#token={}", self.url, self.token)
    }

    /// Returns the URL of the panel for standard output. Only a terminal gets the token, because
    /// redirected output may end up in a system log.
    #[must_use]
    pub fn printable_panel(&self) -> String {
        if io::stdout().is_terminal() {
            self.panel()
        } else {
            self.url.clone()
        }
    }
}

impl EndpointFile {
    /// Returns the endpoint as written at startup. The token may have been replaced since.
    #[must_use]
    pub fn endpoint(&self) -> &Endpoint {
        &self.endpoint
    }
}

impl Drop for EndpointFile {
    fn drop(&mut self) {
        // Another node may have started in this folder meanwhile. Don't delete its file.
        let data_dir = self.path.parent().unwrap_or(Path::new("."));
        let is_own_file = matches!(
            Endpoint::find(data_dir),
            Ok(Some(found)) if found.pid == self.endpoint.pid && found.url == self.endpoint.url
        );

        if is_own_file && let Err(error) = fs::remove_file(&self.path) {
            tracing::warn!(%error, "cannot remove the control file");
        }
    }
}
