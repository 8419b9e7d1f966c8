//! A generated month, seen in parts by three computers, against a count of its minutes.

use super::*;
use crate::observe::availability::{AvailabilityTotals, recorder::Recorder};

const MINUTES: usize = 31 * 24 * 60;
const NODES: [NodeId; 3] = [ATTIC, DESK, NodeId([3; 32])];

/// What really happened in one minute.
#[derive(Clone)]
struct Minute {
    state: ServiceState,
    is_on: [bool; 3],
}

fn generate(mut seed: u64) -> Vec<Minute> {
    let mut below = |bound: usize| {
        seed = seed
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1_442_695_040_888_963_407);
        usize::try_from(seed >> 33).unwrap() % bound
    };

    let mut minutes = Vec::new();
    let mut host = 0;
    while minutes.len() <= MINUTES {
        let mut is_on = [0, 1, 2].map(|node| node == host || below(3) > 0);
        let up = Minute { state: ServiceState::Up(NODES[host]), is_on };
        minutes.extend(vec![up; 2 + below(400)]);

        let state = match below(6) {
            0 => ServiceState::Stopped,
            1 => ServiceState::Down(OutageCause::Exit("killed".to_owned())),
            2 => ServiceState::Down(OutageCause::Starting),
            3 => ServiceState::Down(OutageCause::Move),
            kind => {
                // The host loses power, or the whole house does.
                is_on = [0, 1, 2].map(|node| kind == 4 && node != host && is_on[node]);
                ServiceState::Down(OutageCause::Offline(NODES[host]))
            }
        };
        minutes.extend(vec![Minute { state, is_on }; 2 + below(90)]);
        host = below(3);
    }
    minutes.truncate(MINUTES + 1);
    minutes
}

fn history_of(node: usize, minutes: &[Minute]) -> UptimeHistory {
    let mut history = UptimeHistory::default();
    let mut recorder = Recorder::default();
    for (number, minute) in (0..).zip(minutes) {
        if !minute.is_on[node] {
            recorder.interrupt();
            continue;
        }

        let is_host = minute.state == ServiceState::Up(NODES[node]);
        let evidence = if is_host { Evidence::Own } else { Evidence::Reported };
        let sighting = known(evidence, minute.state.clone());
        recorder.record(at(number * 60), vec![(shop(), sighting)], &mut history);
    }
    history
}

/// Returns the state of each minute at whose start and end the same computer was on.
fn observed(minutes: &[Minute]) -> Vec<Option<&ServiceState>> {
    let is_seen = |pair: &[Minute]| (0..3).any(|node| pair[0].is_on[node] && pair[1].is_on[node]);
    minutes
        .windows(2)
        .map(|pair| is_seen(pair).then_some(&pair[0].state))
        .collect()
}

fn count(states: &[Option<&ServiceState>]) -> AvailabilityTotals {
    let mut totals = AvailabilityTotals::default();
    for state in states {
        match state {
            Some(ServiceState::Up(_)) => totals.up_ms += 60_000,
            Some(ServiceState::Down(_)) => totals.down_ms += 60_000,
            Some(ServiceState::Stopped) => totals.stopped_ms += 60_000,
            None => totals.unknown_ms += 60_000,
        }
    }
    totals
}

#[test]
fn every_computer_reports_the_counted_minutes_in_every_range() {
    for seed in 0..3 {
        let minutes = generate(seed);
        let states = observed(&minutes);
        let last_hours = |hours: usize| &states[MINUTES - hours * 60..];
        let month = count(last_hours(720));
        assert!(month.down_ms.min(month.stopped_ms).min(month.unknown_ms) > 0, "{month:?}");

        let [mut a, mut b, mut c] = [0, 1, 2].map(|node| history_of(node, &minutes));
        pull(&mut a, &mut b);
        pull(&mut c, &mut a);
        pull(&mut b, &mut c);
        pull(&mut a, &mut b);
        assert_eq!([a.digests(), b.digests()], [c.digests(), c.digests()]);

        for hours in [1, 24, 168, 720] {
            let report = report_of(&a, hours as u64 * 3_600, at(MINUTES as u64 * 60));
            let range = last_hours(hours);
            let outages = range.split(|state| !matches!(state, Some(ServiceState::Down(_))));
            let cells: Vec<_> = range.chunks(hours).map(count).collect();

            let totals = [24, 168, 720].map(|hours| count(last_hours(hours)));
            assert_eq!([report.day, report.week, report.month], totals, "seed {seed}");
            assert_eq!(report.strip, cells, "seed {seed}, {hours} h");
            assert_eq!(report.outage_count as usize, outages.filter(|it| !it.is_empty()).count());
        }
    }
}
