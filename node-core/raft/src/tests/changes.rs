//! Change events of primitives, as every node reports them.

use covey_cluster_logic::coordination::CoordinationCommand;
use covey_types::event::{EventKind, EventRecord};

use super::{Site, holder, id, name};

/// Each change has the same number on every node under every leader, and is published exactly once.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn all_nodes_report_the_same_changes_across_failover_and_restart() {
    let mut site = Site::new();
    site.start_three().await;
    let leader = site.leader().unwrap();
    let follower = (leader + 1) % 3;
    for number in 0..5 {
        site.execute(leader, write(number)).await.unwrap();
    }

    site.isolate(leader);
    site.wait_until("the other nodes elect a leader", |site| {
        site.view(follower)
            .is_some_and(|view| view.leader.is_some_and(|new_leader| new_leader != id(leader)))
    })
    .await;
    for number in 5..10 {
        site.execute(follower, write(number)).await.unwrap();
    }
    site.reconnect(leader);
    site.execute(follower, CoordinationCommand::Discard { counter: name("none") })
        .await
        .unwrap();
    site.wait_until("all nodes have the change", |site| {
        (0..3).all(|node| change_events(site, node).len() == 10)
    })
    .await;
    site.stop(follower).await;
    site.start(follower, 3).await;
    site.wait_until("the node has the change again", |site| {
        change_events(site, follower).len() == 10
    })
    .await;

    let events_by_node: Vec<_> = (0..3).map(|node| change_events(&site, node)).collect();
    assert!(events_by_node.iter().all(|events| *events == events_by_node[0]));
    let versions = events_by_node[0].iter().map(|event| {
        let EventKind::VariableChanged { old_version, version, .. } = event.payload else {
            panic!("{event:?}")
        };
        (old_version, version)
    });
    let versions: Vec<_> = versions.collect();
    assert!(versions.windows(2).all(|pair| pair[0].1 == pair[1].0), "{versions:?}");
    let actors: Vec<_> = events_by_node[0].iter().map(|event| event.actor).collect();
    assert_eq!(actors[..5], [Some(holder(leader).node); 5]);
    assert_eq!(actors[5..], [Some(holder(follower).node); 5]);
}

fn write(number: u32) -> CoordinationCommand {
    CoordinationCommand::Write { variable: name("mode"), value: number.to_string(), expected: None }
}

fn change_events(site: &Site, node: usize) -> Vec<EventRecord> {
    site.group(node).changes_after(0)
}
