//! Addresses that open the panel once, for browsers that a program starts: all users of a computer can
//! read command lines, which therefore contain no token.

use std::{collections::VecDeque, time::Duration};

use axum::{
    Json,
    extract::{Path, State},
    http::StatusCode,
    response::{IntoResponse as _, Redirect, Response},
};
use parking_lot::Mutex;
use tokio::time::Instant;

use super::HttpContext;

/// Codes of addresses that were not opened yet, with the time of their creation.
#[derive(Debug, Default)]
pub(super) struct LoginCodes(Mutex<VecDeque<(String, Instant)>>);

impl LoginCodes {
    /// Time in which a busy computer starts a browser.
    const VALIDITY: Duration = Duration::from_mins(1);
    /// Maximum number of codes: more browsers than a person opens at a time. The oldest makes room.
    const CAPACITY: usize = 16;

    fn add(&self, code: String) {
        let mut codes = self.0.lock();
        if codes.len() == Self::CAPACITY {
            codes.pop_front();
        }
        codes.push_back((code, Instant::now()));
    }

    /// Returns `true` for a valid code, which is void from then on.
    fn redeem(&self, code: &str) -> bool {
        let mut codes = self.0.lock();
        codes.retain(|(_, added)| added.elapsed() < Self::VALIDITY);
        let found = codes.iter().position(|(known, _)| known == code);
        found.and_then(|place| codes.remove(place)).is_some()
    }
}

/// Adds the code of an address, which the client has chosen at random.
pub(super) async fn add(State(shared): HttpContext, Path(code): Path<String>) -> Json<()> {
    shared.logins.add(code);
    Json(())
}

/// Leads a browser to the panel, with the token.
pub(super) async fn open(State(shared): HttpContext, Path(code): Path<String>) -> Response {
    if shared.logins.redeem(&code) {
        return Redirect::to(&format!("/#token={}", shared.token.reveal())).into_response();
    }
    let text = "This address has opened the panel before, or is too old. For a new one, run \
                `covey open`.\n";
    (StatusCode::GONE, text).into_response()
}
