//! Single-use login links, for browsers that a program such as `covey open` starts.
//!
//! All users of a computer can read the browser's command line, so the link must not contain the
//! node's token. The program registers a random code instead, and the browser exchanges that code
//! for the token, once. On Linux the link also works only for the user who runs the node.

use std::{collections::VecDeque, net::SocketAddr, time::Duration};

use axum::{
    Extension, Json,
    extract::{Path, State},
    http::StatusCode,
    response::{IntoResponse as _, Redirect, Response},
};
use covey_os::{sockets, task::spawn_blocking};
use parking_lot::Mutex;
use tokio::time::Instant;

use super::HttpContext;
use crate::control::Token;

/// Codes of the login links that have not been opened yet, oldest first.
#[derive(Debug, Default)]
pub(super) struct LoginCodes {
    pending: Mutex<VecDeque<PendingLogin>>,
}

#[derive(Debug)]
struct PendingLogin {
    /// The code in its stored form; see `hash_with_token`.
    code: String,
    added_at: Instant,
}

/// Address of the socket from which a request came.
#[derive(Clone, Copy, Debug)]
pub(super) struct ClientSocket(pub(super) Option<SocketAddr>);

impl ClientSocket {
    /// Returns `true` if this connection to our `port` comes from the same OS user as the one who
    /// runs the node. Only Linux can tell; on other systems every client passes.
    async fn is_same_user(self, port: u16) -> bool {
        if !cfg!(target_os = "linux") {
            return true;
        }

        let Self(Some(address)) = self else { return false };

        // A client whose owner cannot be determined is refused.
        let lookup = spawn_blocking(move || sockets::is_own_client(address, port)).await;
        matches!(lookup, Ok(Ok(true)))
    }
}

impl LoginCodes {
    /// Lifetime of a code; long enough for a busy computer to start a browser.
    const VALIDITY: Duration = Duration::from_mins(1);
    /// Maximum number of codes, which exceeds the browsers that a person opens at once. The oldest
    /// code is dropped first.
    const CAPACITY: usize = 16;

    fn add(&self, code: String) {
        let mut pending = self.pending.lock();
        if pending.len() == Self::CAPACITY {
            pending.pop_front();
        }
        pending.push_back(PendingLogin { code, added_at: Instant::now() });
    }

    fn contains(&self, code: &str) -> bool {
        self.pending.lock().iter().any(|login| login.code == code)
    }

    /// Consumes a code; returns `true` if the code was valid.
    fn redeem(&self, code: &str) -> bool {
        let mut pending = self.pending.lock();
        pending.retain(|login| login.added_at.elapsed() < Self::VALIDITY);

        let Some(index) = pending.iter().position(|login| login.code == code) else {
            return false;
        };
        pending.remove(index);
        true
    }
}

/// Returns the stored form of a code: its hash together with the token. A code that was added
/// before the token was replaced therefore cannot be exchanged for the new token.
fn hash_with_token(token: Token, code: &str) -> String {
    blake3::hash(format!("{} {code}", token.reveal()).as_bytes()).to_string()
}

/// Registers the code for a new login link. The client has chosen the code at random.
pub(super) async fn add(State(shared): HttpContext, Path(code): Path<String>) -> Json<()> {
    shared.logins.add(hash_with_token(shared.token.get(), &code));
    Json(())
}

/// Redirects a browser with a valid code to the panel, and passes the token in the fragment.
pub(super) async fn open(
    State(shared): HttpContext,
    Extension(client): Extension<ClientSocket>,
    Path(code): Path<String>,
) -> Response {
    let token = shared.token.get();
    let code = hash_with_token(token, &code);
    let is_known = shared.logins.contains(&code);

    // The user is checked before the code is consumed, so that another user cannot use it up.
    if is_known && !client.is_same_user(shared.address.port()).await {
        let text = "This address works only for the user who runs Covey. Open the address that \
                    `covey open` prints in a terminal.\n";
        return (StatusCode::FORBIDDEN, text).into_response();
    }

    if is_known && shared.logins.redeem(&code) {
        return Redirect::to(&format!("/#token={}", token.reveal())).into_response();
    }

    let text = "This link was already used, or has expired. For a new link, run `covey open`.\n";
    (StatusCode::GONE, text).into_response()
}
