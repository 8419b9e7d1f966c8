//! The libraries for agents: a shop in Rust and a shop in Python share a lock and a variable.
//!
//! Only the tickets that customers have received count. A seat whose answer is lost stays empty.

use std::{
    sync::{
        Mutex,
        atomic::{AtomicBool, Ordering},
    },
    thread,
};

use covey_agent::{Client, Target, Variable};
use covey_cluster::{
    Caller, Cluster, ErrorResponse, Node, StopOnDrop, TIMEOUT, TestAgent, agent_call, await_ok,
    await_state, executable, until,
};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::json;

const SHOPS: [&str; 2] = ["python", "rust"];
/// With two, the calls within one shop compete for the lock too.
const CUSTOMERS_PER_SHOP: usize = 2;
/// Time in which the test can freeze a sale. It is below the shops' lease, so a shop that thaws
/// writes at once, before a refused renewal could warn it.
const SLOW_PAYMENT_S: u64 = 2;

#[test]
fn no_seat_is_sold_twice_through_freezes_and_a_power_loss() {
    sell_through_faults(40, &["python"]);
}

mod variants {
    #[test]
    fn thousand_seats_are_sold_and_none_twice() {
        super::sell_through_faults(1_000, &["python", "rust", "prices", "rust"]);
    }
}

/// Freezes each shop once, and then cuts the power of each victim's computer during the sale.
fn sell_through_faults(seats: usize, victims: &[&str]) {
    let Some(mut cluster) = Cluster::new(3, 0) else { return };
    open_shops(&cluster);
    let tickets = Tickets::default();

    for (frozen, rival) in [("rust", "python"), ("python", "rust")] {
        await_ok(&format!("{frozen} freezes while it holds the lock"), || {
            freeze_holder(&cluster, &tickets, frozen, rival)
        });
    }
    for victim in victims {
        sell_through_power_loss(&mut cluster, &tickets, victim, seats / victims.len());
    }

    let mut sold = tickets.0.into_inner().unwrap();
    sold.sort_unstable();
    let twice: Vec<_> = sold.windows(2).filter(|pair| pair[0].seat == pair[1].seat).collect();
    assert!(twice.is_empty(), "sold twice: {twice:?}");
    assert!(sold.len() >= seats);
    check_from_outside(cluster.first(), sold.last().unwrap().seat);
}

fn open_shops(cluster: &Cluster) {
    let python = |name| {
        TestAgent::program(name, &["python3", "shop.py"])
            .file("shop.py", include_bytes!("agents/shop.py"))
    };
    let program = executable().with_file_name("covey-example-shop");
    let rust = TestAgent::program("rust", &[program.to_str().unwrap()]);

    // The founder leads the Raft group, so the first power loss also forces an election.
    for (agent, node) in [python("python"), rust, python("prices")]
        .into_iter()
        .zip(&cluster.nodes)
    {
        cluster.start(agent.json_rpc().capabilities(&["concert"]).on(node));
    }
    cluster.await_full_voter_set();
}

/// Freezes a shop between its read and its write, until its rival has sold that seat and the next.
/// An unfenced write would then set the count back. Returns an error if the freeze missed its moment.
fn freeze_holder(
    cluster: &Cluster,
    tickets: &Tickets,
    frozen: &'static str,
    rival: &'static str,
) -> Result<(), String> {
    let caller = cluster.first().caller().unwrap();
    let buy = |shop| await_ok(&format!("{shop} sells"), || tickets.buy(&caller, shop, 0));
    let seat = buy(frozen) + 1;

    let host = &cluster.nodes[cluster.host_index(frozen)];
    let [process] = cluster.await_processes(frozen);
    let pid = Pid::from_raw(process.pid.try_into().unwrap()).unwrap();

    thread::scope(|scope| {
        let slow_sale = scope.spawn(|| tickets.buy(&caller, frozen, SLOW_PAYMENT_S));
        let has_read = || !host.agent_log(frozen, &format!("holding seat {seat}")).is_empty();
        until("the shop picks a seat", || slow_sale.is_finished() || has_read());

        kill_process(pid, Signal::STOP).unwrap();
        let was_holder = holds_lock(host, frozen) && has_read();
        let rival_seat = buy(rival);
        buy(rival);
        kill_process(pid, Signal::CONT).unwrap();

        let outcome = slow_sale.join().unwrap();
        let was_refused = outcome.as_ref().is_err_and(|error| error.text.contains("lock seats"));
        if was_holder && rival_seat == seat && (was_refused || outcome.is_ok()) {
            return Ok(());
        }
        Err(format!("held: {was_holder}; seat {seat}: {outcome:?}; rival's seat: {rival_seat}"))
    })
}

fn holds_lock(node: &Node, shop: &str) -> bool {
    let locks = node.coordination().locks;
    locks
        .iter()
        .flat_map(|lock| &lock.leases)
        .any(|lease| lease.holder.session.as_str() == shop)
}

/// Sells `seats`, and halfway cuts the power of the computer that runs `victim`.
fn sell_through_power_loss(cluster: &mut Cluster, tickets: &Tickets, victim: &str, seats: usize) {
    let host = cluster.host_index(victim);
    let survivor = cluster.nodes[(host + 1) % cluster.nodes.len()].caller().unwrap();
    let is_closed = AtomicBool::new(false);

    thread::scope(|scope| {
        let _close = StopOnDrop(&is_closed);
        for shop in SHOPS.repeat(CUSTOMERS_PER_SHOP) {
            let (survivor, is_closed) = (&survivor, &is_closed);
            scope.spawn(move || {
                while !is_closed.load(Ordering::Relaxed) {
                    await_ok(&format!("{shop} sells"), || tickets.buy(survivor, shop, 0));
                }
            });
        }

        tickets.await_more(seats / 2);
        cluster.nodes[host].pull_plug();
        tickets.await_more(seats / 2);
    });

    cluster.nodes[host].power_on();
    for node in &cluster.nodes {
        node.await_reachable_voters(3);
    }
}

/// Uses the Rust client as a program outside the cluster does.
fn check_from_outside(node: &Node, last_seat: u64) {
    let covey = Client::connect_to(node.data()).unwrap();

    node.lan().inside(node.host(), || {
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()
            .unwrap();

        let count = Variable::<u64>::new("sold");
        assert!(
            await_ok("the count is read", || runtime.block_on(count.get(&covey)))
                >= Some(last_seat)
        );

        let wrong_call =
            || covey.call::<String>(Target::capable("concert"), "sell", json!({ "tip": 1 }));
        await_state(
            "a shop names the wrong parameter",
            || runtime.block_on(wrong_call()).unwrap_err(),
            |error| error.code() == "agent_error" && error.to_string().contains("tip"),
        );
    });
}

/// Tickets that the customers have received.
#[derive(Default)]
struct Tickets(Mutex<Vec<Ticket>>);

#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Ticket {
    seat: u64,
    shop: &'static str,
}

impl Tickets {
    fn buy(&self, caller: &Caller, shop: &'static str, seconds: u64) -> Result<u64, ErrorResponse> {
        let call = agent_call(shop, "sell", json!({ "seconds": seconds }));
        let answer = caller.request(&call, TIMEOUT)?.value;

        let seat = answer.as_str().unwrap().split(' ').nth(1).unwrap().parse().unwrap();
        self.0.lock().unwrap().push(Ticket { seat, shop });
        Ok(seat)
    }

    /// Waits for `count` further tickets, among them some of each shop.
    fn await_more(&self, count: usize) {
        let before = self.0.lock().unwrap().len();
        // Each sale has a deadline of its own, so that the machine's speed doesn't matter.
        for number in before..before + count {
            until(&format!("ticket {number} is sold"), || self.0.lock().unwrap().len() > number);
        }

        until("both shops sell", || {
            let new = &self.0.lock().unwrap()[before..];
            SHOPS.iter().all(|shop| new.iter().any(|ticket| ticket.shop == *shop))
        });
    }
}
