//! Q1 for several nodes: their combined rate, on simulated time.

use std::collections::VecDeque;

use covey_types::time::Instant;

use super::{SimRng, quota};
use crate::call_limits::{
    Limiter, NoMajorityPolicy, Quota, QuotaRequest, Quotas, RateRule, RateScope, RateSharing,
    TokenDecision, TokenGrant,
};

const NODES: u64 = 5;
/// Step of the simulated clock.
const STEP_MICROS: u64 = 500;
/// Duration of a run.
const DURATION_MICROS: u64 = 12_000_000;
/// Lifetime of a token grant.
const GRANT_TTL_MICROS: u64 = 1_000_000;

#[test]
fn all_nodes_together_keep_the_rate_for_every_seed() {
    for seed in 1..=40 {
        let mut cluster = Cluster::new(seed, NoMajorityPolicy::Closed);

        cluster.run();

        let count = u64::from(cluster.quota().count);
        let burst = u64::from(cluster.quota().burst);
        assert_bound(&cluster.admitted, count, burst, seed);
        // Liveness: under load most of the rate is admitted, although one node is down half of the
        // time, and there is sometimes no leader.
        let max_admitted = burst + count * DURATION_MICROS / 1_000_000;
        let admitted = cluster.admitted.len() as u64;
        assert!(admitted * 2 > max_admitted, "seed {seed}: {admitted} of {max_admitted} passed");
    }
}

/// A node without a majority admits its equal share, in addition to the other nodes.
#[test]
fn nodes_without_a_majority_add_at_most_their_share() {
    for seed in 1..=40 {
        let mut cluster = Cluster::new(seed, NoMajorityPolicy::Open);
        cluster.isolated_node = Some(0);

        cluster.run();

        let count = u64::from(cluster.quota().count);
        let burst = u64::from(cluster.quota().burst);
        let share_of = |total: u64| (total / NODES).max(1);
        assert_bound(&cluster.admitted, count + share_of(count), burst + share_of(burst), seed);
        assert!(cluster.admitted_by_node[0] > 0, "seed {seed}: fail-open");
    }
}

/// Asserts that no interval has more than the burst plus the rate over the interval and one more
/// second.
fn assert_bound(admission_times: &[u64], count: u64, burst: u64, seed: u64) {
    let mut window = VecDeque::new();
    for span in [1_000, 100_000, 1_000_000, 5_000_000] {
        window.clear();
        for at in admission_times {
            window.push_back(*at);
            while window.front().is_some_and(|first| at - first > span) {
                window.pop_front();
            }
            let limit = burst + count * (span + GRANT_TTL_MICROS) / 1_000_000;
            assert!(window.len() as u64 <= limit, "seed {seed}: {} in {span} µs", window.len());
        }
    }
}

/// Nodes with separate limiters, and a log with latency.
struct Cluster {
    rng: SimRng,
    rule: RateRule,
    nodes: Vec<Limiter>,
    log: Quotas,
    /// Quota requests in flight: time of application, node, time of request, and amount.
    requests: Vec<(u64, usize, u64, u32)>,
    /// Responses in flight: time of delivery, node, time of the request, and the grant.
    responses: Vec<(u64, usize, u64, Option<TokenGrant>)>,
    /// The node that never reaches a majority.
    isolated_node: Option<usize>,
    /// Value of the leader's clock when its term began, and the time of that moment.
    term_start: (u64, u64),
    /// Times of all admitted calls.
    admitted: Vec<u64>,
    /// Number of admitted calls by node.
    admitted_by_node: Vec<u64>,
}

impl Cluster {
    fn new(seed: u64, policy: NoMajorityPolicy) -> Self {
        let mut rng = SimRng(seed);
        let count = u32::try_from(5 + rng.below(2_000)).unwrap();
        let burst = u32::try_from(1 + rng.below(u64::from(count))).unwrap();
        let rule = RateRule {
            operation: "variable.set".into(),
            quota: quota(count, burst.max(count / 10)),
            scope: RateScope::Cluster(policy),
            share: RateSharing::Together,
        };
        Self {
            rng,
            rule,
            nodes: vec![Limiter::default(); usize::try_from(NODES).unwrap()],
            log: Quotas::default(),
            requests: Vec::new(),
            responses: Vec::new(),
            isolated_node: None,
            term_start: (0, 0),
            admitted: Vec::new(),
            admitted_by_node: vec![0; usize::try_from(NODES).unwrap()],
        }
    }

    fn quota(&self) -> &Quota {
        &self.rule.quota
    }

    fn run(&mut self) {
        for now in (0..DURATION_MICROS).step_by(usize::try_from(STEP_MICROS).unwrap()) {
            if self.rng.below(6_000) == 0 {
                // A new leader continues the clock from its last applied entry.
                self.term_start = (self.log.clock(), now);
            }
            self.apply_entries(now);
            self.deliver(now);
            for node in 0..self.nodes.len() {
                // One node calls almost constantly, the others less. The last is down at first.
                let is_calling = self.rng.below(1 + node as u64) == 0;
                let is_down = node == 4 && now < DURATION_MICROS / 2;
                if is_calling && !is_down {
                    self.call(now, node);
                }
            }
        }
    }

    fn call(&mut self, now: u64, node: usize) {
        let parties = u32::try_from(NODES).unwrap();
        match self.nodes[node].take(Instant(now), &self.rule, None, parties) {
            TokenDecision::Passed => {
                self.admitted.push(now);
                self.admitted_by_node[node] += 1;
            }
            TokenDecision::Limited(_) | TokenDecision::Wait => {}
            TokenDecision::Draw(draw) if self.isolated_node == Some(node) => {
                self.responses.push((now, node, now, None));
                assert!(draw.want > 0);
            }
            TokenDecision::Draw(draw) => {
                // Sometimes the request takes longer than a grant is valid.
                let max_delay = if self.rng.below(50) == 0 { 1_500_000 } else { 4_000 };
                let at = now + 500 + self.rng.below(max_delay);
                self.requests.push((at, node, now, draw.want));
            }
        }
    }

    fn apply_entries(&mut self, now: u64) {
        for (_, node, since, want) in self.requests.extract_if(.., |request| request.0 <= now) {
            let (start_clock, start_time) = self.term_start;
            let clock = start_clock + (now - start_time) * 1_000;
            let key = "variable.set".to_owned();
            let quota = self.rule.quota;
            let grant = self.log.grant(&QuotaRequest { key, quota, want, clock }).unwrap();
            let at = now + 200 + self.rng.below(4_000);
            self.responses.push((at, node, since, Some(grant)));
        }
    }

    fn deliver(&mut self, now: u64) {
        for (_, node, since, grant) in self.responses.extract_if(.., |response| response.0 <= now) {
            self.nodes[node].on_grant(Instant(now), Instant(since), &self.rule, None, grant);
        }
    }
}
