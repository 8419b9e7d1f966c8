//! An order book that keeps every order it has answered, also if its computer is lost.
//!
//! Start it with `--keep-state`; `docs/reference/rust.md` shows how to build such an agent.

use covey_agent::{Agent, Result, State};
use serde::Deserialize;

#[derive(Deserialize)]
struct NewOrder {
    order: u64,
}

#[tokio::main]
async fn main() -> Result<()> {
    let orders = State::new(Vec::<u64>::new());

    Agent::new()
        .keep(orders)
        .method(
            "add",
            "Adds an order, and returns its position.",
            move |_, new: NewOrder| async move {
                Ok(orders.update(|orders| {
                    orders.push(new.order);
                    orders.len() - 1
                }))
            },
        )
        .method(
            "orders",
            "Lists all orders.",
            move |_, ()| async move { Ok(orders.read(Vec::clone)) },
        )
        .run()
        .await
}
