//! States that a member passes through after a start (G8).

use super::{Site, TEST_TIMEOUT};

const ENTRIES: i64 = 100;

/// A new leader finds the end of a follower's log by bisection, and the follower applies each part
/// that it has confirmed: first half of its history, then three quarters.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn member_that_starts_last_after_a_power_cut_reports_its_replay() {
    let mut site = Site::new();
    site.start_three().await;
    write_history(&site, 2).await;
    for node in 0..3 {
        site.stop(node).await;
    }
    site.start(0, 3).await;
    site.start(1, 3).await;
    site.wait_until("two have a leader", |site| site.counter_value(0) >= ENTRIES)
        .await;

    site.start(2, 3).await;

    watch_replay(&site, 2).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn member_that_refills_its_store_reports_its_replay() {
    let mut site = Site::new();
    site.start_two().await;
    write_history(&site, 1).await;
    site.stop(1).await;
    site.delete_store(1);

    site.start(1, 2).await;

    watch_replay(&site, 1).await;
}

async fn write_history(site: &Site, node: usize) {
    while site.counter_value(node) < ENTRIES {
        // On a busy machine, the outcome may be unknown; the loop checks the counter instead.
        drop(site.add(node, 1).await);
    }
}

/// Waits until the replay of a member ends, and asserts that the member has all entries by then.
async fn watch_replay(site: &Site, node: usize) {
    let mut applied = site.group(node).state.applied();
    while site.group(node).is_replaying() {
        println!("replayed {} of {ENTRIES}", site.counter_value(node));
        tokio::time::timeout(TEST_TIMEOUT * 4, applied.changed())
            .await
            .unwrap()
            .unwrap();
    }
    assert!(
        site.counter_value(node) >= ENTRIES,
        "{} entries count as current",
        site.counter_value(node)
    );
}
