//! Restarts and their limit.

use super::*;

#[tokio::test(start_paused = true)]
async fn task_that_keeps_panicking_stops_the_node() {
    let supervisor = Supervisor::default();
    let mut starts = Vec::new();

    let create = || {
        starts.push(Instant::now());
        async { panic!("planted") }
    };
    supervisor.supervise("steward", create).await;

    let pauses: Vec<Duration> = starts.windows(2).map(|pair| pair[1] - pair[0]).collect();
    assert_eq!(u32::try_from(pauses.len()), Ok(MAX_RESTARTS));
    assert_eq!(pauses[..2], [FIRST_PAUSE, 2 * FIRST_PAUSE]);
    assert_eq!(pauses.last(), Some(&MAX_PAUSE));
    assert_eq!(supervisor.fatal_panic().unwrap().task, "steward");
}

#[tokio::test(start_paused = true)]
async fn rare_panics_are_listed_until_they_expire_and_do_not_stop_the_node() {
    let supervisor = Supervisor::default();
    let mut runs = 0;

    let create = || {
        runs += 1;
        let is_last = runs > 2 * MAX_RESTARTS;
        async move {
            sleep(MAX_PAUSE).await;
            assert!(is_last, "planted");
        }
    };
    supervisor.supervise("steward", create).await;

    assert_eq!(supervisor.fatal_panic(), None);
    assert_eq!(supervisor.recent_panics().len(), 1);
    sleep(PROBLEM_TTL).await;
    assert_eq!(supervisor.recent_panics(), []);
}
