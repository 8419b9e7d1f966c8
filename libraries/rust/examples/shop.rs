//! A ticket shop. Any number of these, in Rust or Python, never sell the same seat.
//!
//! `docs/reference/rust.md` shows how to build and start such an agent.

#![expect(clippy::print_stdout, reason = "the output of an agent goes to its log")]

use std::time::Duration;

use covey_agent::{Agent, Client, Result, Variable};
use serde::Deserialize;

static SOLD: Variable<u64> = Variable::new("sold");

#[derive(Deserialize)]
struct Sale {
    /// Time that the customer takes to pay.
    #[serde(default)]
    seconds: u64,
}

async fn sell(covey: Client, sale: Sale) -> Result<String> {
    let price: u32 = covey.call("prices", "price", ()).await?;

    let lock = covey.lock("seats").lease(Duration::from_secs(4));
    lock.hold(async |covey| {
        let seat = SOLD.get(&covey).await?.unwrap_or(0) + 1;
        println!("holding seat {seat}");
        tokio::time::sleep(Duration::from_secs(sale.seconds)).await;

        SOLD.set(&covey, &seat).await?;
        Ok(format!("seat {seat} for {price} euros"))
    })
    .await
}

#[tokio::main]
async fn main() -> Result<()> {
    Agent::new()
        .method("sell", "Sells the next free seat.", sell)
        .run()
        .await
}
