//! Jobs of the demo. They count prime numbers, so that the charts have a modest load to show.

use std::time::{Duration, Instant};

use covey_node::control::{AddSchedule, ListSchedules, RunSchedule};
use serde_json::{Value, json};
use tokio::time::sleep;

use super::{
    cluster::Cluster,
    process::{SETUP_TIMEOUT, retry},
};
use crate::{CliResult, out::Out};

const SCHEDULE: &str = "count-primes";
/// Length of a job. One starts every minute, so half a minute makes the charts rise and fall.
const RUN_TIME: Duration = Duration::from_secs(30);
/// Work between two pauses. With [`PAUSE`], a job takes a fifth of one CPU.
const BURST: Duration = Duration::from_millis(40);
const PAUSE: Duration = Duration::from_millis(160);

/// Returns the specification of one job.
pub(super) fn job(cluster: &Cluster) -> Value {
    json!({ "command": cluster.command_line("primes") })
}

/// Runs a job now, and then every minute.
pub(super) async fn schedule(cluster: &Cluster) -> CliResult<()> {
    let work = json!({ "job": job(cluster) });
    let schedule = json!({ "name": SCHEDULE, "cron": "* * * * *", "work": work });

    // An attempt that reported an error may still have added the schedule.
    retry(SETUP_TIMEOUT, || async {
        if cluster.desk.call::<ListSchedules>(json!({})).await?.is_empty() {
            cluster.desk.call::<AddSchedule>(schedule.clone()).await?;
        }
        Ok(())
    })
    .await?;

    // This fails if the first planned run is under way, which serves just as well.
    let _ = cluster.desk.call::<RunSchedule>(json!({ "name": SCHEDULE })).await;
    Ok(())
}

/// Counts prime numbers for [`RUN_TIME`], and prints the result.
pub(super) async fn count(out: &Out) {
    let start = Instant::now();
    let mut number: u64 = 1;
    let mut primes: u64 = 0;

    while start.elapsed() < RUN_TIME {
        let burst_start = Instant::now();
        while burst_start.elapsed() < BURST {
            number += 1;
            if is_prime(number) {
                primes += 1;
            }
        }
        sleep(PAUSE).await;
    }

    out.line(&format!("There are {primes} prime numbers up to {number}."));
}

/// Whether `number`, which is at least 2, is prime.
fn is_prime(number: u64) -> bool {
    (2..=number.isqrt()).all(|factor| !number.is_multiple_of(factor))
}
