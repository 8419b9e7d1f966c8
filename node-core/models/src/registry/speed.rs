//! Recent speed of a model on a server.
//!
//! Loading the model, reading a long prompt and concurrent requests only ever slow an answer down.
//! The best of the last answers therefore shows the speed of the server itself. BBR estimates a
//! bandwidth by the same windowed maximum (Cardwell et al., 2016).

use std::{collections::VecDeque, time::Duration};

use tokio::time::Instant;

/// Number of answers that count. A server that has become slow is noticed after this many.
const WINDOW_LEN: usize = 5;
/// Number of requests sent to a new server to measure it. One is not enough, because the first may
/// include loading the model.
const FIRST_TRIALS: u32 = 2;
/// Number of requests to other servers after which a server is measured again. A slow server
/// therefore gets 2 % of the requests.
const RETRIAL_REQUESTS: u32 = 50;
/// Pause after which earlier requests no longer count as demand. Ollama unloads a model by then.
const DEMAND_TIMEOUT: Duration = Duration::from_mins(5);
/// Time after an answer in which its model counts as loaded. The next probe of the server, and its
/// report, arrive within this time.
const LOADED_TIMEOUT: Duration = Duration::from_secs(25);

/// Reason to send a request to a server that is not known to be the best.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Trial {
    /// The server has not been measured.
    First,
    /// The measurement is old.
    Repeated,
}

/// Requests of this node to one model of one server.
#[derive(Clone, Debug, Default)]
pub(super) struct SpeedRecord {
    /// Time per token of the last answers, the oldest first.
    token_times: VecDeque<Duration>,
    /// Total number of requests. Failed ones count too; otherwise a server that always fails would
    /// never finish its first trials.
    requests: u32,
    /// Requests that went to other servers since the last request to this server.
    skipped: u32,
    /// Requests since the last pause of `DEMAND_TIMEOUT`.
    demand: u32,
    /// Start of the last request, or end of the last answer.
    used_at: Option<Instant>,
    /// End of the last answer with tokens.
    answered_at: Option<Instant>,
}

impl SpeedRecord {
    /// Counts a request to this server.
    pub(super) fn count_request(&mut self) {
        self.demand = self.demand().saturating_add(1);
        self.requests = self.requests.saturating_add(1);
        self.skipped = 0;
        self.used_at = Some(Instant::now());
    }

    /// Counts a request that went to another server.
    pub(super) fn count_skip(&mut self) {
        self.skipped = self.skipped.saturating_add(1);
    }

    /// Records an answer, whose output took `duration`.
    pub(super) fn record_answer(&mut self, output_tokens: u64, duration: Duration) {
        self.used_at = Some(Instant::now());
        self.answered_at = self.used_at;

        // A single token, such as the event of an error, shows no speed.
        let Ok(tokens @ 2..) = u32::try_from(output_tokens) else {
            return;
        };

        self.token_times.push_back(duration / tokens);
        if self.token_times.len() > WINDOW_LEN {
            self.token_times.pop_front();
        }
    }

    /// Returns the recent time per token; `None` without a measurement.
    pub(super) fn token_time(&self) -> Option<Duration> {
        self.token_times.iter().min().copied()
    }

    /// Like `token_time`, but `None` until at least two answers have been measured.
    pub(super) fn settled_token_time(&self) -> Option<Duration> {
        if self.token_times.len() > 1 {
            self.token_time()
        } else {
            None
        }
    }

    /// Returns the reason to measure the server, if any. The first trials are skipped if the speed
    /// `is_known` from the report of another member.
    pub(super) fn trial(&self, is_known: bool) -> Option<Trial> {
        if self.requests < FIRST_TRIALS && !is_known {
            Some(Trial::First)
        } else if self.skipped >= RETRIAL_REQUESTS {
            Some(Trial::Repeated)
        } else {
            None
        }
    }

    /// Returns the number of recent requests.
    pub(super) fn demand(&self) -> u32 {
        let is_recent = self.used_at.is_some_and(|at| at.elapsed() < DEMAND_TIMEOUT);
        if is_recent { self.demand } else { 0 }
    }

    /// Returns `true` if the server has answered so recently that the model is loaded.
    pub(super) fn is_loaded(&self) -> bool {
        self.answered_at.is_some_and(|at| at.elapsed() < LOADED_TIMEOUT)
    }
}
