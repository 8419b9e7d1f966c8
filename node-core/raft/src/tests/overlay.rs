//! Jobs on the survivor of two members.

use covey_cluster_logic::{
    cluster_state::{ApplyResponse, ClusterState},
    tasks::{NewTask, TaskCommand},
};
use covey_types::job::JobSpec;

use super::{CLUSTER, ProposeError, Site, TEST_TIMEOUT, id};
use crate::{PeerLoss, RaftGroupId};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn job_of_the_survivor_outlasts_its_restart_and_is_entered_once() {
    let mut site = site_with_survivor().await;
    let job = submit_job(&site).await.unwrap();
    assert_eq!(site.add(1, 1).await, Err(ProposeError::NoQuorum { have: 0, need: 1 }));
    site.stop(1).await;
    site.start(1, 2).await;
    assert_eq!(site.group(1).read_tasks(jobs), [job]);

    site.start(0, 2).await;

    site.wait_until("the overlay is entered", |site| !site.group(1).has_overlay())
        .await;
    assert_eq!([0, 1].map(|node| site.group(node).read_local(jobs).0), [[job], [job]]);
    assert_eq!(site.voters(1), [id(0)]);
    site.stop(1).await;
    site.start(1, 2).await;
    assert!(!site.group(1).has_overlay());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn forced_recovery_keeps_the_jobs_of_the_survivor() {
    let mut site = site_with_survivor().await;
    let job = submit_job(&site).await.unwrap();
    let next = RaftGroupId { generation: 77, ..CLUSTER };

    site.group(1).recover(&site.path_in(next, 1)).await.unwrap();
    site.stop(1).await;
    site.start_in(next, 1, 2).await;

    site.wait_until("the overlay is entered", |site| !site.group(1).has_overlay())
        .await;
    assert_eq!(site.group(1).read_local(jobs).0, [job]);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn voter_starts_no_run_that_the_survivor_may_have_started() {
    let mut site = site_with_survivor().await;
    let may_start = async |site: &Site, node| site.group(node).may_start_runs(|_| true).await;
    assert!(may_start(&site, 1).await);
    site.stop(1).await;
    site.start(0, 2).await;
    assert!(!may_start(&site, 0).await, "the other member may return");
    assert!(site.group(0).may_start_runs(|_| false).await, "the schedule waits for a majority");
    site.memberships[&0].send_modify(|membership| membership.peer_loss = PeerLoss::Presumed);
    assert!(may_start(&site, 0).await);

    site.start(1, 2).await;

    let wait_until_entered = async {
        while !may_start(&site, 0).await {
            tokio::task::yield_now().await;
        }
    };
    tokio::time::timeout(TEST_TIMEOUT * 4, wait_until_entered)
        .await
        .unwrap();
    assert!(!site.group(1).has_overlay());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn removal_of_the_voter_calls_for_a_recovery_and_stops_no_run() {
    let mut site = site_with_survivor().await;
    assert!(!site.group(1).needs_recovery());

    site.members.retain(|node| *node != 0);
    site.update_membership();

    assert!(site.group(1).needs_recovery());
    assert!(site.group(1).may_start_runs(|_| true).await);
}

/// Returns a site whose second member has seen the loss of the voter.
async fn site_with_survivor() -> Site {
    let mut site = Site::new();
    site.start_two().await;
    site.stop(0).await;
    assert_eq!(submit_job(&site).await, Err(ProposeError::NoQuorum { have: 0, need: 1 }));
    site.memberships[&1].send_modify(|membership| membership.peer_loss = PeerLoss::Seen);
    site.wait_until("the survivor continues", |site| site.group(1).has_overlay())
        .await;
    site
}

async fn submit_job(site: &Site) -> Result<u64, ProposeError> {
    let job = NewTask::job(&JobSpec::default(), id(1)).unwrap();
    let response = site
        .group(1)
        .propose(TaskCommand::Submit(vec![job]), None, TEST_TIMEOUT)
        .await?;
    let ApplyResponse::Tasks(response) = response else {
        panic!("{response:?}")
    };
    Ok(response.ids()[0])
}

fn jobs(state: &ClusterState) -> Vec<u64> {
    state.tasks().iter().map(|(id, _)| id).collect()
}
