//! Numbers after forced recoveries.

use super::{submission::task, *};

/// A time in 2027.
const NOW: Wall = Wall(1_800_000_000_000);

#[test]
fn numbers_grow_across_recoveries_with_any_clock() {
    for now in [Wall(0), NOW, Wall(u64::MAX)] {
        let mut survivor = ClusterState::default();
        let mut highest = [0; 3];

        for _ in 0..100 {
            let mut lost = survivor.clone();
            for _ in 0..3 {
                let numbers = draw_numbers(&mut lost);
                assert!(are_higher(numbers, highest), "{numbers:?} after {highest:?}");
                highest = numbers;
            }
            survivor.begin_generation(now);
        }

        assert!(highest.iter().all(|number| *number < 1 << 53), "{highest:?}");
        assert_eq!(survivor.change_count(), 0);
    }
}

/// The second survivor was off during the first recovery, whose computer is then lost too.
#[test]
fn second_recovery_from_the_same_state_repeats_no_number() {
    let [mut first, mut second] = [(); 2].map(|()| ClusterState::default());
    first.begin_generation(NOW);
    let lost_numbers = (0..1_000).map(|_| draw_numbers(&mut first)).last().unwrap();

    second.begin_generation(Wall(NOW.0 + 60_000));

    assert!(are_higher(draw_numbers(&mut second), lost_numbers));
}

#[test]
fn surviving_lease_and_variable_do_not_keep_their_old_numbers() {
    let mut state = ClusterState::default();
    let [.., version] = draw_numbers(&mut state);
    let token = token_of(&apply(&mut state, acquire("holder")));

    state.begin_generation(NOW);

    let renewal = apply(&mut state, CoordinationCommand::Renew { lock: door_lock(), token });
    assert_eq!(renewal, Err(CoordinationError::Fenced { lock: door_lock(), token }.into()));
    let waiter = apply(&mut state, acquire("waiter")).unwrap();
    assert!(matches!(waiter, ApplyResponse::Coordination(CoordinationResponse::Queued { .. })));
    assert!(token_of(&apply(&mut state, acquire("holder"))) > NOW.0);
    let variable = state.coordination().variable(&name("mode")).unwrap();
    assert_eq!(variable.writes_since(version + 1_000).0, [&variable.last]);
}

/// Returns a new task id, fencing token, and version of a variable.
fn draw_numbers(state: &mut ClusterState) -> [u64; 3] {
    let response = apply(state, TaskCommand::Submit(vec![task()])).unwrap();
    let token = token_of(&apply(state, acquire("passer")));
    apply(state, CoordinationCommand::Release { lock: door_lock(), token }).unwrap();
    let value = "1".to_owned();
    apply(state, CoordinationCommand::Write { variable: name("mode"), value, expected: None })
        .unwrap();

    let version = state.coordination().variable(&name("mode")).unwrap().last.version;
    [response.task().unwrap(), token, version]
}

fn are_higher(numbers: [u64; 3], earlier: [u64; 3]) -> bool {
    numbers.iter().zip(earlier).all(|(number, earlier)| *number > earlier)
}

fn apply(state: &mut ClusterState, proposal: impl Into<Proposal>) -> ApplyResult {
    state.apply(ProposalEntry::new(ONE, Wall(7), proposal))
}

fn token_of(result: &ApplyResult) -> u64 {
    let Ok(ApplyResponse::Coordination(CoordinationResponse::Held { token })) = result else {
        panic!("{result:?}")
    };
    *token
}
