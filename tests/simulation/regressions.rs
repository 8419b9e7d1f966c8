//! Seeds that once failed, each named after the defect.

use std::time::Duration;

use covey_node_logic::{Command, node::NodeState};
use covey_simulator::World;
use covey_types::certificate::Role;

use crate::{membership::failure, pairing::world_with_join_request, rolling};

/// The joiner gave up after two lost responses, although it had been accepted.
#[test]
fn joiner_outlasts_a_network_that_is_gone_for_twelve_seconds() {
    let (mut world, request) = world_with_join_request(46);
    let cut = world.isolate(&[1]);
    world.command(0, Command::Accept { node: request.node, role: Role::Admin });
    world.run_for(Duration::from_secs(12));

    world.restore_link(cut);

    assert!(world.run_until(Duration::from_secs(10), World::one_cluster));
}

/// Heartbeats after the restart were attributed to the process that had left.
#[test]
fn node_that_left_is_seen_in_its_next_incarnation() {
    let mut world = World::cluster(crate::harness::setup(1, 2));
    world.ask(1, Command::Leave);
    world.run_for(Duration::from_secs(3));

    world.kill(1);
    world.boot(1);

    assert!(world.run_until(Duration::from_secs(5), World::one_cluster));
}

/// A late heartbeat invalidated the witnesses' reports, and members that had already decided did
/// not confirm them again.
#[test]
fn node_whose_last_heartbeat_came_after_the_refusals_is_dead_in_time() {
    failure::kill_and_detect(350).unwrap();
}

/// A heartbeat arrived before the new records of the node, so its older claims from before the
/// restart won the names back.
#[test]
fn claims_of_an_earlier_incarnation_take_no_name_back() {
    crate::names::take_over(13, 3_000).unwrap();
}

/// After a notified suspension of one second, the node stayed silent for five more.
#[test]
fn node_sends_heartbeats_right_after_a_short_sleep() {
    for seed in 0..20 {
        let mut world = World::cluster(crate::harness::setup(seed, 3));
        world.sleep(1, true);
        world.run_for(Duration::from_millis(1_200));

        world.wake_up(1, seed % 2 == 0);

        let is_heard = |world: &World| {
            [0, 2].iter().all(|index| {
                world
                    .node_view(*index, 1)
                    .is_some_and(|view| view.state == NodeState::Resuming)
            })
        };
        assert!(world.run_until(Duration::from_secs(3), is_heard), "seed {seed}");
    }
}

/// After a partition, returning nodes started agents that were not visible yet, and every higher
/// epoch ended the previous instance: an agent moved five times.
#[test]
fn agent_does_not_bounce_while_a_partition_heals() {
    crate::placement::start_amid_disagreement(741).unwrap();
}

/// All members were back, but the reports of one were not. A node then started agents that ran on
/// that member, one of them just after it had stopped its own instance as the duplicate.
#[test]
fn agent_does_not_start_before_the_reports_of_a_returned_member() {
    crate::placement::start_amid_disagreement(812).unwrap();
}

/// The acknowledgement of a snapshot was lost. The receiver rejected each repetition because it had
/// the snapshot already, and the sender answered each rejection by sending the snapshot again.
#[test]
fn node_reevaluates_when_a_snapshot_is_acknowledged() {
    rolling::restart(206).unwrap();
}

/// A node mistook an early report of the target for the confirmation that the agent runs, and
/// started the agent a second time.
#[test]
fn agent_whose_claim_precedes_its_record_is_awaited() {
    rolling::restart(1762).unwrap();
}

/// The targets reported late, and a node without remaining agents left as if no agent had been
/// handed over.
#[test]
fn leave_waits_until_the_new_nodes_published_their_agents() {
    rolling::restart(5726).unwrap();
}
