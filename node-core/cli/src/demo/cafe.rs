//! A café of five agents that keep calling each other, so that the map of calls has real traffic.
//!
//! `guests` orders from `waiter`, which calls `baker` or `cook`, and both of these call `pantry`.
//! The two also take turns with the lock `oven`. All are roles of the `covey` program, because the
//! demo must work on a computer without Python.

use std::time::Duration;

use covey_agent::{Agent, Client, Error, Result};
use covey_node::control::StartAgent;
use serde::Deserialize;
use serde_json::json;
use tokio::time::sleep;

use super::{
    cluster::Cluster,
    process::{SETUP_TIMEOUT, retry},
};
use crate::{CliError, CliResult, out::Out};

/// Orders of the guests, which repeat. The dishes differ in number, so that the rates differ.
const ORDERS: [&str; 3] = ["bread", "pizza", "bread"];
/// Pause between two orders: lively on the map, and no load to speak of.
const ORDER_INTERVAL: Duration = Duration::from_secs(1);
/// Pause after an error. It outlasts a failover, which thus fails too few calls to raise a problem.
const RETRY_INTERVAL: Duration = Duration::from_secs(10);
/// Times to serve each dish. The pizza is slow enough to stand out on the map.
const BREAD_TIME: Duration = Duration::from_millis(20);
const PIZZA_TIME: Duration = Duration::from_millis(300);
/// Length of a turn at the oven. Each turn adds two events, which must not crowd the timeline.
const BAKING_TIME: Duration = Duration::from_secs(30);

#[derive(Deserialize)]
struct Order {
    dish: String,
}

#[derive(Deserialize)]
struct Portion {
    ingredient: String,
    grams: u32,
}

/// Starts the agents, each after those that it calls. Every call goes to another computer.
pub(super) async fn open(cluster: &Cluster) -> CliResult<()> {
    let Cluster { desk, attic, studio, .. } = cluster;
    let agents = [
        ("pantry", studio),
        ("baker", attic),
        ("cook", desk),
        ("waiter", studio),
        ("guests", desk),
    ];

    for (name, computer) in agents {
        let command = json!([cluster.program.to_string_lossy(), "demo", "process", "cafe", name]);
        let spec = json!({
            "name": name,
            "runtime": { "kind": "program", "command": command, "stdio": "json_rpc" },
        });
        let request = json!({ "spec": spec, "pin": computer.id(), "replace": true });
        retry(SETUP_TIMEOUT, || desk.call::<StartAgent>(request.clone())).await?;
    }

    Ok(())
}

/// Runs the agent with this role, until Covey stops it.
pub(super) async fn run(role: &str) -> CliResult<()> {
    let agent = match role {
        "guests" => Agent::new().background(keep_ordering),
        "waiter" => Agent::new().method("order", "Brings a dish: bread or pizza.", order),
        "baker" => Agent::new()
            .method("bread", "Spreads a slice of bread with butter from the pantry.", bread)
            .background(keep_baking),
        "cook" => Agent::new()
            .method("pizza", "Tops a pizza with cheese from the pantry.", pizza)
            .background(keep_baking),
        "pantry" => Agent::new().method("take", "Weighs out an ingredient.", take),
        _ => return Err(CliError::Usage(format!("the café has no {role}"))),
    };

    agent.run().await.map_err(|error| CliError::Failed(error.to_string()))
}

async fn keep_ordering(covey: Client) -> Result<()> {
    loop {
        for dish in ORDERS {
            sleep(ORDER_INTERVAL).await;
            match covey.call::<String>("waiter", "order", json!({ "dish": dish })).await {
                Ok(meal) => log(&format!("got {meal}")),
                Err(error) => pause_after(&error).await,
            }
        }
    }
}

async fn order(covey: Client, Order { dish }: Order) -> Result<String> {
    match dish.as_str() {
        "bread" => covey.call("baker", "bread", ()).await,
        "pizza" => covey.call("cook", "pizza", ()).await,
        _ => Err(Error::new(format!("we have bread and pizza, but no {dish}"))),
    }
}

async fn bread(covey: Client, (): ()) -> Result<String> {
    let portion = json!({ "ingredient": "butter", "grams": 10 });
    let butter: String = covey.call("pantry", "take", portion).await?;
    sleep(BREAD_TIME).await;
    Ok(format!("bread with {butter}"))
}

async fn pizza(covey: Client, (): ()) -> Result<String> {
    let portion = json!({ "ingredient": "cheese", "grams": 80 });
    let cheese: String = covey.call("pantry", "take", portion).await?;
    sleep(PIZZA_TIME).await;
    Ok(format!("pizza with {cheese}"))
}

async fn take(_covey: Client, Portion { ingredient, grams }: Portion) -> Result<String> {
    Ok(format!("{grams} g of {ingredient}"))
}

/// Takes turns at the oven. Orders don't wait for it, because a lock needs two running computers.
async fn keep_baking(covey: Client) -> Result<()> {
    loop {
        let turn = covey.lock("oven").wait(BAKING_TIME * 2).hold(|_| async {
            log("has the oven");
            sleep(BAKING_TIME).await;
            log("is done with the oven");
            Ok(())
        });

        if let Err(error) = turn.await {
            pause_after(&error).await;
        }
    }
}

async fn pause_after(error: &Error) {
    log(&format!("will try again: {error}"));
    sleep(RETRY_INTERVAL).await;
}

/// Writes to standard error, which is the log of an agent.
fn log(text: &str) {
    Out::new(false).note(text);
}
