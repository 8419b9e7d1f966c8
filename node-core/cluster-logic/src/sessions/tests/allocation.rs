//! Allocation, compared with a fractional water-filling model.

use rand_chacha::{
    ChaCha8Rng,
    rand_core::{Rng as _, SeedableRng as _},
};
use serde_json::json;

use super::{Log, NAMES, plan};

const SEEDS: u64 = 1_000;

/// Checks K6: the shares use all available units, and exceed no demand. Each is within one unit of
/// the fractional max–min fair share. With equal weights, no participant has two units more than
/// another whose demand is unmet.
#[test]
fn shares_are_whole_and_max_min_fair_for_every_seed() {
    for seed in 0..SEEDS {
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let mut random_below = |end: u64| rng.next_u64() % end;
        let count = usize::try_from(1 + random_below(8)).unwrap();
        let capacity = 1 + random_below(60);
        let demands: Vec<u64> = (0..count).map(|_| random_below(30)).collect();
        let equal = random_below(2) == 0;
        let weights: Vec<u64> = (0..count)
            .map(|_| if equal { 1 } else { 1 + random_below(9) })
            .collect();

        let shares = allocate(capacity, &demands, &weights);

        let expected_total = capacity.min(demands.iter().sum());
        assert_eq!(
            shares.iter().sum::<u64>(),
            expected_total,
            "seed {seed}: the total demand or the whole capacity is allocated"
        );
        let fractional = fractional_shares(capacity, &demands, &weights);
        for index in 0..count {
            let share = shares[index];
            let fair_share = fractional[index];
            assert!(share <= demands[index], "seed {seed}: {shares:?} of {demands:?}");
            let deviation = (f64::from(u32::try_from(share).unwrap()) - fair_share).abs();
            assert!(deviation < 1.0 + 1e-9, "seed {seed}: {shares:?}, {fractional:?}");
        }
        for (a, b) in (0..count).flat_map(|a| (0..count).map(move |b| (a, b))) {
            let is_unfair = equal && shares[a] < demands[a] && shares[a] + 1 < shares[b];
            assert!(!is_unfair, "seed {seed}: {shares:?} of {demands:?}");
        }
    }
}

#[test]
fn greatest_amounts_do_not_overflow() {
    let max = u64::MAX;

    let shares = allocate(max, &[max, max, max], &[1, 1, 1]);

    assert_eq!(shares, [max / 3; 3]);
}

#[test]
fn negative_and_unknown_demands_are_refused() {
    let mut log = Log::default();
    let session = log.start(plan("allocation", 2, &[("resources", "cpu=4")]));

    for demands in [json!({ "cpu": -1 }), json!({ "disk": 1 }), json!({ "cpu": 1.5 })] {
        let result = log.respond(super::OTHER, session, "a", &json!({ "demands": demands }));
        assert!(
            matches!(result, Err(super::SessionError::Malformed { .. })),
            "{demands}: {result:?}"
        );
    }
}

fn allocate(capacity: u64, demands: &[u64], weights: &[u64]) -> Vec<u64> {
    let mut log = Log::default();
    let resources = format!("r={capacity}");
    let pairs = NAMES
        .iter()
        .zip(weights)
        .map(|(agent, weight)| format!("{agent}={weight}"));
    let by_name = pairs.collect::<Vec<_>>().join(",");
    let options = [("resources", resources.as_str()), ("weights", by_name.as_str())];
    let session = log.start(plan("allocation", demands.len(), &options));
    let response = |demands: &u64| json!({ "demands": { "r": demands } });
    let responses: Vec<_> = NAMES.into_iter().zip(demands.iter().map(response)).collect();
    log.submit_responses(session, &responses).unwrap();
    let (_, result) = log.result(session);
    let share_of = |agent: &&str| result["shares"][agent]["r"].as_u64().unwrap();
    NAMES.iter().take(demands.len()).map(share_of).collect()
}

/// Water-filling: raises all unsatisfied shares until nothing is left.
fn fractional_shares(capacity: u64, demands: &[u64], weights: &[u64]) -> Vec<f64> {
    let float = |number: u64| f64::from(u32::try_from(number).unwrap());
    let mut low = 0.0;
    let mut high = 1_000.0;
    let shares_at = |level: f64| -> Vec<f64> {
        let share = |(demand, weight): (&u64, &u64)| float(*demand).min(level * float(*weight));
        demands.iter().zip(weights).map(share).collect()
    };
    for _ in 0..100 {
        let middle = f64::midpoint(low, high);
        if shares_at(middle).iter().sum::<f64>() <= float(capacity) {
            low = middle;
        } else {
            high = middle;
        }
    }
    shares_at(low)
}
