//! Turns successive sightings of agents into the intervals of the availability history.
//!
//! A *sighting* is what this node sees of an agent at one instant; the sampler delivers one about
//! every second. Usually a sighting holds until the next one. While a host is silent, however, the
//! sightings are *doubtful* and the time stays undecided, until a later sighting shows whether the
//! host had failed.
//!
//! Each interval carries its *evidence*, which settles disagreements between nodes. The strongest
//! is *witnessed*: for example, a node lost contact with the host while it knew that its own
//! network worked. This overrules even the host's own records.

use std::{collections::BTreeMap, mem::discriminant, time::Duration};

use covey_node_logic::node::{Evidence, Observation, OutageCause, ServiceState, Sighting};
use covey_types::{DurationExt as _, Name, NodeId, Wall};

use super::history::{Interval, UptimeHistory};

/// After a witnessed outage, our observations count as witnessed for this long. Otherwise a node
/// that notices the recovery later than we do would overrule us, and prolong the outage.
const RECOVERY_TIME: Duration = Duration::from_secs(5);

/// Latest sighting of each agent.
#[derive(Debug, Default)]
pub(super) struct Recorder {
    cursors: BTreeMap<Name, Cursor>,
}

/// Progress of the recording for one agent.
#[derive(Debug)]
struct Cursor {
    /// Time up to which the agent's state has been settled. The next interval starts here.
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

    /// Forgets the latest sightings, so that the time until the next ones stays unknown. Call this
    /// when the node has not been watching, for example after a sleep.
    pub(super) fn interrupt(&mut self) {
        self.cursors.clear();
    }

    /// Adds the time up to `now` to `history`, for each agent in `sightings`.
    pub(super) fn record(
        &mut self,
        now: Wall,
        sightings: Vec<(Name, Sighting)>,
        history: &mut UptimeHistory,
    ) {
        // Rebuild the map, so that agents that are missing from `sightings` are forgotten.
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

    /// Processes the next sighting. Returns the interval that can now be recorded, or `None` if the
    /// time since `self.until` is still undecided or was not observed.
    fn advance(&mut self, now: Wall, sighting: Sighting) -> Option<Interval> {
        let was_up =
            matches!(self.latest, Sighting::Known(Observation { state: ServiceState::Up(_), .. }));
        let mut from = self.until;

        // `past` applies to the undecided time up to `now`, and `next` applies from `now` on.
        let (past, mut next) = match sighting {
            Sighting::Doubtful { .. } if self.latest != Sighting::Unknown => {
                let previous = std::mem::replace(&mut self.latest, sighting);

                // If the agent was up, record nothing yet: its host may have failed some time ago,
                // and only a later sighting will tell. If it was down or stopped, it has been so
                // until now.
                if was_up {
                    return None;
                }
                let Sighting::Known(observation) = previous else {
                    return None;
                };

                self.until = now;
                return Some(Interval { from, to: now, observation });
            }
            // We cannot tell the state, or have no earlier sighting to go on. Skip this time, which
            // leaves it unknown in the history.
            Sighting::Doubtful { .. } | Sighting::Unknown => {
                self.latest = sighting;
                self.known = None;
                self.until = now;
                return None;
            }
            Sighting::Unhealthy { observation, failed_for } if was_up => {
                // The outage really began at the first failed health check. We have recorded that
                // time as up already, so it takes the strongest evidence to overwrite it.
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

        // A host that has lost its network keeps recording that it serves the agent, even after
        // another node has taken over. To overrule those records, what we see just after the outage
        // needs the strongest evidence too.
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

    /// Decides in hindsight what the state was since `self.until`, now that we have observed
    /// `next`.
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
            // The silent host was replaced, so the agent was down for the whole silence.
            Sighting::Doubtful { silent_host: Some(host) } if is_takeover(next, *host) => {
                Some(witnessed_offline(*host))
            }
            // Otherwise, assume that the state we see now held throughout the time of doubt.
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

/// Returns `true` if `next` shows that the cluster has given up on `silent_host`: the host counts
/// as offline, or a replacement is starting or running.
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

/// While an agent stays down for the same kind of reason, copies the cause from `past` to `next` so
/// that their intervals can be joined. Otherwise each attempt of a crash loop, and each tick of a
/// countdown in the cause's text, would begin a new interval.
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
