//! Votes in clusters with portable computers.

use super::{CoordinationResponse, Site, TEST_TIMEOUT, id};
use crate::PeerLoss;

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn server_decides_without_its_laptops_also_after_a_restart() {
    for server in [0, 2] {
        let mut site = Site::new();
        site.start_three().await;
        site.portable.extend((0..3).filter(|node| *node != server));
        site.update_membership();
        wait_for_single_voter(&site, server).await;

        site.group(server).leave_temporarily(TEST_TIMEOUT).await;
        for node in 0..3 {
            site.stop(node).await;
        }
        site.start(server, 3).await;

        assert_eq!(site.add(server, 1).await, Ok(CoordinationResponse::Counted { value: 1 }));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn laptop_gets_no_vote_while_the_second_server_is_off() {
    let mut site = two_servers_and_a_laptop().await;
    site.stop(1).await;

    site.group(0).leave_temporarily(TEST_TIMEOUT).await;

    assert_eq!(site.voters(0), [id(0)]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn second_server_runs_schedules_after_a_loss_that_it_missed() {
    let mut site = two_servers_and_a_laptop().await;
    assert_eq!(site.memberships[&1].borrow().partner(id(1)), Some(id(0)));
    site.stop(0).await;

    site.memberships[&1].send_modify(|membership| membership.peer_loss = PeerLoss::Lasting);

    site.wait_until("the second server continues", |site| site.group(1).has_overlay())
        .await;
    assert!(site.group(1).may_start_runs(|_| true).await);
    assert!(!site.group(2).may_start_runs(|_| true).await);
}

async fn two_servers_and_a_laptop() -> Site {
    let mut site = Site::new();
    site.portable.insert(2);
    site.start_two().await;
    site.start(2, 3).await;
    site.wait_until_learner(2).await;
    site
}

async fn wait_for_single_voter(site: &Site, node: usize) {
    let votes_alone = |site: &Site| {
        site.view(node)
            .is_some_and(|view| view.leader == Some(id(node)) && view.voters_needed == 1)
            && site
                .group(node)
                .metrics()
                .membership_config
                .membership()
                .voter_ids()
                .count()
                == 1
    };
    site.wait_until("the server votes alone", votes_alone).await;
}
