//! Migration and fail-over of agents with state.

use std::{collections::BTreeMap, time::Duration};

use covey_node_logic::{
    Command, CommandError, CommandOutcome,
    data_folders::ReplicationStatus,
    migration::{ImmovableAgents, MoveState, Rebalance, RebalancePreview},
    node::NodeState,
    outbox::NameError,
    records::ForwardingRecord,
};
use covey_simulator::{
    World,
    fault::{Fault, Faults},
    host::InstanceState,
    invariant::Violation,
    network::LinkQuality,
    workload,
};
use covey_types::{
    Name, NodeId,
    agent::{AgentPhase, AgentSpec, Handoff},
    event::EventKind,
};

use crate::harness::{each_seed, name, runs_everywhere, settle, setup, waiting_reasons};

#[test]
fn moved_agent_keeps_its_count_and_pauses_only_briefly() {
    each_seed("migration::moved_agent_keeps_its_count", 0..1_000, |seed| {
        let (mut world, agent) = cluster_with_counter(seed, 3);
        let host = host_of(&world, &agent);
        let to = (host + 1) % 3;
        let target = Some(world.id(to));
        world.command(host, Command::MoveAgent { name: agent.clone(), to: target });

        let mut calls = 100;
        let mut longest_gap_ms = 0;
        let mut last_answer_ms = 0;
        for step in 0..1_000 {
            world.run_for(Duration::from_millis(1));
            if world.call(2, &agent).is_some() {
                calls += 1;
                longest_gap_ms = longest_gap_ms.max(step - last_answer_ms);
                last_answer_ms = step;
            }
        }

        assert_eq!(world.instances(&agent).len(), 1, "seed {seed}");
        assert_eq!(host_of(&world, &agent), to, "seed {seed}");
        assert_eq!(world.count(&agent), Some(calls), "seed {seed}");
        // Up to 50 ms for pending calls, 20 ms to restore the state, and the network latency.
        assert!(longest_gap_ms < 120, "seed {seed}: no answer for {longest_gap_ms} ms");
        let lost_claims =
            count_events(&world, host, |kind| matches!(kind, EventKind::ClaimLost { .. }));
        assert_eq!(lost_claims, 0, "seed {seed}");
        Ok(())
    });
}

#[test]
fn stopped_agent_resumes_with_its_count() {
    let (mut world, agent) = cluster_with_counter(3, 3);
    world.run_for(Duration::from_secs(2));
    let name = agent.clone();
    world.ask(0, Command::StopAgent { name: name.clone() });
    assert!(world.run_until(Duration::from_secs(20), |world| world.instances(&agent).is_empty()));

    let reply = world.ask(1, Command::ResumeAgent { name });

    assert_eq!(reply, Some(Ok(CommandOutcome::Done)));
    assert!(world.run_until(Duration::from_secs(20), |world| runs_everywhere(world, &agent)));
    assert_eq!(world.count(&agent), Some(100));
}

/// One instance remains, with every answered call.
#[test]
fn hand_off_with_a_kill_at_any_step_leaves_one_instance_for_every_seed() {
    each_seed("migration::hand_off_with", 0..1_000, |seed| {
        let machines = [3, 4, 5][usize::try_from(seed % 3).unwrap()];
        let (mut world, agent) = cluster_with_counter(seed, machines);
        world.run_for(Duration::from_millis(2_500));
        let source = host_of(&world, &agent);
        let target = (source + 1) % machines;
        let to = Some(world.id(target));
        world.command(source, Command::MoveAgent { name: agent.clone(), to });
        // A hand-off takes some 100 ms; the seed decides at which step the fault occurs.
        world.run_for(Duration::from_micros(seed * 6_131 % 130_000));

        let cut = match seed % 5 {
            0 | 1 => {
                world.kill(source);
                None
            }
            2 | 3 => {
                world.kill(target);
                None
            }
            _ => Some(world.isolate(&[target])),
        };
        world.run_for(Duration::from_secs(10));
        if let Some(cut) = cut {
            world.restore_link(cut);
        }
        world.boot_all();

        settle(&mut world, Duration::from_secs(20))?;
        check_count_at_least(&world, &agent, 100)
    });
}

#[test]
fn failed_hand_off_leaves_the_agent_running_with_its_count() {
    each_seed("migration::failed_hand_off_leaves_the", 0..1_000, |seed| {
        let (mut world, agent) = cluster_with_counter(seed, 3);
        let host = host_of(&world, &agent);
        let to = (host + 1) % 3;
        world.lacking.insert((to, agent.clone()));
        let target = Some(world.id(to));
        world.command(0, Command::MoveAgent { name: agent.clone(), to: target });

        let calls = 100 + call_for_two_seconds(&mut world, &agent);

        let failure_count =
            count_events(&world, host, |kind| matches!(kind, EventKind::HandOverFailed { .. }));
        assert_eq!(failure_count, 1, "seed {seed}");
        assert_eq!(world.instances(&agent).len(), 1, "seed {seed}");
        assert_eq!(host_of(&world, &agent), host, "seed {seed}");
        assert_eq!(world.count(&agent), Some(calls), "seed {seed}");
        assert_eq!(world.agent(2, &agent).unwrap().phase, Some(AgentPhase::Running), "seed {seed}");
        Ok(())
    });
}

#[test]
fn state_that_the_target_fails_to_restore_is_kept_for_the_next_start() {
    each_seed("migration::state_that_the_target_fails", 0..1_000, |seed| {
        let (mut world, agent) = cluster_with_counter(seed, 3);
        let to = Some(world.id((host_of(&world, &agent) + 1) % 3));
        world.bad_states = if seed % 2 == 0 { 1_000 } else { 400 };
        world.command(0, Command::MoveAgent { name: agent.clone(), to });

        let calls = 100 + call_for_two_seconds(&mut world, &agent);
        world.bad_states = 0;

        settle(&mut world, Duration::from_secs(20))?;
        assert_eq!(world.count(&agent), Some(calls), "seed {seed}");
        Ok(())
    });
}

/// Returns the number of calls that the agent has handled.
fn call_for_two_seconds(world: &mut World, agent: &Name) -> u64 {
    let mut calls = 0;
    for _ in 0..400 {
        world.run_for(Duration::from_millis(5));
        calls += u64::from(world.call(2, agent).is_some());
    }
    calls
}

#[test]
fn crashed_agent_resumes_with_every_answered_call_for_every_seed() {
    each_seed("migration::crashed_agent", 0..1_000, |seed| {
        let machines = [3, 4, 5][usize::try_from(seed % 3).unwrap()];
        let (mut world, agent) = cluster_with_counter(seed, machines);
        for _ in 0..3 {
            await_sync(&mut world, &agent);
            for _ in 0..seed * 37 % 150 {
                world.run_for(Duration::from_millis(10));
                world.call(0, &agent);
            }
            let host = host_of(&world, &agent);
            let newest = world.answered_writes().len() as u64;

            world.kill(host);

            let runs =
                world.run_until(Duration::from_secs(3), |world| runs_everywhere(world, &agent));
            if !runs {
                return Err(Violation::new(
                    "arrangement",
                    format!("{:?}", world.instances(&agent)),
                ));
            }
            check_count_at_least(&world, &agent, newest)?;
            world.boot(host);
            settle(&mut world, Duration::from_secs(20))?;
            check_count_at_least(&world, &agent, newest)?;
        }
        Ok(())
    });
}

/// Each loss takes a copy of the state, which must be replaced although no call changes it.
#[test]
fn idle_agent_survives_the_loss_of_one_host_after_another() {
    each_seed("migration::idle_agent_survives", 0..200, |seed| {
        let (mut world, agent) = cluster_with_counter(seed, 7);

        for _ in 0..3 {
            await_sync(&mut world, &agent);
            world.kill(host_of(&world, &agent));
            await_restart(&mut world, &agent)?;
        }
        check_count_at_least(&world, &agent, 100)
    });
}

#[test]
fn idle_agent_gets_another_standby_after_a_restart() {
    each_seed("migration::idle_agent_gets", 0..200, |seed| {
        let (mut world, agent) = cluster_with_counter(seed, 5);
        let restart = Command::RestartAgent { name: agent.clone() };
        assert_eq!(world.ask(0, restart), Some(Ok(CommandOutcome::Done)));
        world.run_for(Duration::from_secs(3));
        let host = host_of(&world, &agent);

        let standby = await_sync(&mut world, &agent);
        world.kill(standby);
        world.run_for(Duration::from_secs(1));
        assert_ne!(await_sync(&mut world, &agent), standby);
        world.kill(host);

        await_restart(&mut world, &agent)?;
        check_count_at_least(&world, &agent, 100)
    });
}

#[test]
fn stopped_agent_survives_the_loss_of_one_holder_after_another() {
    each_seed("migration::stopped_agent_survives", 0..200, |seed| {
        let (mut world, agent) = stopped_counter(seed, 7);

        for _ in 0..3 {
            world.kill(holders(&world, &agent)[0]);
            world.run_for(Duration::from_secs(3));
            let remaining = holders(&world, &agent);
            if remaining.len() != 2 {
                return Err(Violation::new("two copies", format!("{remaining:?}")));
            }
        }

        let survivor = holders(&world, &agent)[0];
        let resume = Command::ResumeAgent { name: agent.clone() };
        assert_eq!(world.ask(survivor, resume), Some(Ok(CommandOutcome::Done)));
        await_restart(&mut world, &agent)?;
        check_count_at_least(&world, &agent, 100)
    });
}

/// The other nodes still hear the standby, so it never counts as offline.
#[test]
fn answers_wait_for_the_lease_of_a_standby_that_is_out_of_reach() {
    each_seed("migration::answers_wait_for_the_lease", 0..200, |seed| {
        let (mut world, agent) = cluster_with_counter(seed, 4);
        let (host, standby) = (host_of(&world, &agent), await_sync(&mut world, &agent));

        world.cut(vec![(host, standby), (standby, host)]);
        for _ in 0..50 {
            assert!(world.call(host, &agent).is_some());
        }
        world.run_for(Duration::from_secs(10));
        assert_eq!(world.answered_writes().len(), 100, "seed {seed}");
        world.run_for(Duration::from_secs(10));
        assert_eq!(world.answered_writes().len(), 150, "seed {seed}");

        world.kill(host);
        world.run_for(Duration::from_secs(30));
        assert_eq!(running_count(&world, &agent), 0, "seed {seed}");
        world.heal();
        settle(&mut world, Duration::from_secs(20))?;
        check_count_at_least(&world, &agent, 150)
    });
}

/// The observer misses that the restarted host reports its snapshot and then deletes it.
#[test]
fn new_agent_does_not_wait_for_the_deleted_state_of_its_namesake() {
    each_seed("migration::new_agent_does_not_wait", 0..200, |seed| {
        let (mut world, agent) = cluster_with_counter(seed, 3);
        world.run_for(Duration::from_secs(2));
        let host = host_of(&world, &agent);
        let observer = (host + 1) % 3;
        world.kill(host);
        let removal = Command::RemoveAgent { name: agent.clone() };
        assert_eq!(world.ask(observer, removal), Some(Ok(CommandOutcome::Done)));
        world.run_for(Duration::from_secs(2));

        let cut = world.isolate(&[observer]);
        world.boot(host);
        world.run_for(Duration::from_secs(5));
        world.restore_link(cut);
        settle(&mut world, Duration::from_secs(20))?;

        start_on(&mut world, stateful(&agent), observer);
        Ok(())
    });
}

/// Waits until an agent runs again after the end of its node.
fn await_restart(world: &mut World, agent: &Name) -> Result<(), Violation> {
    if world.run_until(Duration::from_secs(3), |world| runs_everywhere(world, agent)) {
        return Ok(());
    }
    Err(Violation::new("restarted", format!("{:?}", waiting_reasons(world, agent))))
}

#[test]
fn snapshots_survive_a_full_shutdown() {
    each_seed("migration::snapshots_survive_a_full", 0..1_000, |seed| {
        let (mut world, agent) = cluster_with_counter(seed, 4);
        world.run_for(Duration::from_millis(2_500));

        (0..4).for_each(|index| world.power_off(index));
        world.run_for(Duration::from_secs(5));
        world.boot_all();

        settle(&mut world, Duration::from_secs(20))?;
        check_count_at_least(&world, &agent, 100)
    });
}

/// Once the cluster has settled, a change reaches exactly two nodes.
#[test]
fn two_nodes_keep_the_snapshot() {
    each_seed("migration::two_nodes_keep_the_snapshot", 0..200, |seed| {
        let (mut world, agent) = cluster_with_counter(seed, 5);
        let host = host_of(&world, &agent);
        world.kill(host);
        world.run_for(Duration::from_secs(3));
        world.call((host + 1) % 5, &agent);
        world.boot(host);
        settle(&mut world, Duration::from_secs(20)).unwrap();

        assert!(world.call(0, &agent).is_some());
        world.run_for(Duration::from_secs(3));

        let newest = world.node(0).unwrap().data_status(&agent).unwrap().newest.unwrap();
        assert_eq!(newest.nodes.len(), 2, "seed {seed}: {newest:?}");
        Ok(())
    });
}

#[test]
fn state_outlasts_restarts_and_updates_until_the_agent_is_removed() {
    let (mut world, agent) = cluster_with_counter(1, 3);
    let update = |spec| Command::StartAgent { spec: Box::new(spec), pin: None, replace: true };

    world.ask(1, Command::RestartAgent { name: agent.clone() });
    world.run_for(Duration::from_secs(3));
    assert_eq!(world.call(0, &agent), Some(101));

    for spec in [workload::spec(agent.clone()), stateful(&agent)] {
        world.ask(0, update(spec));
        world.run_for(Duration::from_secs(10));
    }
    assert_eq!(world.count(&agent), Some(101));

    world.ask(host_of(&world, &agent), Command::RemoveAgent { name: agent.clone() });
    world.run_for(Duration::from_millis(600));
    start(&mut world, stateful(&agent));
    assert_eq!(world.count(&agent), Some(0));
}

/// The state that a target could not restore must not hide the later snapshots of the source.
#[test]
fn restart_after_a_failed_hand_off_restores_the_newest_state() {
    each_seed("migration::restart_after_a_failed_hand_off", 0..100, |seed| {
        let (mut world, agent) = cluster_with_counter(seed, 3);
        let to = Some(world.id((host_of(&world, &agent) + 1) % 3));
        world.bad_states = 500;
        world.ask(0, Command::MoveAgent { name: agent.clone(), to });
        world.run_for(Duration::from_secs(3));
        world.bad_states = 0;
        assert_eq!(world.call(0, &agent), Some(101), "seed {seed}");
        world.run_for(Duration::from_secs(3));

        world.ask(0, Command::RestartAgent { name: agent.clone() });

        world.run_for(Duration::from_secs(5));
        check_count_at_least(&world, &agent, 101)
    });
}

#[test]
fn agent_waits_for_the_computers_that_have_its_state() {
    each_seed("migration::agent_waits_for_the_computers", 0..40, |seed| {
        let is_power_cut = seed.is_multiple_of(2);
        let (mut world, agent) = cluster_with_counter(seed, 3);
        world.run_for(Duration::from_mins(10));
        let has_copy = |index: &usize| holders(&world, &agent).contains(index);
        let (holders, others): (Vec<usize>, Vec<usize>) = (0..3).partition(has_copy);

        for index in holders {
            world.kill(index);
        }
        if is_power_cut {
            world.power_off(others[0]);
            world.boot(others[0]);
        }
        world.run_for(Duration::from_secs(200));
        assert_eq!(running_count(&world, &agent), 0);

        world.boot_all();
        settle(&mut world, Duration::from_secs(20)).unwrap();
        check_count_at_least(&world, &agent, 100)
    });
}

/// Quick agents leave before slow ones, no agent runs twice, and every node reports the progress.
#[test]
fn drained_node_hands_over_each_agent_as_soon_as_it_is_ready() {
    each_seed("migration::drained_node_hands_over", 0..200, |seed| {
        let mut world = World::cluster(setup(seed, 3));
        let agents: Vec<_> = (0..12).map(|n| name(&format!("agent-{n}"))).collect();
        for (n, agent) in agents.iter().enumerate() {
            let call_ms = if n < 3 { 5_000 } else { 500 };
            world.slow_calls.insert(agent.clone(), Duration::from_millis(call_ms));
            start_on(&mut world, stateful(agent), 1);
        }
        let mut calls = BTreeMap::new();
        for agent in &agents {
            calls.insert(agent, u64::from(world.call(0, agent).is_some()));
        }
        let node = world.id(1);

        let deadline = Duration::from_secs(60);
        assert_eq!(world.ask(0, Command::Drain { node, deadline }), Some(Ok(CommandOutcome::Done)));

        let mut remaining_counts = Vec::new();
        for _ in 0..1_200 {
            world.run_for(Duration::from_millis(10));
            for agent in &agents {
                assert!(running_count(&world, agent) <= 1, "seed {seed}: {agent} runs twice");
                *calls.get_mut(agent).unwrap() += u64::from(world.call(2, agent).is_some());
            }
            remaining_counts.push(agent_count_on(&world, 1));
        }
        // Nine quick agents, eight at a time, with the slow ones among them.
        assert!(
            remaining_counts[200] <= 3,
            "seed {seed}: {} agents are left after 2 s",
            remaining_counts[200]
        );
        assert_eq!(remaining_counts.last(), Some(&0), "seed {seed}");
        for agent in &agents {
            assert_eq!(world.count(agent), Some(calls[agent]), "seed {seed}: {agent}");
        }
        let drain = world.node_view(2, 1).unwrap().scheduling.unwrap().drain.unwrap();
        assert_eq!((drain.remaining, drain.moved), (0, 12), "seed {seed}");
        assert!(drain.failed.is_empty(), "seed {seed}: {:?}", drain.failed);
        Ok(())
    });
}

/// The remaining agents are stopped and started elsewhere, from their snapshots.
#[test]
fn drain_stops_what_is_left_at_its_deadline() {
    each_seed("migration::drain_stops_what_is_left_at", 0..1_000, |seed| {
        let mut world = World::cluster(setup(seed, 3));
        let stuck = name("stuck");
        start_on(&mut world, stateful(&stuck), 1);
        let plain = name("plain");
        start_on(&mut world, workload::spec(plain.clone()), 1);
        for _ in 0..5 {
            let _answered_later = world.call(0, &stuck);
        }
        world.run_for(Duration::from_millis(2_500));
        world.slow_starts.insert(stuck.clone(), Duration::from_secs(14));
        let node = world.id(1);

        world.ask(0, Command::Drain { node, deadline: Duration::from_secs(6) });
        world.run_for(Duration::from_secs(2));
        assert_eq!(agent_count_on(&world, 1), 1, "seed {seed}: the plain one is gone at once");
        world.slow_starts.clear();
        // The clocks of two nodes differ by at most two seconds.
        world.run_for(Duration::from_secs(9));

        assert_eq!(agent_count_on(&world, 1), 0, "seed {seed}");
        assert_eq!(world.count(&stuck), Some(5), "seed {seed}");
        assert_eq!(running_count(&world, &plain), 1, "seed {seed}");
        Ok(())
    });
}

#[test]
fn draining_node_takes_no_names_and_no_agents_until_it_is_uncordoned() {
    let mut world = World::cluster(setup(1, 3));
    let node = world.id(1);
    world.ask(0, Command::Drain { node, deadline: Duration::from_secs(5) });
    world.run_for(Duration::from_secs(1));

    let draining_reply = world.ask(1, crate::harness::register(&name("printer")));
    for n in 0..20 {
        start(&mut world, stateful(&name(&format!("agent-{n}"))));
    }

    assert_eq!(draining_reply, Some(Err(NameError::Draining.into())));
    assert_eq!(agent_count_on(&world, 1), 0);
    assert_eq!(world.ask(2, Command::Cordon { node, on: false }), Some(Ok(CommandOutcome::Done)));
    world.run_for(Duration::from_secs(1));
    assert!(world.node_view(0, 1).unwrap().scheduling.is_none());
    let uncordoned_reply = world.ask(1, crate::harness::register(&name("printer")));
    assert_eq!(uncordoned_reply, Some(Ok(CommandOutcome::Names(vec![Ok(())]))));
}

/// No count is lost, the node is reported as left at once, and no alert is raised.
#[test]
fn node_that_leaves_hands_its_agents_over_first() {
    for seed in 0..30 {
        let (mut world, agent) = cluster_with_counter(seed, 3);
        let host = host_of(&world, &agent);
        let peers: Vec<_> = (0..3).filter(|index| *index != host).collect();
        let ticket = world.command(host, Command::Leave);
        let mut calls = 100;
        let mut reply_step = None;
        for step in 0..3_000 {
            world.run_for(Duration::from_millis(1));
            calls += u64::from(world.call(peers[0], &agent).is_some());
            if reply_step.is_none() && world.reply(ticket).is_some() {
                reply_step = Some(step);
            }
        }

        assert!(reply_step.is_some_and(|step| step < 1_000), "seed {seed}: {reply_step:?}");
        assert_eq!(world.count(&agent), Some(calls), "seed {seed}");
        for index in peers {
            assert_eq!(world.node_view(index, host).unwrap().state, NodeState::Left, "seed {seed}");
            let is_alarm = |kind: &EventKind| {
                matches!(kind, EventKind::MemberDown { .. } | EventKind::MemberSuspected { .. })
            };
            assert_eq!(count_events(&world, index, is_alarm), 0, "seed {seed}");
        }
    }
}

#[test]
fn node_without_agents_leaves_at_once() {
    let mut world = World::cluster(setup(1, 3));
    let before = world.now();

    assert_eq!(world.ask(2, Command::Leave), Some(Ok(CommandOutcome::Done)));

    assert!(world.now() - before < Duration::from_millis(100));
    let has_left = world.run_until(Duration::from_secs(1), |world| {
        (0..2).all(|index| world.node_view(index, 2).unwrap().state == NodeState::Left)
    });
    assert!(has_left);
}

/// A newcomer receives a share of the agents with state hand-off and `redistribute`, two at a
/// time; all other agents stay.
#[test]
fn newcomer_gets_its_share_and_nothing_else_for_every_seed() {
    each_seed("migration::newcomer", 0..1_000, |seed| {
        let mut world = World::cluster(setup(seed, 4));
        world.kill(3);
        world.run_for(Duration::from_secs(2));
        let kinds = [(true, true), (true, false), (false, true)];
        let mut before = BTreeMap::new();
        for (state, redistribute) in kinds {
            for n in 0..8 {
                let agent = name(&format!("agent-{n}-{state}-{redistribute}"));
                let mut spec = workload::spec(agent.clone());
                spec.handoff.state = state;
                spec.placement.redistribute = redistribute;
                start(&mut world, spec);
                let count = (0..n).filter_map(|_| world.call(0, &agent)).last().unwrap_or(0);
                before.insert(agent.clone(), (host_of(&world, &agent), count));
            }
        }
        let start_count = world.starts.len();

        world.boot(3);
        for _ in 0..1_000 {
            world.run_for(Duration::from_millis(15));
            let mut moving_counts = BTreeMap::<usize, usize>::new();
            for (agent, (host, _)) in &before {
                let is_moving = world.agent(0, agent).is_some_and(|view| view.moving_to.is_some());
                *moving_counts.entry(*host).or_default() += usize::from(is_moving);
            }
            // Allows two agents whose exit is not known here yet, and one that is about to start.
            if moving_counts.values().any(|count| *count > 3) {
                return Err(Violation::new("two at a time", format!("{moving_counts:?}")));
            }
        }

        let newcomer = world.id(3);
        let mut moved_count = 0;
        for (agent, (host, count)) in &before {
            let explanation = world.node(0).unwrap().explain(agent).unwrap();
            let belongs_to_newcomer =
                explanation.candidates[0].node == newcomer && agent.as_str().ends_with("true-true");
            let expected = if belongs_to_newcomer { 3 } else { *host };
            moved_count += usize::from(belongs_to_newcomer);
            if host_of(&world, agent) != expected || world.count(agent) != Some(*count) {
                let details = (world.instances(agent), world.count(agent), expected, count);
                return Err(Violation::new("share", format!("{agent}: {details:?}")));
            }
        }
        if world.starts.len() - start_count != moved_count {
            return Err(Violation::new("share", format!("{moved_count} moved, more were started")));
        }
        Ok(())
    });
}

#[test]
fn planned_moves_even_the_cluster_out_at_their_rate() {
    let mut world = World::cluster(setup(1, 3));
    for n in 0..12 {
        start_on(&mut world, stateful(&name(&format!("agent-{n}"))), 1);
    }
    for n in 0..12 {
        world.ask(0, Command::MoveAgent { name: name(&format!("agent-{n}")), to: None });
    }
    world.run_for(Duration::from_secs(1));

    let moves = world.node(2).unwrap().preview_rebalance().moves;

    assert_eq!(moves.len(), 8);
    let interval = Duration::from_secs(1);
    let start = Command::Rebalance(Rebalance::Start { moves, interval });
    assert_eq!(world.ask(0, start), Some(Ok(CommandOutcome::Done)));
    world.run_for(Duration::from_millis(3_500));
    let done_count = |world: &World| {
        let plan = world.node(2).unwrap().rebalance().unwrap();
        plan.moves.iter().filter(|step| step.state == MoveState::Done).count()
    };
    // One at once, then one per second; the clocks of the nodes differ by up to a second each way.
    assert!((2..=6).contains(&done_count(&world)), "{} are done", done_count(&world));
    assert_eq!(world.ask(1, Command::Rebalance(Rebalance::Pause)), Some(Ok(CommandOutcome::Done)));
    world.run_for(Duration::from_secs(1));
    let done_at_pause = done_count(&world);
    world.run_for(Duration::from_secs(20));
    assert_eq!(done_count(&world), done_at_pause);
    world.ask(1, Command::Rebalance(Rebalance::Resume));
    world.run_for(Duration::from_secs(15));
    assert_eq!(done_count(&world), 8);
    assert_eq!([0, 1, 2].map(|index| agent_count_on(&world, index)), [4, 4, 4]);
    assert_eq!(world.node(0).unwrap().preview_rebalance(), RebalancePreview::default());
}

#[test]
fn agents_without_state_restart_where_the_plan_puts_them() {
    (0..10).for_each(restart_by_plan);
}

fn restart_by_plan(seed: u64) {
    let mut world = World::cluster(setup(seed, 3));
    let agents: Vec<Name> = (0..6).map(|n| name(&format!("agent-{n}"))).collect();
    for agent in &agents {
        start_on(&mut world, workload::spec(agent.clone()), 1);
    }
    let pinned = ImmovableAgents {
        node: world.id(1),
        agents: 6,
        reason: "pinned to this computer".to_owned(),
    };
    let preview = world.node(0).unwrap().preview_rebalance();
    assert_eq!((preview.moves, preview.immovable), (Vec::new(), vec![pinned]));

    for agent in &agents {
        world.ask(0, Command::MoveAgent { name: agent.clone(), to: None });
    }
    world.run_for(Duration::from_secs(1));
    let preview = world.node(2).unwrap().preview_rebalance();
    assert_eq!((preview.moves.len(), preview.restarts), (4, 4));
    assert_eq!(preview.immovable, []);
    let interval = Duration::from_millis(100);
    world.ask(0, Command::Rebalance(Rebalance::Start { moves: preview.moves, interval }));
    world.run_for(Duration::from_secs(20));

    assert_eq!([0, 1, 2].map(|index| agent_count_on(&world, index)), [2, 2, 2]);
    let plan = world.node(0).unwrap().rebalance().unwrap();
    assert!(plan.moves.iter().all(|step| step.state == MoveState::Done), "{plan:?}");
    let is_any_pinned = world
        .node(0)
        .unwrap()
        .agents()
        .iter()
        .any(|agent| agent.pin.is_some());
    assert!(!is_any_pinned);
}

#[test]
fn aborted_plan_moves_nothing_more() {
    let mut world = World::cluster(setup(2, 3));
    for n in 0..6 {
        start_on(&mut world, stateful(&name(&format!("agent-{n}"))), 1);
        world.ask(0, Command::MoveAgent { name: name(&format!("agent-{n}")), to: None });
    }
    let moves = world.node(0).unwrap().preview_rebalance().moves;
    let interval = Duration::from_secs(30);
    world.ask(0, Command::Rebalance(Rebalance::Start { moves, interval }));
    world.run_for(Duration::from_secs(2));

    world.ask(2, Command::Rebalance(Rebalance::Abort));

    world.run_for(Duration::from_secs(100));
    assert_eq!(agent_count_on(&world, 1), 5);
    let reply = world.ask(2, Command::Rebalance(Rebalance::Resume));
    assert_eq!(reply, Some(Err(CommandError::NoPlan)));
}

/// Agents migrate under all faults.
#[test]
fn migrating_agents_survive_every_fault_for_every_seed() {
    each_seed("migration::migrating_agents_survive_every", 0..1_000, move_agents_under_faults);
}

/// A leaving node sends a state to a target that never runs the agent. The other nodes trust the
/// leaver's forwarding record until it expires.
#[test]
fn agent_of_a_failed_hand_off_starts_once_the_report_of_its_source_expires() {
    move_agents_under_faults(800).unwrap();
}

fn move_agents_under_faults(seed: u64) -> Result<(), Violation> {
    let first = usize::try_from(seed).unwrap_or(0);
    let machines = 3 + first % 3;
    let mut setup = setup(seed, machines);
    setup.link_quality = LinkQuality::FAIR;
    let mut world = World::cluster(setup);
    let agents: Vec<_> = (0..4).map(|n| name(&format!("agent-{n}"))).collect();
    for agent in &agents {
        start(&mut world, stateful(agent));
    }
    world.bad_states = 50;
    world.start_faults(Faults::new(seed, &Fault::ALL));
    for step in 0..40 {
        world.run_for(Duration::from_millis(200));
        let pick = first + step;
        let agent = &agents[pick % agents.len()];
        let to = Some(world.id(pick / 3 % machines));
        world.command(pick % machines, Command::MoveAgent { name: agent.clone(), to });
        for agent in &agents {
            world.call(pick % machines, agent);
        }
    }
    world.heal();
    world.bad_states = 0;

    // The report of a leaving node counts for its lifetime; then the agent takes some time to
    // start.
    settle(&mut world, ForwardingRecord::LIFETIME + Duration::from_secs(5))
}

fn check_count_at_least(world: &World, agent: &Name, min_count: u64) -> Result<(), Violation> {
    match world.count(agent) {
        Some(count) if count >= min_count => Ok(()),
        count => Err(Violation::new("never older", format!("{agent}: {count:?}, not {min_count}"))),
    }
}

/// Number of running instances of an agent.
fn running_count(world: &World, agent: &Name) -> usize {
    let instances = world.live().flat_map(|(_, process)| process.host.instances());
    instances
        .filter(|(name, _, state)| *name == agent && *state == InstanceState::Running)
        .count()
}

/// Number of agents on a node, as the first node reports.
fn agent_count_on(world: &World, index: usize) -> usize {
    let id = world.id(index);
    let agents = world.node(0).unwrap().agents();
    agents.iter().filter(|agent| agent.node == Some(id)).count()
}

/// Returns a cluster with a stateful agent that has answered a hundred calls, and is in sync.
fn cluster_with_counter(seed: u64, machines: usize) -> (World, Name) {
    let mut world = World::cluster(setup(seed, machines));
    let agent = name("counter");
    start(&mut world, stateful(&agent));
    for _ in 0..100 {
        assert!(world.call(0, &agent).is_some());
    }
    await_sync(&mut world, &agent);
    assert_eq!(world.answered_writes().len(), 100);
    (world, agent)
}

/// Waits until the standby of an agent may take it over, and returns that machine.
fn await_sync(world: &mut World, agent: &Name) -> usize {
    let standby = |world: &World| {
        let (host, _) = *world.instances(agent).first()?;
        match world.node(host)?.data_status(agent)?.replication? {
            ReplicationStatus::InSync { standby } => world.index(standby),
            _ => None,
        }
    };
    assert!(world.run_until(Duration::from_secs(30), |world| standby(world).is_some()));

    // The grant of the lease is still on its way.
    world.run_for(Duration::from_millis(50));
    standby(world).unwrap()
}

/// Like `cluster_with_counter`, with an agent that has been stopped.
fn stopped_counter(seed: u64, machines: usize) -> (World, Name) {
    let (mut world, agent) = cluster_with_counter(seed, machines);
    let stop = Command::StopAgent { name: agent.clone() };
    assert_eq!(world.ask(0, stop), Some(Ok(CommandOutcome::Done)));
    world.run_for(Duration::from_secs(3));
    (world, agent)
}

/// Returns the running machines that have a snapshot of `agent` on their disks.
fn holders(world: &World, agent: &Name) -> Vec<usize> {
    let running = world.live().map(|(index, _)| index);
    running
        .filter(|&index| !world.catalog(index, agent).snapshots.is_empty())
        .collect()
}

fn start(world: &mut World, spec: AgentSpec) {
    start_at(world, spec, None);
}

fn start_on(world: &mut World, spec: AgentSpec, index: usize) {
    let pin = world.id(index);
    start_at(world, spec, Some(pin));
}

fn start_at(world: &mut World, spec: AgentSpec, pin: Option<NodeId>) {
    let agent = spec.name.clone();
    let start = Command::StartAgent { spec: Box::new(spec), pin, replace: false };
    assert_eq!(world.ask(0, start), Some(Ok(CommandOutcome::Done)));
    let runs = world.run_until(Duration::from_secs(5), |world| runs_everywhere(world, &agent));
    assert!(runs, "{agent} does not run: {:?}", world.agent(0, &agent));
}

fn stateful(name: &Name) -> AgentSpec {
    let handoff = Handoff::STATE;
    AgentSpec { handoff, ..workload::spec(name.clone()) }
}

fn host_of(world: &World, agent: &Name) -> usize {
    world.instances(agent)[0].0
}

fn count_events(world: &World, index: usize, is_match: impl Fn(&EventKind) -> bool) -> usize {
    world
        .machine(index)
        .disk
        .events
        .iter()
        .filter(|event| is_match(&event.payload))
        .count()
}
