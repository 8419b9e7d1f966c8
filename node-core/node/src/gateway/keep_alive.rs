//! Decides whether a request that cannot be repeated, such as a `POST`, may reuse a connection.
//!
//! A server may close an idle connection at any moment (RFC 9112, section 9.5). A request that
//! crosses with the close fails, and nobody can tell whether the server has acted on it. Such a
//! request therefore gets a new connection, unless both of these hold:
//!
//! - The connection is *fresh*: its previous request succeeded, and was sent a moment ago. Counted
//!   from the sending, that time includes any delay of a tunnel or of this node.
//! - The server has passed a *probe*, and has broken no fresh connection. The probe leaves one
//!   connection idle for longer than any is fresh. The server must keep it open, and must answer a
//!   new connection meanwhile, which a single-threaded server does not.
//!
//! A server also closes its connections when its instance stops, which another node learns too
//! late. A tunnel is therefore reused only briefly, and the stop waits for that time.

use std::{sync::Arc, time::Duration};

use axum::{
    body::Body,
    http::{Response, StatusCode, header},
};
use covey_os::task::TaskSet;
use hyper::client::conn::http1::SendRequest;
use parking_lot::Mutex;
use tokio::time::{Instant, sleep};

use super::connections::HttpConnection;

/// Time for which a connection is fresh: a twentieth of the shortest common keep-alive timeout,
/// that of Gunicorn. Rarer or slower requests hardly notice the cost of a new connection.
const FRESH_TIME: Duration = Duration::from_millis(100);
/// Age up to which a tunnel carries requests that cannot be repeated.
const TUNNEL_REUSE_TIME: Duration = Duration::from_millis(100);
/// Least time between the opening of a tunnel and the stop of the program: [`TUNNEL_REUSE_TIME`],
/// and a margin for the last request.
pub(super) const STOP_DELAY: Duration = Duration::from_millis(150);
/// Length of a probe, in multiples of [`FRESH_TIME`].
const PROBE_STEPS: u32 = 3;
/// Number of fresh connections that are given up before the first probe. A probe stalls a
/// single-threaded server, and a few requests would gain nothing from it.
const MISSES_BEFORE_PROBE: u32 = 64;
/// The same number after a failed probe, which may just have met a slow request.
const MISSES_BETWEEN_PROBES: u32 = 10_000;
/// A little less than the 40 ms by which Linux delays an acknowledgement.
const ACK_DELAY: Duration = Duration::from_millis(35);

/// What is known about the idle connections at one port of an instance; cheap to clone.
#[derive(Clone, Debug)]
pub(super) struct KeepAlive(Arc<Mutex<KeepAliveState>>);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum KeepAliveState {
    Unproven { misses_left: u32 },
    Probing { has_answered_another: bool },
    Reliable,
    Unreliable,
}

impl Default for KeepAlive {
    fn default() -> Self {
        Self(Arc::new(Mutex::new(KeepAliveState::Unproven { misses_left: MISSES_BEFORE_PROBE })))
    }
}

impl KeepAlive {
    /// Records the time between the head of a response and its body.
    ///
    /// A server without `TCP_NODELAY` waits for the acknowledgement of the head, which a relay such
    /// as Docker's delays on a reused connection. New connections are then much faster.
    pub(super) fn record_body_delay(&self, delay: Duration) {
        if delay < ACK_DELAY {
            return;
        }

        let mut state = self.0.lock();
        if *state == KeepAliveState::Reliable {
            *state = KeepAliveState::Unproven { misses_left: MISSES_BETWEEN_PROBES };
        }
    }

    /// Holds an idle connection, and records whether the server has passed the probe.
    async fn probe(self, idle: SendRequest<Body>) {
        // After a stall of this node, a single timer could fire before the close is read.
        for _ in 0..PROBE_STEPS {
            sleep(FRESH_TIME).await;
        }

        let mut state = self.0.lock();
        if let KeepAliveState::Probing { has_answered_another } = *state {
            *state = if has_answered_another && idle.is_ready() {
                KeepAliveState::Reliable
            } else {
                KeepAliveState::Unproven { misses_left: MISSES_BETWEEN_PROBES }
            };
        }
    }
}

impl HttpConnection {
    /// Returns this idle connection if a request that cannot be repeated may use it.
    ///
    /// Otherwise the connection serves as a probe, or is closed: a single-threaded server would not
    /// accept the request's new connection while this one is open.
    pub(super) fn if_reliable(self, now: Instant, tasks: &TaskSet) -> Option<Self> {
        if !self.is_fresh(now) {
            return None;
        }

        let mut state = self.keep_alive.0.lock();
        match &mut *state {
            KeepAliveState::Reliable => {
                drop(state);
                let may_be_stopping = self.is_remote && now - self.opened >= TUNNEL_REUSE_TIME;
                return (!may_be_stopping).then_some(self);
            }
            KeepAliveState::Unproven { misses_left: 0 } => {
                *state = KeepAliveState::Probing { has_answered_another: false };
                tasks.spawn(self.keep_alive.clone().probe(self.sender));
            }
            KeepAliveState::Unproven { misses_left } => *misses_left -= 1,
            KeepAliveState::Probing { .. } | KeepAliveState::Unreliable => {}
        }
        None
    }

    /// Records the response to the request that was sent at `sent_at`.
    pub(super) fn record_response<B>(&mut self, sent_at: Instant, response: &Response<B>) {
        if self.last_success.is_none()
            && let KeepAliveState::Probing { has_answered_another } = &mut *self.keep_alive.0.lock()
        {
            *has_answered_another = true;
        }

        // A server that has left a body unread takes it for the start of the next request.
        let status = response.status();
        if matches!(status, StatusCode::BAD_REQUEST | StatusCode::NOT_IMPLEMENTED)
            && let Some(option) = response.headers().get(header::CONNECTION)
            && option.as_bytes().eq_ignore_ascii_case(b"close")
        {
            self.record_break(sent_at);
        }

        // After an error, many servers close the connection without saying so.
        self.last_success = (status < StatusCode::BAD_REQUEST).then_some(sent_at);
    }

    /// Records that the server broke this connection under the request that was sent at `sent_at`.
    pub(super) fn record_break(&self, sent_at: Instant) {
        if self.is_fresh(sent_at) {
            *self.keep_alive.0.lock() = KeepAliveState::Unreliable;
        }
    }

    fn is_fresh(&self, now: Instant) -> bool {
        self.last_success.is_some_and(|sent_at| now - sent_at < FRESH_TIME)
    }
}
