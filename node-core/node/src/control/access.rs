//! Current access token of the HTTP endpoint, and its replacement.
//!
//! Clients on this computer read the token from the node's data folder, and send it with each
//! request. It can be replaced while the node runs. The token for metrics is derived from it, and
//! so changes with it.

use std::{
    io,
    net::SocketAddr,
    path::{Path, PathBuf},
    sync::Arc,
};

use covey_os::{entropy, task::spawn_blocking};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::sync::watch;
use ts_rs::TS;

use super::{
    ApiResult, Control, ErrorCode, GetMetricsToken, ReplaceToken, Token,
    endpoint::{Endpoint, PersistedEndpoint},
};

/// Access token that replaced the former one.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct TokenReplaced {
    /// 64 hexadecimal digits.
    pub token: String,
}

/// Address of the metrics for Prometheus, with a token that reads only those.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct MetricsToken {
    pub url: String,
    /// 64 hexadecimal digits; valid until the access token is replaced.
    pub token: String,
}

/// Access token that an HTTP endpoint accepts now.
#[derive(Debug)]
pub(crate) struct CurrentToken {
    token: watch::Sender<Token>,
    /// Address at which the endpoint listens.
    address: SocketAddr,
    /// Data folder that stores the token. The lock also serializes concurrent replacements.
    data_dir: Mutex<Option<PathBuf>>,
}

impl CurrentToken {
    pub(crate) fn new(token: Token, address: SocketAddr) -> Self {
        Self { token: watch::Sender::new(token), address, data_dir: Mutex::new(None) }
    }

    /// Sets the folder in which future tokens are saved. Until then, they exist only in memory.
    pub(crate) fn store_in(&self, data_dir: &Path) {
        *self.data_dir.lock() = Some(data_dir.to_owned());
    }

    pub(crate) fn get(&self) -> Token {
        *self.token.borrow()
    }

    /// Returns `true` if `text` is the current token.
    pub(crate) fn is(&self, text: &str) -> bool {
        self.get().is(text)
    }

    /// Returns a future that completes at the first replacement after this call.
    pub(crate) fn replaced(&self) -> impl Future<Output = ()> + Send + use<> {
        let mut token = self.token.subscribe();
        async move {
            // An error means that the endpoint was dropped, which ends its token as well.
            let _ = token.changed().await;
        }
    }

    /// Stores `token`, and then accepts no other. After an error the former token stays valid.
    fn replace(&self, token: Token) -> io::Result<()> {
        let data_dir = self.data_dir.lock();
        if let Some(data_dir) = data_dir.as_deref() {
            // First write the file that is read at startup. If we crash between the two writes, the
            // node then restarts with the new token rather than the revoked one.
            PersistedEndpoint::new(self.address.port(), token).write(data_dir)?;
            Endpoint::new(self.address, token).write(data_dir)?;
        }

        // The lock is held until here, so that the accepted token is always the one last written.
        self.token.send_replace(token);
        drop(data_dir);
        Ok(())
    }
}

pub(super) async fn replace(control: &Control, _: ReplaceToken) -> ApiResult<TokenReplaced> {
    let current = current_token(control)?;
    let bytes =
        entropy::bytes().map_err(|error| ErrorCode::Unavailable { reason: error.to_string() })?;
    let token = Token::new(bytes);

    match spawn_blocking(move || current.replace(token)).await {
        Ok(Ok(())) => {}
        Ok(Err(error)) => return Err(ErrorCode::ReadOnly { reason: error.to_string() }.into()),
        Err(error) => return Err(ErrorCode::Unavailable { reason: error.to_string() }.into()),
    }

    tracing::info!("access token replaced");
    Ok(TokenReplaced { token: token.reveal() })
}

pub(super) async fn metrics_token(
    control: &Control,
    _: GetMetricsToken,
) -> ApiResult<MetricsToken> {
    let current = current_token(control)?;
    let url = format!("http://{}/metrics", current.address);
    Ok(MetricsToken { url, token: current.get().for_metrics().reveal() })
}

fn current_token(control: &Control) -> ApiResult<Arc<CurrentToken>> {
    let Some(current) = control.token.lock().clone() else {
        let reason = "the panel is not open yet".to_owned();
        return Err(ErrorCode::Unavailable { reason }.into());
    };

    Ok(current)
}
