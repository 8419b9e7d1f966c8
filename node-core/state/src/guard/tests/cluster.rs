//! Q1 for several nodes: their combined rate, on simulated time.

use std::collections::VecDeque;

use covey_types::time::Instant;

use super::{SimRng, quota};
use crate::guard::{
    Limiter, NoMajorityPolicy, Quota, QuotaRequest, Quotas, RateRule, RateScope, RateSharing,
    TokenDecision, TokenGrant,
};

const NODES: u64 = 5;
/// Microseconds.
const STEP: u64 = 500;
const SPAN: u64 = 12_000_000;
const AGE: u64 = 1_000_000;

#[test]
fn all_nodes_together_keep_the_rate_for_every_seed() {
    for seed in 1..=40 {
        let mut cluster = Cluster::new(seed, NoMajorityPolicy::Closed);

        cluster.run();

        let count = u64::from(cluster.quota().count);
        let burst = u64::from(cluster.quota().burst);
        assert_bound(&cluster.passed, count, burst, seed);
        // Liveness: under load most of the rate is admitted, although one node is down half of the
        // time, and there is sometimes no leader.
        let whole = burst + count * SPAN / 1_000_000;
        let passed = cluster.passed.len() as u64;
        assert!(passed * 2 > whole, "seed {seed}: {passed} of {whole} passed");
    }
}

/// A node without a majority admits its equal share, in addition to the other nodes.
#[test]
fn nodes_without_a_majority_add_at_most_their_share() {
    for seed in 1..=40 {
        let mut cluster = Cluster::new(seed, NoMajorityPolicy::Open);
        cluster.apart = Some(0);

        cluster.run();

        let count = u64::from(cluster.quota().count);
        let burst = u64::from(cluster.quota().burst);
        let part = |whole: u64| (whole / NODES).max(1);
        assert_bound(&cluster.passed, count + part(count), burst + part(burst), seed);
        assert!(cluster.passed_by[0] > 0, "seed {seed}: fail-open");
    }
}

/// Asserts that no interval has more than the burst plus the rate over the interval and one more
/// second.
fn assert_bound(passed: &[u64], count: u64, burst: u64, seed: u64) {
    let mut window = VecDeque::new();
    for span in [1_000, 100_000, 1_000_000, 5_000_000] {
        window.clear();
        for at in passed {
            window.push_back(*at);
            while window.front().is_some_and(|first| at - first > span) {
                window.pop_front();
            }
            let most = burst + count * (span + AGE) / 1_000_000;
            assert!(window.len() as u64 <= most, "seed {seed}: {} in {span} µs", window.len());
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
    asked: Vec<(u64, usize, u64, u32)>,
    /// Answers on their way.
    answered: Vec<(u64, usize, u64, Option<TokenGrant>)>,
    /// The node that never reaches a majority.
    apart: Option<usize>,
    /// Value of the leader's clock when its term began, and the time of that moment.
    led: (u64, u64),
    passed: Vec<u64>,
    passed_by: Vec<u64>,
}

impl Cluster {
    fn new(seed: u64, without: NoMajorityPolicy) -> Self {
        let mut rng = SimRng(seed);
        let count = u32::try_from(5 + rng.below(2_000)).unwrap();
        let burst = u32::try_from(1 + rng.below(u64::from(count))).unwrap();
        let rule = RateRule {
            operation: "variable.set".into(),
            quota: quota(count, burst.max(count / 10)),
            scope: RateScope::Cluster(without),
            share: RateSharing::Together,
        };
        Self {
            rng,
            rule,
            nodes: vec![Limiter::default(); usize::try_from(NODES).unwrap()],
            log: Quotas::default(),
            asked: Vec::new(),
            answered: Vec::new(),
            apart: None,
            led: (0, 0),
            passed: Vec::new(),
            passed_by: vec![0; usize::try_from(NODES).unwrap()],
        }
    }

    fn quota(&self) -> &Quota {
        &self.rule.quota
    }

    fn run(&mut self) {
        for now in (0..SPAN).step_by(usize::try_from(STEP).unwrap()) {
            if self.rng.below(6_000) == 0 {
                // A new leader continues the clock from its last applied entry.
                self.led = (self.log.clock(), now);
            }
            self.apply_entries(now);
            self.deliver(now);
            for node in 0..self.nodes.len() {
                // One node calls almost constantly, the others less. The last is down at first.
                let asks = self.rng.below(1 + node as u64) == 0;
                let down = node == 4 && now < SPAN / 2;
                if asks && !down {
                    self.ask(now, node);
                }
            }
        }
    }

    fn ask(&mut self, now: u64, node: usize) {
        let parties = u32::try_from(NODES).unwrap();
        match self.nodes[node].take(Instant(now), &self.rule, None, parties) {
            TokenDecision::Passed => {
                self.passed.push(now);
                self.passed_by[node] += 1;
            }
            TokenDecision::Limited(_) | TokenDecision::Wait => {}
            TokenDecision::Draw(draw) if self.apart == Some(node) => {
                self.answered.push((now, node, now, None));
                assert!(draw.want > 0);
            }
            TokenDecision::Draw(draw) => {
                // Sometimes the request takes longer than a grant is valid.
                let slow = if self.rng.below(50) == 0 { 1_500_000 } else { 4_000 };
                let at = now + 500 + self.rng.below(slow);
                self.asked.push((at, node, now, draw.want));
            }
        }
    }

    fn apply_entries(&mut self, now: u64) {
        for (_, node, since, want) in self.asked.extract_if(.., |asked| asked.0 <= now) {
            let (from, began) = self.led;
            let clock = from + (now - began) * 1_000;
            let key = "variable.set".to_owned();
            let quota = self.rule.quota;
            let drawn = self.log.grant(&QuotaRequest { key, quota, want, clock }).unwrap();
            let at = now + 200 + self.rng.below(4_000);
            self.answered.push((at, node, since, Some(drawn)));
        }
    }

    fn deliver(&mut self, now: u64) {
        for (_, node, since, drawn) in self.answered.extract_if(.., |answer| answer.0 <= now) {
            self.nodes[node].on_grant(Instant(now), Instant(since), &self.rule, None, drawn);
        }
    }
}
