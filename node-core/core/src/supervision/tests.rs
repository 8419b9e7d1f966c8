//! Placement and the restart rule; whole clusters are tested in the simulator.

use std::{collections::BTreeMap, time::Duration};

use covey_types::{
    agent::{
        AgentExit, AgentSpec, Builtin, Container, ExitConsequence, ExitReason, Intent, Placement,
        Program, ProgramPolicy, RestartPolicy, RestartRule, Runtime, replica::base_of,
    },
    certificate::Role,
    ids::{Name, NodeId},
    node_summary::NodeSummary,
    time::Wall,
};

use crate::supervision::placement::{
    Exclusion, MemberReachability, PlacementCandidate, exclusions, highest,
};

/// The same members yield the same placement a thousand times, in any order of the member list.
#[test]
fn placement_is_the_same_on_every_node_in_any_order() {
    let summaries = summaries(5);
    let mut places = candidates(&summaries);
    let first = choose(&spec("a"), &places);

    for ask in 0..1_000 {
        places.rotate_left(1);
        if ask % 7 == 0 {
            places.reverse();
        }
        assert_eq!(choose(&spec("a"), &places), first);
    }
}

/// A fifth member takes a fifth of the agents, and no other agent moves.
#[test]
fn node_that_joins_takes_its_share_and_no_other_agent_moves() {
    let four = summaries(4);
    let five = summaries(5);
    let before = candidates(&four);
    let after = candidates(&five);
    let newcomer = after[4].node;
    let mut moved = 0;

    for n in 0..1_000 {
        let spec = spec(&format!("agent-{n}"));
        let old = choose(&spec, &before);
        let new = choose(&spec, &after);
        if old != new {
            assert_eq!(new, Some(newcomer));
            moved += 1;
        }
    }

    assert!((150..250).contains(&moved), "{moved} of 1,000 moved; a fifth was expected");
}

#[test]
fn shares_follow_the_weights() {
    let mut summaries = summaries(3);
    for ((_, summary), weight) in summaries.iter_mut().zip([5, 10, 20]) {
        summary.weight = weight;
    }
    let places = candidates(&summaries);
    let mut counts = [0_u32; 3];

    for n in 0..10_000 {
        let chosen = choose(&spec(&format!("agent-{n}")), &places).unwrap();
        counts[places.iter().position(|place| place.node == chosen).unwrap()] += 1;
    }

    for (count, share) in counts.into_iter().zip([10_000 / 7, 20_000 / 7, 40_000 / 7]) {
        assert!(count.abs_diff(share) * 10 < share, "{counts:?}; {share} was expected");
    }
}

#[test]
fn greater_weight_moves_agents_to_its_node_alone() {
    let before = summaries(4);
    let mut after = before.clone();
    after[2].1.weight = 30;
    let before = candidates(&before);
    let after = candidates(&after);

    for n in 0..1_000 {
        let spec = spec(&format!("agent-{n}"));
        let old = choose(&spec, &before);
        let new = choose(&spec, &after);
        assert!(old == new || new == Some(after[2].node));
    }
}

#[test]
fn ten_thousand_agents_are_spread_within_five_percent() {
    let summaries = summaries(3);
    let places = candidates(&summaries);
    let mut counts = BTreeMap::new();

    for n in 0..10_000 {
        *counts.entry(choose(&spec(&format!("agent-{n}")), &places)).or_insert(0_u32) += 1;
    }

    assert!(counts.values().all(|count| (3_167..=3_500).contains(count)), "{counts:?}");
}

#[test]
fn no_node_is_chosen_when_all_are_down() {
    let summaries = summaries(3);
    let mut places = candidates(&summaries);
    places.iter_mut().for_each(|place| place.reachability = MemberReachability::Away);

    assert_eq!(choose(&spec("a"), &places), None);
}

#[test]
fn replica_is_found_by_its_canonical_number_alone() {
    assert_eq!(base_of(&Name::new("lab/a.12").unwrap()), Some(Name::new("lab/a").unwrap()));
    for text in ["a", "a.", "a.0", "a.01", "a.x"] {
        assert_eq!(base_of(&Name::new(text).unwrap()), None, "{text}");
    }
}

#[test]
fn program_of_another_user_stays_off_a_node_that_allows_none() {
    let summaries = summaries(2);
    let places = candidates(&summaries);
    let intent = Intent { owner: places[0].node, ..intent() };
    let program = Runtime::Program(Program::default());
    for runtime in [program, Runtime::Container(Container::default())] {
        let spec = AgentSpec { runtime, ..spec("a") };

        assert_eq!(exclusions(&spec, &intent, &places[0]), []);
        assert_eq!(exclusions(&spec, &intent, &places[1]), [Exclusion::Programs]);
    }
}

#[test]
fn violated_constraints_are_named() {
    let summaries = summaries(1);
    let places = candidates(&summaries);
    let placement = Placement {
        os: vec!["macos".to_owned()],
        arch: vec!["aarch64".to_owned()],
        labels: BTreeMap::from([("gpu".to_owned(), "yes".to_owned())]),
        capabilities: vec!["camera".to_owned()],
        free_memory_mib: 64,
        free_cpu_percent: 50,
        ..Placement::default()
    };
    let spec = AgentSpec { placement, ..spec("a") };
    let place = PlacementCandidate { cordoned: true, agents: NodeSummary::MAX_AGENTS, ..places[0] };

    assert_eq!(
        exclusions(&spec, &intent(), &place),
        [
            Exclusion::Cordoned,
            Exclusion::Full(NodeSummary::MAX_AGENTS),
            Exclusion::Os("linux".to_owned()),
            Exclusion::Arch("x86_64".to_owned()),
            Exclusion::Label("gpu".to_owned(), "yes".to_owned()),
            Exclusion::Capability("camera".to_owned()),
            Exclusion::Memory { free: 0, needed: 64 },
            Exclusion::Cpu { idle: 0, needed: 50 },
        ]
    );
}

#[test]
fn backoff_doubles_until_the_intensity_is_used_up() {
    let rule = RestartRule { max_restarts: 3, backoff_ms: 100, ..RestartRule::default() };
    let mut ends = Vec::new();
    let crash = exit(ExitReason::Exited { code: 1 });

    let verdicts: Vec<ExitConsequence> =
        (0..4).map(|n| ExitConsequence::of(&mut ends, Wall(n), &rule, &crash)).collect();

    let wait = |ms| ExitConsequence::Restart(Duration::from_millis(ms));
    assert_eq!(verdicts, [wait(100), wait(200), wait(400), ExitConsequence::Park]);
}

#[test]
fn exits_caused_by_messages_consume_no_restarts() {
    let rule = RestartRule { max_restarts: 1, backoff_ms: 100, ..RestartRule::default() };
    let mut ends = Vec::new();
    let mut judged = |exit| ExitConsequence::of(&mut ends, Wall(0), &rule, &exit);
    let caused = AgentExit { handling: true, ..exit(ExitReason::Exited { code: 1 }) };

    for _ in 0..100 {
        assert_eq!(judged(caused.clone()), ExitConsequence::Restart(Duration::from_millis(100)));
    }

    let by_itself = exit(ExitReason::Exited { code: 1 });
    assert!(matches!(judged(by_itself.clone()), ExitConsequence::Restart(_)));
    assert_eq!(judged(by_itself), ExitConsequence::Park);
}

#[test]
fn exit_before_the_window_is_forgotten() {
    let rule = RestartRule { max_restarts: 1, window_ms: 1_000, ..RestartRule::default() };
    let crash = exit(ExitReason::Exited { code: 1 });
    let after =
        |ms: u64| ExitConsequence::of(&mut vec![Wall(5_000)], Wall(5_000 + ms), &rule, &crash);

    let inside = after(999);
    let outside = after(1_000);

    assert_eq!(inside, ExitConsequence::Park);
    assert!(matches!(outside, ExitConsequence::Restart(_)));
}

#[test]
fn transient_agent_finishes_after_a_clean_exit_only() {
    let rule = RestartRule { policy: RestartPolicy::Transient, ..RestartRule::default() };
    let judged = |reason| ExitConsequence::of(&mut Vec::new(), Wall(0), &rule, &exit(reason));

    let clean = judged(ExitReason::Exited { code: 0 });
    let crashed = judged(ExitReason::Killed { signal: 9 });

    assert_eq!(clean, ExitConsequence::Finish);
    assert!(matches!(crashed, ExitConsequence::Restart(_)));
}

fn exit(reason: ExitReason) -> AgentExit {
    AgentExit { reason, tail: Vec::new(), handling: false }
}

fn summaries(count: u8) -> Vec<(NodeId, NodeSummary)> {
    (1..=count)
        .map(|n| {
            let node = NodeId([n; 32]);
            let os = "linux".to_owned();
            let arch = "x86_64".to_owned();
            (
                node,
                NodeSummary {
                    os,
                    arch,
                    programs: ProgramPolicy::Own,
                    ..NodeSummary::placeholder(node)
                },
            )
        })
        .collect()
}

fn candidates(summaries: &[(NodeId, NodeSummary)]) -> Vec<PlacementCandidate<'_>> {
    summaries
        .iter()
        .map(|(node, summary)| PlacementCandidate {
            node: *node,
            role: Role::Worker,
            reachability: MemberReachability::Present,
            cordoned: false,
            agents: 0,
            summary: Some(summary),
        })
        .collect()
}

fn choose(spec: &AgentSpec, places: &[PlacementCandidate<'_>]) -> Option<NodeId> {
    highest(&spec.name, spec, &intent(), places)
}

fn spec(name: &str) -> AgentSpec {
    AgentSpec::new(Name::new(name).unwrap(), Runtime::Builtin { agent: Builtin::Echo })
}

fn intent() -> Intent {
    Intent {
        run: true,
        generation: 0,
        moves: 0,
        pin: None,
        owner: NodeId([1; 32]),
        data_set: covey_types::agent::DataSetId::default(),
    }
}
