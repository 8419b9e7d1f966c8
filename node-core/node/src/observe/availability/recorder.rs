//! Turns successive sightings into intervals.

use std::{collections::BTreeMap, mem::discriminant, time::Duration};

use covey_node_logic::node::{Evidence, Observation, OutageCause, ServiceState, Sighting};
use covey_types::{DurationExt as _, Name, NodeId, Wall};

use super::history::{Interval, UptimeHistory};

/// Time for which a recovery counts as witnessed. It overrules the witnesses of the outage that
/// notice its end later.
const RECOVERY_TIME: Duration = Duration::from_secs(5);

/// Latest sighting of each agent.
#[derive(Debug, Default)]
pub(super) struct Recorder {
    cursors: BTreeMap<Name, Cursor>,
}

#[derive(Debug)]
struct Cursor {
    /// End of the time that is decided.
    until: Wall,
    latest: Sighting,
    /// Node on which the agent was last up, unless it was stopped since.
    host: Option<NodeId>,
    /// Latest observation that was not doubtful.
    known: Option<Observation>,
    /// End of the [`RECOVERY_TIME`] after the latest witnessed outage.
    witnessed_until: Wall,
}

impl Recorder {
    pub(super) fn last_host(&self, name: &Name) -> Option<NodeId> {
        self.cursors.get(name)?.host
    }

    /// Leaves the time since the latest sightings unknown, as after a sleep.
    pub(super) fn interrupt(&mut self) {
        self.cursors.clear();
    }

    /// Records the time up to `now`. An agent without a sighting is unknown.
    pub(super) fn record(
        &mut self,
        now: Wall,
        sightings: Vec<(Name, Sighting)>,
        history: &mut UptimeHistory,
    ) {
        let mut cursors = std::mem::take(&mut self.cursors);
        for (name, sighting) in sightings {
            let unseen = Cursor {
                until: now,
                latest: Sighting::Unknown,
                host: None,
                known: None,
                witnessed_until: now,
            };
            let mut cursor = cursors.remove(&name).unwrap_or(unseen);
            if let Some(interval) = cursor.advance(now, sighting) {
                history.record(&name, &interval);
            }
            self.cursors.insert(name, cursor);
        }
    }
}

impl Cursor {
    /// Takes the next sighting, and returns the interval that it decides.
    fn advance(&mut self, now: Wall, sighting: Sighting) -> Option<Interval> {
        let was_up =
            matches!(self.latest, Sighting::Known(Observation { state: ServiceState::Up(_), .. }));
        let mut from = self.until;

        let (past, mut next) = match sighting {
            Sighting::Doubtful { .. } if self.latest != Sighting::Unknown => {
                // An outage lasted until now, whereas a silent host may have failed earlier.
                let previous = std::mem::replace(&mut self.latest, sighting);
                let (Sighting::Known(observation), false) = (previous, was_up) else { return None };
                self.until = now;
                return Some(Interval { from, to: now, observation });
            }
            Sighting::Doubtful { .. } | Sighting::Unknown => {
                self.latest = sighting;
                self.known = None;
                self.until = now;
                return None;
            }
            Sighting::Unhealthy { observation, failed_for } if was_up => {
                from = from.min(Wall(now.0.saturating_sub(failed_for.saturating_millis())));
                let state = observation.state.clone();
                (Some(Observation { evidence: Evidence::Witnessed, state }), observation)
            }
            Sighting::Known(mut observation) | Sighting::Unhealthy { mut observation, .. } => {
                if let Some(known) = &self.known {
                    keep_cause(known, &mut observation);
                }
                (self.observation_before(&observation), observation)
            }
        };

        // A host without its cable still claims to serve, until and beyond the end of the takeover.
        let follows_witnessed_outage = matches!(
            past,
            Some(Observation { evidence: Evidence::Witnessed, state: ServiceState::Down(_) })
        );
        if follows_witnessed_outage {
            self.witnessed_until = now + RECOVERY_TIME;
        }
        if now < self.witnessed_until && next.evidence != Evidence::Inferred {
            next.evidence = Evidence::Witnessed;
        }

        match next.state {
            ServiceState::Up(host) => self.host = Some(host),
            ServiceState::Stopped => self.host = None,
            ServiceState::Down(_) => {}
        }
        self.known = Some(next.clone());
        self.latest = Sighting::Known(next);
        self.until = now;
        Some(Interval { from, to: now, observation: past? })
    }

    /// Returns the observation for the undecided time, given the one that follows it.
    fn observation_before(&self, next: &Observation) -> Option<Observation> {
        let offline = |host: NodeId| Observation {
            evidence: Evidence::Witnessed,
            state: ServiceState::Down(OutageCause::Offline(host)),
        };

        match &self.latest {
            // On a busy computer, the whole silence before a spare may lie between two samples.
            Sighting::Known(Observation { state: ServiceState::Up(host), .. })
                if next.evidence == Evidence::Witnessed && is_takeover(next, *host) =>
            {
                Some(offline(*host))
            }
            Sighting::Known(observation) | Sighting::Unhealthy { observation, .. } => {
                Some(observation.clone())
            }
            Sighting::Doubtful { silent_host: Some(host) } if is_takeover(next, *host) => {
                Some(offline(*host))
            }
            Sighting::Doubtful { .. } => Some(next.clone()),
            Sighting::Unknown => None,
        }
    }
}

/// Returns `true` if an agent starts or runs in place of the instance on a silent host.
fn is_takeover(next: &Observation, silent_host: NodeId) -> bool {
    match &next.state {
        ServiceState::Up(host) => *host != silent_host,
        ServiceState::Down(cause) => {
            matches!(cause, OutageCause::Starting | OutageCause::Offline(_))
                && next.evidence != Evidence::Inferred
        }
        ServiceState::Stopped => false,
    }
}

/// Keeps the first text of a lasting cause. Otherwise each attempt of a crash loop, and each tick of
/// a countdown, would be an interval.
fn keep_cause(past: &Observation, next: &mut Observation) {
    let (ServiceState::Down(past), ServiceState::Down(next)) = (&past.state, &mut next.state)
    else {
        return;
    };

    let is_retry = *next == OutageCause::Starting && matches!(past, OutageCause::Exit(_));
    if is_retry || discriminant(&*next) == discriminant(past) {
        next.clone_from(past);
    }
}
