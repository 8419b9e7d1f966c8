//! Guided tour of the demo, in three steps: a failover, a vote and an auction.
//!
//! Each step polls the cluster and derives its text from what it finds, until the step is done.
//! The steps run concurrently, so the user can take them in any order.

use std::time::Duration;

use tokio::{
    sync::watch,
    time::{Instant, sleep},
};

use super::{
    auction::{self, Rivals},
    cafe,
    cluster::Cluster,
    computer::Computer,
    failover, primes,
    view::Step,
    vote,
};
use crate::CliResult;

/// Interval at which each step polls the cluster. The panel polls the demo at the same rate.
const INTERVAL: Duration = Duration::from_secs(1);
/// How long a step hides errors and keeps its last text. Requests can fail while Raft elects a new
/// leader, and this is longer than an election.
const ERROR_DELAY: Duration = Duration::from_secs(10);

/// Forms the cluster, and starts its agents and jobs.
pub(super) async fn prepare(cluster: &Cluster) -> CliResult<()> {
    cluster.form().await?;
    tokio::try_join!(
        failover::start_guestbook(cluster),
        vote::start_advisers(cluster),
        cafe::open(cluster),
        primes::schedule(cluster)
    )?;
    Ok(())
}

/// Keeps `steps` up to date until all are done.
pub(super) async fn run(cluster: &Cluster, steps: &watch::Sender<Vec<Step>>) {
    let titles = [failover::TITLE, vote::TITLE, auction::TITLE];
    steps.send_replace(titles.map(|title| Step::open(title, "Starting…", None)).to_vec());

    // Number of computers that a step needs. Votes and auctions go through Raft.
    let any_one = 1;
    let majority = 2;

    let tour = Tour { cluster, steps };
    let mut rivals = Rivals::default();
    tokio::join!(
        tour.follow(failover::TITLE, any_one, async |computer| {
            failover::observe(cluster, computer).await
        }),
        tour.follow(vote::TITLE, majority, async |computer| vote::advance(cluster, computer).await),
        tour.follow(auction::TITLE, majority, async |computer| {
            rivals.advance(cluster, computer).await
        }),
    );
}

struct Tour<'a> {
    cluster: &'a Cluster,
    steps: &'a watch::Sender<Vec<Step>>,
}

impl Tour<'_> {
    /// Calls `advance` with the user's computer and publishes the result, until the step is done.
    /// The step pauses while fewer than `min_computers` are on.
    async fn follow(
        &self,
        title: &str,
        min_computers: usize,
        mut advance: impl AsyncFnMut(&Computer) -> CliResult<Step>,
    ) {
        let mut last_success = Instant::now();

        loop {
            let result = match self.cluster.user_computer() {
                None => Ok(self.blocked_step(title, "All computers are off.")),
                Some(_) if self.cluster.running().len() < min_computers => {
                    let text = "This needs a majority: two of the three computers.";
                    Ok(self.blocked_step(title, text))
                }
                Some(user_computer) => advance(user_computer).await,
            };

            match result {
                Ok(step) if step.done => return self.publish(step),
                Ok(step) => {
                    last_success = Instant::now();
                    self.publish(step);
                }
                Err(_) if last_success.elapsed() < ERROR_DELAY => {}
                Err(error) => {
                    self.publish(self.blocked_step(title, &format!("Trying again: {error}")));
                }
            }

            sleep(INTERVAL).await;
        }
    }

    /// Returns a step that cannot advance, and that offers to switch a computer on.
    fn blocked_step(&self, title: &str, text: &str) -> Step {
        Step::open(title, text, self.cluster.switch_on_action())
    }

    /// Replaces the published step that has the same title.
    fn publish(&self, step: Step) {
        self.steps.send_modify(|steps| {
            if let Some(slot) = steps.iter_mut().find(|slot| slot.title == step.title) {
                *slot = step;
            }
        });
    }
}
