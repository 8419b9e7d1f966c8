//! Tests of the model on histories whose verdict is known.

use super::*;
use crate::SnapshotKind::{Conflict, History, Removed};

#[test]
fn missing_write_must_be_in_a_conflict() {
    for (kind, verdict) in
        [(Conflict, None), (History, Some(Rule::WriteIsKept)), (Removed, Some(Rule::WriteIsKept))]
    {
        let mut model = model_of(&[0, 0]);
        model.round.causes.insert(Cause::Trial);

        assert_eq!(broken_rule(model, &[0], kind, &[0, 1]), verdict, "{kind:?}");
    }
}

#[test]
fn lost_disk_excuses_only_writes_that_were_not_called_safe() {
    for (data, verdict) in [(&[0][..], None), (&[], Some(Rule::SafeDataSurvives))] {
        let mut model = model_of(&[0, 0]);
        model.call_safe(&[0, 1], Duration::ZERO);
        model.lose_disk(0);

        assert_eq!(broken_rule(model, data, History, &[]), verdict);
    }
}

#[test]
fn conflict_needs_a_cause() {
    let verdict = broken_rule(model_of(&[0, 0, 1]), &[0, 2], Conflict, &[0, 1]);

    assert_eq!(verdict, Some(Rule::ConflictHasCause));
}

#[test]
fn replaced_computer_must_yield_to_its_successor() {
    for (data, conflict, verdict) in
        [([0, 1], [0, 2], None), ([0, 2], [0, 1], Some(Rule::RightSideContinues))]
    {
        let mut model = model_of(&[0, 1, 0]);
        let time = Duration::from_secs(1)..Duration::from_secs(2);
        model
            .round
            .absences
            .push(Absence { computer: 0, time, is_crash_of_primary: true });

        assert_eq!(broken_rule(model, &data, Conflict, &conflict), verdict);
    }
}

#[test]
fn successor_need_not_yield_to_a_primary_that_returned_in_its_absence() {
    let mut model = model_of(&[0, 1, 0]);
    for (computer, start) in [(0, 1), (1, 2)] {
        let time = Duration::from_secs(start)..Duration::from_secs(start + 1);
        model
            .round
            .absences
            .push(Absence { computer, time, is_crash_of_primary: true });
    }

    assert_eq!(broken_rule(model, &[0, 1], Conflict, &[0, 2]), None);
}

#[test]
fn way_back_has_exactly_the_writes_before_the_update() {
    for (snapshot, verdict) in [(&[0, 1][..], None), (&[0], Some(Rule::WayBackIsKept))] {
        let mut model = model_of(&[0, 0]);
        model.updates.insert(1);
        model.acknowledge(Write { id: 2, computer: 0, version: 1, at: Duration::from_secs(2) });

        assert_eq!(broken_rule(model, &[0, 1, 2], History, snapshot), verdict);
    }
}

/// Returns a model with one write a second, on these computers in turn.
fn model_of(computers: &[Computer]) -> Model {
    let mut model = Model::default();
    for (id, computer) in (0..).zip(computers.iter().copied()) {
        model.acknowledge(Write { id, computer, version: 0, at: Duration::from_secs(id) });
    }
    model
}

fn broken_rule(
    mut model: Model,
    data: &[WriteId],
    kind: SnapshotKind,
    snapshot: &[WriteId],
) -> Option<Rule> {
    let snapshots = vec![(kind, snapshot.to_vec())];
    let seen = Observation { data: data.to_vec(), snapshots, ..Observation::default() };
    model.check(&seen).err().map(|violation| violation.rule)
}
