//! Schedule and history of the checks of paths, without I/O.

use std::{collections::BTreeMap, time::Duration};

use covey_node_logic::{
    node::{PathCheck, PathListener, PathUse},
    records::{ClientPath, PathFault, PathReport, ReverseProxy},
};
use covey_types::{
    agent::probe::{AnswerKind, FAILURES, INTERVAL, ProbeAnswer},
    time::{Instant, Now},
};

/// Interval between the requests for a route that works. They add to the direct probes, so this is
/// the longest that still reports a fault within three minutes.
const ROUTE_INTERVAL: Duration = Duration::from_mins(2);
/// Interval between the requests for a route that begins to fail, so that a proxy has half a minute
/// to restart. A blocked port is checked as often, so that its repair shows soon.
const RETRY_INTERVAL: Duration = Duration::from_secs(15);
/// Answer of an app that distrusts its proxy or the host name, as Home Assistant and Nextcloud do.
const BAD_REQUEST: ProbeAnswer = ProbeAnswer::Status(400);
/// Interval for a route that has only ever given that answer. The app logs an error each time.
const BAD_REQUEST_INTERVAL: Duration = Duration::from_hours(1);
/// Time in which the direct probe notices a hanging agent: its interval and timeout, and a reserve.
const HANG_DETECTION_TIME: Duration = Duration::from_secs(75);
/// Time for which the history of a path is kept while the path is not checked.
const RETENTION: Duration = Duration::from_hours(7 * 24);

/// Result of one check.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PathOutcome {
    /// A client gets this answer.
    Answer(ProbeAnswer),
    /// The path fails as it would if the agent had just broken, which its direct probe will tell.
    Ambiguous,
    /// Nothing listens at the address, so no firewall is to blame.
    NotOffered,
    /// No computer could make the check.
    Unknown,
}

impl PathOutcome {
    /// Returns `true` if a route leads somewhere. A proxy answers 404 for names that it does not know.
    pub(super) fn proves_route(self) -> bool {
        matches!(self, Self::Answer(answer) if answer.passes(Some(AnswerKind::Page)) && answer != BAD_REQUEST)
    }
}

/// Histories of the paths through this computer.
#[derive(Debug, Default)]
pub(super) struct PathTracker {
    paths: BTreeMap<ClientPath, PathHistory>,
}

#[derive(Debug, Default)]
struct PathHistory {
    /// Entry in the latest plan.
    check: Option<PathCheck>,
    due: Instant,
    has_passed: bool,
    was_refused: bool,
    /// `true` if the latest check has passed or failed.
    is_current: bool,
    streak: Option<FailureStreak>,
}

/// Failed checks in a row.
#[derive(Clone, Copy, Debug)]
struct FailureStreak {
    start: Now,
    count: u32,
    answer: ProbeAnswer,
    is_confirmed: bool,
}

impl PathTracker {
    /// Replaces the plan, and returns the checks that are due.
    pub(super) fn plan(&mut self, now: Now, checks: Vec<PathCheck>) -> Vec<PathCheck> {
        self.paths.retain(|path, history| {
            if checks.iter().all(|check| check.path != *path) {
                history.check = None;
                history.interrupt();

                // One failed direct probe takes a path out of the plan, which does not repair it.
                if now.at >= history.due + INTERVAL {
                    history.streak = None;
                }
            }
            now.at < history.due + RETENTION
        });

        let mut due = Vec::new();
        for check in checks {
            // After a move, the gateway listens in place of Docker, whose ports bypass firewalls.
            let history = self.paths.entry(check.path.clone()).or_default();
            if history.check.as_ref() != Some(&check) || now.at >= history.due {
                history.check = Some(check.clone());
                due.push(check);
            }
        }
        due
    }

    /// Returns `true` if a route has ever answered with status 401 or 403.
    pub(super) fn was_refused(&self, path: &ClientPath) -> bool {
        self.paths.get(path).is_some_and(|history| history.was_refused)
    }

    /// Marks all results as outdated, because this computer's own network is in doubt.
    pub(super) fn interrupt(&mut self) {
        self.paths.values_mut().for_each(PathHistory::interrupt);
    }

    /// Records the outcome of a check that began at `now`.
    pub(super) fn record(&mut self, now: Now, path: &ClientPath, outcome: PathOutcome) {
        let Some(history) = self.paths.get_mut(path) else {
            return;
        };

        let had_fault = history.fault().is_some();
        history.record(now, outcome);
        history.due = now.at + history.interval(path);

        let ClientPath { agent, address, route } = path;
        tracing::debug!(%agent, %address, ?route, ?outcome, "path checked");
        match (had_fault, history.fault().is_some()) {
            (false, true) => tracing::warn!(%agent, port = address.port(), ?outcome, "path fails"),
            (true, false) => tracing::info!(%agent, port = address.port(), "path no longer fails"),
            _ => {}
        }
    }

    /// Returns the report for the members, without the commands for the firewall.
    pub(super) fn report(&self) -> PathReport {
        let is_reached = self.paths.iter().any(|(path, history)| {
            path.route.is_none() && history.is_current && history.streak.is_none()
        });
        let faults = self.paths.values().filter_map(PathHistory::fault).collect();
        PathReport { faults, is_reached, firewall_commands: String::new() }
    }
}

impl PathHistory {
    fn record(&mut self, now: Now, outcome: PathOutcome) {
        let (answer, patience) = match outcome {
            PathOutcome::Answer(answer) => (answer, Duration::ZERO),
            PathOutcome::Ambiguous => (ProbeAnswer::Silence, HANG_DETECTION_TIME),
            PathOutcome::NotOffered => {
                self.streak = None;
                return self.interrupt();
            }
            PathOutcome::Unknown => return self.interrupt(),
        };
        self.is_current = true;
        self.was_refused |=
            matches!(answer, ProbeAnswer::Status(401 | 403) | ProbeAnswer::CountedLogin);

        let expected = self.check.as_ref().and_then(|check| check.expected);
        if answer.passes(expected) && answer != BAD_REQUEST {
            self.has_passed = true;
            self.streak = None;
            return;
        }

        let streak = self.streak.get_or_insert(FailureStreak {
            start: now,
            count: 0,
            answer,
            is_confirmed: false,
        });
        streak.count = streak.count.saturating_add(1);
        streak.answer = answer;
        streak.is_confirmed |=
            streak.count >= FAILURES && now.at.since(streak.start.at) >= patience;
    }

    /// Keeps only a confirmed fault, so that a prober's sleep neither raises nor ends a problem.
    fn interrupt(&mut self) {
        self.is_current = false;
        self.streak = self.streak.filter(|streak| streak.is_confirmed);
    }

    fn interval(&self, path: &ClientPath) -> Duration {
        let is_suspect = self.streak.is_some_and(|streak| !streak.is_confirmed);
        let has_fault = self.fault().is_some();

        match &path.route {
            Some(_) if is_suspect => RETRY_INTERVAL,
            Some(route) if has_fault || route.proxy == ReverseProxy::Gateway => INTERVAL,
            Some(_) if self.streak.is_some_and(|it| it.answer == BAD_REQUEST) => {
                BAD_REQUEST_INTERVAL
            }
            Some(_) => ROUTE_INTERVAL,
            None if is_suspect => Duration::ZERO,
            None if has_fault || !self.is_current => RETRY_INTERVAL,
            None => INTERVAL,
        }
    }

    fn fault(&self) -> Option<PathFault> {
        let PathCheck { path, usage, listener, expected, .. } = self.check.as_ref()?;
        let streak = self.streak.filter(|streak| streak.is_confirmed)?;

        // A route that has never worked may be misread, and such a port may be closed on purpose.
        let has_worked = expected.is_some() || (path.route.is_none() && self.has_passed);
        if !has_worked && (path.route.is_some() || *usage == PathUse::Optional) {
            return None;
        }

        Some(PathFault {
            path: path.clone(),
            answer: streak.answer,
            since: streak.start.wall,
            is_outage: *usage == PathUse::Floating || (*usage == PathUse::Main && has_worked),
            is_stale: !self.is_current,
            is_taken: *listener == PathListener::Foreign,
        })
    }
}

#[cfg(test)]
mod tests {
    use covey_node_logic::records::ProxyRoute;
    use covey_types::{Name, Wall};

    use super::*;

    const OPEN: PathOutcome = PathOutcome::Answer(ProbeAnswer::Listening);
    const SILENT: PathOutcome = PathOutcome::Answer(ProbeAnswer::Silence);

    #[test]
    fn blocked_port_is_an_outage_only_where_clients_depend_on_it() {
        let cases = [
            (PathUse::Floating, [Some(true), Some(true)]),
            (PathUse::Main, [Some(false), Some(true)]),
            (PathUse::Offered, [Some(false), Some(false)]),
            (PathUse::Optional, [None, Some(false)]),
        ];

        for (usage, expected) in cases {
            let outages = [SILENT, OPEN].map(|first| {
                fault_after(&port(usage), &[first, SILENT, SILENT, SILENT]).map(|it| it.is_outage)
            });
            assert_eq!(outages, expected, "{usage:?}");
        }
    }

    #[test]
    fn absent_prober_neither_raises_nor_ends_a_fault() {
        let (check, unknown) = (port(PathUse::Floating), PathOutcome::Unknown);

        assert_eq!(fault_after(&check, &[OPEN, SILENT, SILENT, unknown, SILENT]), None);
        assert!(
            fault_after(&check, &[SILENT, SILENT, SILENT, unknown])
                .unwrap()
                .is_stale
        );
        assert_eq!(fault_after(&check, &[SILENT, SILENT, SILENT, unknown, OPEN]), None);
    }

    #[test]
    fn fault_needs_no_new_confirmation_after_a_round_without_its_path() {
        let check = port(PathUse::Floating);
        let now = Now { at: Instant::default(), wall: Wall(0) };
        let mut tracker = PathTracker::default();
        tracker.plan(now, vec![check.clone()]);
        for _ in 0..FAILURES {
            tracker.record(now, &check.path, SILENT);
        }

        tracker.plan(now, Vec::new());
        tracker.plan(now, vec![check.clone()]);
        tracker.record(now, &check.path, SILENT);

        assert_eq!(tracker.report().faults.len(), 1);
    }

    #[test]
    fn route_fails_only_after_it_has_worked() {
        let mut check = port(PathUse::Main);
        let (host, path) = ("wiki.lan".to_owned(), "/".to_owned());
        check.path.route =
            Some(ProxyRoute { proxy: ReverseProxy::Other, is_https: false, host, path });
        let fails = |statuses: [u16; 4]| {
            let outcomes = statuses.map(|status| PathOutcome::Answer(ProbeAnswer::Status(status)));
            // The tracker sees only what follows a restart.
            let expected = outcomes[0].proves_route().then_some(AnswerKind::Page);
            fault_after(&PathCheck { expected, ..check.clone() }, &outcomes[1..]).is_some()
        };

        assert!(fails([200, 404, 404, 404]));
        assert!(fails([200, 400, 400, 400]));
        assert!(!fails([200, 200, 502, 502]));
        assert!(!fails([404, 502, 502, 502]));
    }

    #[test]
    fn port_that_relays_nothing_fails_after_the_direct_probe_would() {
        let mut check =
            PathCheck { expected: Some(AnswerKind::Listener), ..port(PathUse::Floating) };
        let (host, path) = ("localhost".to_owned(), "/".to_owned());
        check.path.route =
            Some(ProxyRoute { proxy: ReverseProxy::Gateway, is_https: false, host, path });
        let mut tracker = PathTracker::default();

        let outage_at = (0..180).find(|second| {
            let now = Now { at: Instant::default() + Duration::from_secs(*second), wall: Wall(0) };
            for due in tracker.plan(now, vec![check.clone()]) {
                tracker.record(
                    now,
                    &due.path,
                    if *second == 0 { OPEN } else { PathOutcome::Ambiguous },
                );
            }
            tracker.report().faults.iter().any(|fault| fault.is_outage)
        });

        assert_eq!(outage_at, Some((INTERVAL + HANG_DETECTION_TIME).as_secs()));
    }

    fn port(usage: PathUse) -> PathCheck {
        let address = ([10, 0, 0, 2], 8_080).into();
        let path = ClientPath { agent: Name::new("wiki").unwrap(), address, route: None };
        PathCheck {
            path,
            usage,
            listener: PathListener::Gateway,
            expected: None,
            private_path: None,
        }
    }

    fn fault_after(check: &PathCheck, outcomes: &[PathOutcome]) -> Option<PathFault> {
        let mut tracker = PathTracker::default();
        let mut at = Instant::default();
        for outcome in outcomes {
            let now = Now { at, wall: Wall(0) };
            assert_eq!(tracker.plan(now, vec![check.clone()]).len(), 1);
            tracker.record(now, &check.path, *outcome);
            at = now.at + ROUTE_INTERVAL;
        }
        tracker.report().faults.pop()
    }
}
