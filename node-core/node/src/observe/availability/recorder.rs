//! Turns successive sightings of agents into the intervals of the availability history.
//!
//! A *sighting* is what this node sees of an agent at one instant; the sampler delivers one about
//! every second. Usually a sighting holds until the next one. While a host is silent, however, the
//! sightings are *doubtful* and the time stays undecided, until a later sighting shows whether the
//! host had failed. *Witnessed* is the strongest evidence, and overrules the host's own records.

use std::{collections::BTreeMap, mem::discriminant, time::Duration};

use covey_node_logic::node::{Evidence, Observation, OutageCause, ServiceState, Sighting};
use covey_types::{DurationExt as _, Name, NodeId, Wall};

use super::history::{Interval, UptimeHistory};

/// Time for which a recovery counts as witnessed, so that it overrules the records of nodes that
/// notice the end of the outage later.
const RECOVERY_TIME: Duration = Duration::from_secs(5);

/// Latest sighting of each agent.
#[derive(Debug, Default)]
pub(super) struct Recorder {
    cursors: BTreeMap<Name, Cursor>,
}

/// Progress of the recording for one agent.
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
        // The cursors of agents without a sighting are not put back.
        let mut cursors = std::mem::take(&mut self.cursors);
        for (name, sighting) in sightings {
            let mut cursor = cursors.remove(&name).unwrap_or_else(|| Cursor::new(now));
            if let Some(interval) = cursor.advance(now, sighting) {
                history.record(&name, &interval);
            }
            self.cursors.insert(name, cursor);
        }
    }
}

impl Cursor {
    fn new(now: Wall) -> Self {
        Self {
            until: now,
            latest: Sighting::Unknown,
            host: None,
            known: None,
            witnessed_until: now,
        }
    }

    /// Takes the next sighting, and returns the interval that it decides.
    fn advance(&mut self, now: Wall, sighting: Sighting) -> Option<Interval> {
        let was_up =
            matches!(self.latest, Sighting::Known(Observation { state: ServiceState::Up(_), .. }));
        let mut from = self.until;

        // `past` applies to the undecided time up to `now`, and `next` applies from `now` on.
        let (past, mut next) = match sighting {
            Sighting::Doubtful { .. } if self.latest != Sighting::Unknown => {
                let previous = std::mem::replace(&mut self.latest, sighting);

                // Uptime stays undecided, because a silent host may have failed before now. Any
                // other known state has lasted until now.
                if was_up {
                    return None;
                }
                let Sighting::Known(observation) = previous else { return None };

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
                // The outage is dated back to the first failed health check.
                let first_failure = Wall(now.0.saturating_sub(failed_for.saturating_millis()));
                from = from.min(first_failure);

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

        // A host that has lost its network still records that it serves, even after the takeover.
        // The recovery needs the strongest evidence to overrule those records.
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

        past.map(|observation| Interval { from, to: now, observation })
    }

    /// Returns the observation for the undecided time, given the observation that follows it.
    fn observation_before(&self, next: &Observation) -> Option<Observation> {
        match &self.latest {
            // On a busy computer, the host may fall silent and its spare (a standby instance) may
            // take over between two samples.
            Sighting::Known(Observation { state: ServiceState::Up(host), .. })
                if next.evidence == Evidence::Witnessed && is_takeover(next, *host) =>
            {
                Some(witnessed_offline(*host))
            }
            Sighting::Known(observation) | Sighting::Unhealthy { observation, .. } => {
                Some(observation.clone())
            }
            Sighting::Doubtful { silent_host: Some(host) } if is_takeover(next, *host) => {
                Some(witnessed_offline(*host))
            }
            Sighting::Doubtful { .. } => Some(next.clone()),
            Sighting::Unknown => None,
        }
    }
}

fn witnessed_offline(host: NodeId) -> Observation {
    Observation {
        evidence: Evidence::Witnessed,
        state: ServiceState::Down(OutageCause::Offline(host)),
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

/// Keeps the first text of a lasting cause. Otherwise each attempt of a crash loop, and each tick
/// of a countdown, would be an interval.
fn keep_cause(past: &Observation, next: &mut Observation) {
    let (ServiceState::Down(past), ServiceState::Down(next)) = (&past.state, &mut next.state)
    else {
        return;
    };

    let is_retry = *next == OutageCause::Starting && matches!(past, OutageCause::Exit(_));
    let is_same_kind = discriminant(&*next) == discriminant(past);
    if is_retry || is_same_kind {
        next.clone_from(past);
    }
}
