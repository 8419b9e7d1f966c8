//! Verdict and schedule of the probes of one port. The module does no I/O and reads no clock.

use std::{
    net::SocketAddr,
    time::{Duration, Instant},
};

use covey_types::{
    Wall,
    agent::probe::{
        AnswerKind, FAILURES, INTERVAL, ProbeAnswer, ProbeState, ProbeStatus, RETRY_INTERVAL,
        TIMEOUT,
    },
};

use crate::probe::LatestResponses;

/// Time for the first good answer. Apps answer with errors while they load or migrate their data.
const START_TIME: Duration = Duration::from_mins(2);
/// Time that the failures must span, so that a reload of an app raises no alarm.
const MIN_OUTAGE: Duration = Duration::from_secs(20);
/// Interval while a service is down, or its clients get errors.
const TROUBLE_INTERVAL: Duration = Duration::from_secs(15);
/// Interval after status 401 or 403. By default, fail2ban bans at five in ten minutes.
const REFUSED_INTERVAL: Duration = Duration::from_secs(152);
/// Timeout after that interval. Silence then decides at once: retries would take until after the
/// third minute, and their late answers could cause a ban.
const REFUSED_TIMEOUT: Duration = Duration::from_secs(24);

/// Returns the interval at which to look for a server, `age` after the start of its service.
pub(super) fn search_interval(age: Duration) -> Duration {
    (age / 4).clamp(Duration::from_secs(1), INTERVAL)
}

/// Finished probe.
#[derive(Clone, Copy, Debug)]
pub(super) struct ProbeResult {
    /// `None` if this computer cannot probe the port.
    pub(super) answer: Option<ProbeAnswer>,
    /// `true` if a socket is known to listen at the port.
    pub(super) is_listening: bool,
    /// Start of the probe.
    pub(super) at: Instant,
    pub(super) wall: Wall,
}

/// Probes of one port since its service became ready.
#[derive(Clone, Debug)]
pub(super) struct PortTracker {
    pub(super) status: ProbeStatus,
    /// Addresses of the port at the latest probe.
    pub(super) addresses: Vec<SocketAddr>,
    /// `true` if only its number suggests that the port speaks HTTP.
    pub(super) is_guess: bool,
    pub(super) has_passed: bool,
    /// `true` if the server may count requests as failed logins. It gets empty connections instead.
    pub(super) may_ban: bool,
    /// `true` once the server has closed an empty connection.
    has_closed: bool,
    /// Start timeout of the agent, which applies while the port is still closed.
    start_timeout: Duration,
    probed_at: Option<Instant>,
    /// Start of the current run of failures, and its length.
    failures: Option<(Instant, u32)>,
}

impl PortTracker {
    pub(super) fn new(status: ProbeStatus, is_guess: bool, start_timeout: Duration) -> Self {
        Self {
            status,
            addresses: Vec::new(),
            is_guess,
            has_passed: false,
            may_ban: false,
            has_closed: false,
            start_timeout,
            probed_at: None,
            failures: None,
        }
    }

    /// Returns `true` if the next probe should begin. `clients` got their responses from this port.
    pub(super) fn is_due(&self, now: Instant, clients: LatestResponses) -> bool {
        let Some(last) = self.probed_at else { return true };
        let failing_for = self.failures.map_or(Duration::ZERO, |(first, _)| last - first);

        let due = match self.status.state {
            ProbeState::Pending if self.status.expected.is_none() => {
                last + search_interval(failing_for * 4)
            }
            ProbeState::Pending => last + search_interval(failing_for).min(RETRY_INTERVAL),
            ProbeState::Failing => last + RETRY_INTERVAL,
            ProbeState::Down => last + TROUBLE_INTERVAL,
            ProbeState::NotChecked => last + INTERVAL,
            ProbeState::Up if self.is_refused() => last + REFUSED_INTERVAL,
            ProbeState::Up if self.status.answer == Some(ProbeAnswer::CountedLogin) => {
                last + RETRY_INTERVAL
            }
            ProbeState::Up if clients.failure > Some(last) => last + TROUBLE_INTERVAL,
            ProbeState::Up => clients.success.map_or(last, |success| success.max(last)) + INTERVAL,
        };
        now >= due
    }

    fn is_refused(&self) -> bool {
        self.status.path.is_some()
            && matches!(self.status.answer, Some(ProbeAnswer::Status(401 | 403)))
    }

    /// Returns the timeout of the next request. The decisive ones allow for a busy computer.
    pub(super) fn timeout(&self) -> Duration {
        if self.is_refused() {
            return REFUSED_TIMEOUT;
        }

        let is_decisive = self.failures.is_some_and(|(_, count)| count >= FAILURES - 1);
        if is_decisive { TIMEOUT * 2 } else { TIMEOUT }
    }

    /// Makes a missing start page the standard, if that is the latest answer. Errors stay failures.
    pub(super) fn relearn(&mut self) {
        if self.status.answer.and_then(ProbeAnswer::kind) == Some(AnswerKind::NoPage)
            && self.status.path.as_deref() == Some("/")
        {
            self.status.expected = Some(AnswerKind::NoPage);
        }
    }

    /// Judges the result of a probe.
    pub(super) fn record(&mut self, mut result: ProbeResult) {
        // Some port forwarders never pass the end of an empty connection on.
        if self.may_ban && !self.has_closed {
            self.has_closed = result.answer == Some(ProbeAnswer::Listening);
            if result.answer == Some(ProbeAnswer::Silence) {
                result.answer = Some(ProbeAnswer::Listening);
            }
        }

        let was_refused = self.is_refused();
        self.probed_at = Some(result.at);
        let previous = std::mem::replace(&mut self.status.answer, result.answer);
        let Some(answer) = result.answer else {
            self.failures = None;
            return self.enter(ProbeState::NotChecked, result.wall);
        };

        if was_refused && answer == ProbeAnswer::Silence {
            self.failures = Some((result.at, FAILURES));
            return self.enter(ProbeState::Down, result.wall);
        }

        // A path that a person has chosen must exist, or a typo would pass for a working service.
        let is_chosen = self.status.path.as_deref().is_some_and(|path| path != "/");
        let expected = if is_chosen {
            Some(AnswerKind::Page)
        } else {
            self.status.expected
        };
        if !answer.passes(expected) {
            return self.record_failure(answer, result);
        }

        let may_ban = matches!(
            (previous, answer),
            (_, ProbeAnswer::CountedLogin)
                | (Some(ProbeAnswer::Status(401)), ProbeAnswer::Status(403 | 429))
        );
        if may_ban {
            tracing::info!(port = %self.status.target, "server may count probes as failed logins; sending no more");
            self.may_ban = true;
            self.status.path = None;
        }

        // An open port says nothing about the page, which another computer may be able to request.
        if answer != ProbeAnswer::Listening || self.status.expected.is_none() {
            self.status.expected = answer.kind();
        }
        self.has_passed = true;
        self.failures = None;
        self.enter(ProbeState::Up, result.wall);
    }

    fn record_failure(&mut self, answer: ProbeAnswer, result: ProbeResult) {
        let (first, earlier) = self.failures.unwrap_or((result.at, 0));
        let count = earlier.saturating_add(1);
        self.failures = Some((first, count));

        let patience = if self.has_passed {
            MIN_OUTAGE
        } else if answer == ProbeAnswer::Closed {
            START_TIME.max(self.start_timeout)
        } else {
            START_TIME
        };
        let is_lasting = count >= FAILURES && result.at - first >= patience;

        self.is_guess &= !matches!(answer, ProbeAnswer::Status(_));
        let is_other_protocol =
            answer == ProbeAnswer::NotHttp || (self.is_guess && is_lasting && result.is_listening);
        if is_other_protocol && self.status.expected <= Some(AnswerKind::Listener) {
            tracing::info!(port = %self.status.target, "port does not speak HTTP; sending no more probes");
            self.status.path = None;
            let answer = result.is_listening.then_some(ProbeAnswer::Listening);
            return self.record(ProbeResult { answer, ..result });
        }

        if is_lasting && self.status.expected.is_some() {
            self.enter(ProbeState::Down, self.status.since);
        } else if is_lasting {
            self.enter(ProbeState::NotChecked, result.wall);
        } else if self.has_passed {
            self.enter(ProbeState::Failing, result.wall);
        }
    }

    fn enter(&mut self, state: ProbeState, since: Wall) {
        if self.status.state == state {
            return;
        }

        if state == ProbeState::Down || self.status.state == ProbeState::Down {
            tracing::info!(?state, probe = %self.status, "verdict of the probe has changed");
        }
        self.status.state = state;
        self.status.since = since;
    }
}

#[cfg(test)]
mod tests {
    use covey_types::agent::probe::ProbeTarget;

    use super::*;

    const PAGE: ProbeAnswer = ProbeAnswer::Status(200);

    /// Tracker with a simulated clock.
    struct Timeline {
        tracker: PortTracker,
        start: Instant,
        second: u64,
        requests: u32,
    }

    impl Timeline {
        fn new(expected: Option<AnswerKind>) -> Self {
            let status = ProbeStatus {
                target: ProbeTarget { name: "web".to_owned(), port: Some(80) },
                path: Some("/".to_owned()),
                expected,
                answer: None,
                state: ProbeState::Pending,
                since: Wall(0),
            };
            let tracker = PortTracker::new(status, true, Duration::from_mins(5));
            Self { tracker, start: Instant::now(), second: 0, requests: 0 }
        }

        /// Lets the server give `answer` for some time, and returns the verdict.
        fn run(&mut self, seconds: u64, answer: ProbeAnswer) -> ProbeState {
            let end = self.second + seconds;
            while self.second < end {
                let at = self.start + Duration::from_secs(self.second);
                let wall = Wall(self.second * 1_000);
                self.second += 1;
                if !self.tracker.is_due(at, LatestResponses::default()) {
                    continue;
                }

                let is_request = self.tracker.status.path.is_some();
                self.requests += u32::from(is_request);
                if answer == ProbeAnswer::Silence {
                    self.second += self.tracker.timeout().as_secs();
                }
                let is_listening = answer != ProbeAnswer::Closed;
                let is_hang = self.tracker.may_ban && answer == ProbeAnswer::Silence;
                let answer = Some(if is_request || is_hang {
                    answer
                } else {
                    ProbeAnswer::Listening
                });
                self.tracker.record(ProbeResult { answer, is_listening, at, wall });
            }
            self.tracker.status.state
        }
    }

    #[test]
    fn hang_errors_and_a_closed_port_are_down_since_their_first_probe() {
        for fault in [
            ProbeAnswer::Silence,
            ProbeAnswer::Status(500),
            ProbeAnswer::Status(404),
            ProbeAnswer::Closed,
        ] {
            let mut line = Timeline::new(None);
            line.run(1, PAGE);

            assert_eq!(line.run(75, fault), ProbeState::Down, "{fault}");
            assert!(line.second < 100, "{fault}: {}", line.second);
            assert_eq!(line.tracker.status.since, Wall(0) + INTERVAL);
            assert_eq!(line.run(15, PAGE), ProbeState::Up);
        }
    }

    #[test]
    fn hang_behind_a_login_is_down_within_three_minutes() {
        for (login, requests) in [(ProbeAnswer::Status(401), 2), (ProbeAnswer::CountedLogin, 1)] {
            let mut line = Timeline::new(None);
            line.run(10, login);

            assert_eq!(line.run(145, ProbeAnswer::Silence), ProbeState::Down, "{login}");
            assert!(line.second < 180, "{login}: {}", line.second);
            assert_eq!(line.requests, requests, "{login}");
            assert_eq!(line.run(1, ProbeAnswer::Silence), ProbeState::Down, "{login}");
            assert_eq!(line.run(15, login), ProbeState::Up, "{login}");
        }
    }

    #[test]
    fn server_that_never_closes_an_empty_connection_is_up() {
        let mut line = Timeline::new(None);
        line.run(1, ProbeAnswer::CountedLogin);

        assert_eq!(line.run(600, ProbeAnswer::Silence), ProbeState::Up);
    }

    #[test]
    fn kept_version_may_lack_its_start_page_but_not_fail() {
        for (status, verdict) in [(404, ProbeState::Up), (502, ProbeState::Down)] {
            let mut line = Timeline::new(Some(AnswerKind::Page));
            line.run(130, ProbeAnswer::Status(status));

            line.tracker.relearn();

            assert_eq!(line.run(20, ProbeAnswer::Status(status)), verdict);
        }
    }

    #[test]
    fn short_failure_is_no_outage() {
        let mut line = Timeline::new(None);
        line.run(50, PAGE);

        assert_eq!(line.run(18, ProbeAnswer::Status(503)), ProbeState::Failing);
        assert_eq!(line.run(5, PAGE), ProbeState::Up);
    }

    #[test]
    fn new_instance_has_time_and_is_down_only_if_an_earlier_one_worked() {
        let verdict = |expected, seconds, answer| Timeline::new(expected).run(seconds, answer);
        let page = Some(AnswerKind::Page);

        assert_eq!(verdict(page, 110, ProbeAnswer::Status(404)), ProbeState::Pending);
        assert_eq!(verdict(page, 290, ProbeAnswer::Closed), ProbeState::Pending);
        assert_eq!(verdict(page, 130, ProbeAnswer::Status(404)), ProbeState::Down);
        assert_eq!(verdict(None, 600, ProbeAnswer::Status(500)), ProbeState::NotChecked);
    }

    #[test]
    fn logins_and_other_protocols_get_few_requests() {
        for (answer, requests) in [
            (PAGE, 12),
            (ProbeAnswer::Status(401), 4),
            (ProbeAnswer::CountedLogin, 1),
            (ProbeAnswer::NotHttp, 1),
        ] {
            let mut line = Timeline::new(None);

            assert_eq!(line.run(600, answer), ProbeState::Up, "{answer}");
            assert_eq!(line.requests, requests, "{answer}");
        }
    }

    #[test]
    fn served_clients_replace_a_probe_and_failed_clients_cause_one() {
        let mut line = Timeline::new(None);
        line.run(1, PAGE);
        let [soon, later] = [20, 60].map(|seconds| line.start + Duration::from_secs(seconds));
        let served = LatestResponses { success: Some(soon), failure: None };

        assert!(!line.tracker.is_due(later, served));
        assert!(
            line.tracker
                .is_due(soon, LatestResponses { failure: Some(soon), ..served })
        );
    }
}
