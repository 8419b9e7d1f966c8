//! Single outages, second by second.

use covey_types::agent::DataLoss;

use super::*;
use crate::observe::availability::{
    OutageData,
    history::{Note, NoteKind},
    recorder::Recorder,
};

const SILENT: Sighting = Sighting::Doubtful { silent_host: Some(ATTIC) };

/// Records each sighting for its number of seconds.
fn watch(script: &[(usize, Sighting)]) -> UptimeHistory {
    let mut history = UptimeHistory::default();
    let mut recorder = Recorder::default();
    let sightings = script
        .iter()
        .flat_map(|(seconds, sighting)| vec![sighting.clone(); *seconds]);
    for (second, sighting) in (0..).zip(sightings) {
        recorder.record(at(second), vec![(shop(), sighting)], &mut history);
    }
    history
}

fn report_at(history: &UptimeHistory, second: u64) -> AgentAvailability {
    report_of(history, 86_400, at(second))
}

fn up(host: NodeId) -> Sighting {
    known(Evidence::Reported, ServiceState::Up(host))
}

fn starting() -> Sighting {
    down(Evidence::Own, OutageCause::Starting)
}

/// Returns the history of a host that noticed nothing for a minute.
fn unaware_host() -> UptimeHistory {
    watch(&[(61, known(Evidence::Own, ServiceState::Up(ATTIC)))])
}

fn failover() -> UptimeHistory {
    let lost = down(Evidence::Witnessed, OutageCause::Offline(ATTIC));
    watch(&[(11, up(ATTIC)), (6, SILENT), (20, lost), (3, starting()), (21, up(DESK))])
}

#[test]
fn outage_starts_at_the_last_sign_of_life_whatever_the_unplugged_host_says() {
    let mut history = failover();
    pull(&mut history, &mut unaware_host());

    let report = report_at(&history, 60);
    let [outage] = &*report.outages else {
        panic!("{report:?}")
    };
    assert_eq!((outage.from, outage.to), (at(10), at(40)));
    assert_eq!([&outage.cause, &outage.action], ["attic went offline", "Covey moved it to desk"]);
    assert_eq!(report.day.basis_points(), Some(5_000));
}

#[test]
fn witness_that_notices_the_recovery_late_adds_no_outage() {
    let lost = down(Evidence::Witnessed, OutageCause::Offline(ATTIC));
    let mut history = watch(&[(11, up(ATTIC)), (6, SILENT), (26, lost), (18, up(DESK))]);
    pull(&mut history, &mut failover());

    let report = report_at(&history, 60);
    assert_eq!((report.outage_count, report.day.down_ms), (1, 30_000));
}

#[test]
fn one_second_up_does_not_end_an_outage() {
    let count = |seconds| {
        let script = [(5, up(ATTIC)), (3, starting()), (seconds, up(ATTIC)), (9, starting())];
        report_at(&watch(&script), 20).outage_count
    };

    assert_eq!([count(1), count(2)], [1, 2]);
}

#[test]
fn host_overrules_a_computer_that_was_cut_off_itself() {
    let lost = down(Evidence::Inferred, OutageCause::Offline(ATTIC));
    let mut history = watch(&[(10, up(ATTIC)), (6, SILENT), (30, lost), (15, up(ATTIC))]);
    pull(&mut history, &mut unaware_host());

    assert_eq!(report_at(&history, 60).day.up_ms, 60_000);
}

#[test]
fn silence_is_an_outage_only_if_another_computer_steps_in() {
    let down_ms = |next| {
        report_at(&watch(&[(5, up(ATTIC)), (2, SILENT), (5, up(next))]), 11)
            .day
            .down_ms
    };

    assert_eq!([down_ms(ATTIC), down_ms(DESK)], [0, 3_000]);
}

#[test]
fn start_after_a_creation_a_stop_or_a_boot_is_no_outage() {
    let run = [(5, starting()), (10, up(ATTIC))];
    let stop = [(20, known(Evidence::Reported, ServiceState::Stopped))];
    let off = [(30, Sighting::Unknown)];
    let script = [&run[..], &stop[..], &run[..], &off[..], &run[..]].concat();

    let totals = report_at(&watch(&script), 94).day;
    assert_eq!([totals.down_ms, totals.stopped_ms, totals.unknown_ms], [0, 25_000, 36_000]);
}

#[test]
fn crash_loop_is_one_outage_and_one_interval() {
    let mut script = vec![(10, up(ATTIC))];
    for attempt in 0..100 {
        let exit = down(Evidence::Own, OutageCause::Exit(format!("error {attempt}")));
        script.extend([(2, Sighting::Doubtful { silent_host: None }), (7, exit), (1, starting())]);
    }
    let history = watch(&script);

    let report = report_at(&history, 1_010);
    let [outage] = &*report.outages else {
        panic!("{report:?}")
    };
    assert_eq!((outage.cause.as_str(), outage.is_ongoing, &outage.data), ("Error 0", true, &None));
    assert_eq!(history.track(&shop()).intervals.len(), 2);

    let much_later = report_at(&history, 5_000).outages.remove(0);
    assert!(much_later.is_partial && !much_later.is_ongoing);
}

#[test]
fn outage_starts_at_the_first_failed_health_check() {
    let state = ServiceState::Down(OutageCause::Exit("unhealthy".to_owned()));
    let observation = Observation { evidence: Evidence::Own, state };
    let ended = Sighting::Unhealthy { observation, failed_for: Duration::from_secs(10) };
    let history = watch(&[(30, up(ATTIC)), (2, ended), (9, up(ATTIC))]);

    let outage = report_at(&history, 40).outages.remove(0);
    assert_eq!((outage.from, outage.to), (at(20), at(32)));
    assert_eq!(outage.data, Some(OutageData::Complete));
}

#[test]
fn verdict_replaces_the_estimated_loss_also_without_a_seen_outage() {
    for mut history in [failover(), unaware_host()] {
        let bound = DataLoss::AtMost { seconds: 3 };
        history.note(&shop(), Note { at: at(38), kind: restored(bound) });
        assert_eq!(reported_loss(&history), (bound, Some(at(4))));

        let kind = NoteKind::Compared { node: ATTIC, loss: DataLoss::Nothing };
        history.note(&shop(), Note { at: at(55), kind });
        assert_eq!(reported_loss(&history), (DataLoss::Nothing, None));
    }
}

#[test]
fn synchronous_failover_shows_the_conflict_of_a_host_that_kept_running() {
    let mut history = failover();
    history.note(&shop(), Note { at: at(38), kind: restored(DataLoss::Replicated) });
    assert_eq!(reported_loss(&history), (DataLoss::Replicated, None));

    let kind = NoteKind::Compared { node: ATTIC, loss: DataLoss::Conflict };
    history.note(&shop(), Note { at: at(55), kind });
    assert_eq!(reported_loss(&history), (DataLoss::Conflict, Some(at(4))));
}

#[test]
fn accepted_loss_is_total_unless_a_snapshot_is_restored() {
    let mut history = failover();
    history.note(&shop(), Note { at: at(36), kind: NoteKind::StateLost });
    assert_eq!(report_at(&history, 37).outages[0].data, None);
    assert_eq!(report_at(&history, 60).outages[0].data, Some(OutageData::StateLost));

    // The clock of the new host is behind.
    history.note(&shop(), Note { at: at(35), kind: restored(DataLoss::Unknown) });
    assert_eq!(reported_loss(&history), (DataLoss::Unknown, Some(at(4))));
}

#[test]
fn reused_name_has_no_past() {
    let mut history = failover();
    history.note(&shop(), Note { at: at(45), kind: NoteKind::Removed });

    let report = report_at(&history, 60);
    assert_eq!((report.since, report.outage_count), (Some(at(47)), 0));
}

#[test]
fn accepted_loss_is_void_if_the_agent_continues_on_the_missing_host() {
    let lost = down(Evidence::Witnessed, OutageCause::Offline(ATTIC));
    let mut history = watch(&[(11, up(ATTIC)), (26, lost), (3, starting()), (21, up(ATTIC))]);
    history.note(&shop(), Note { at: at(36), kind: NoteKind::StateLost });

    assert_eq!(report_at(&history, 60).outages[0].data, Some(OutageData::Complete));
}

#[test]
fn clock_that_is_set_back_deletes_nothing_and_hides_no_outage() {
    let mut history = unaware_host();
    history.set_clock_back(at(60), at(20));
    assert_eq!(report_at(&history, 60).day.up_ms, 60_000);

    // A member still has the records of the future.
    history.merge(day_of(at(0)), &shop(), &unaware_host().track(&shop()).until(at(20)));
    let state = ServiceState::Down(OutageCause::Exit("error".to_owned()));
    let observation = Observation { evidence: Evidence::Reported, state };
    history.record(&shop(), &Interval { from: at(10), to: at(40), observation });

    let outage = report_at(&history, 60).outages.remove(0);
    assert_eq!((outage.from, outage.to), (at(20), at(40)));
}

fn restored(loss: DataLoss) -> NoteKind {
    NoteKind::Restored { node: ATTIC, current_at: at(4), loss }
}

/// Returns the loss of the first outage, and the time after which changes may be missing.
fn reported_loss(history: &UptimeHistory) -> (DataLoss, Option<Wall>) {
    match &report_at(history, 60).outages[0].data {
        Some(OutageData::Failover { loss, after, .. }) => (*loss, *after),
        other => panic!("{other:?}"),
    }
}
