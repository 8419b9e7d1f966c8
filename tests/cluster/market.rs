//! Auctions on real nodes: loss of the steward, and secrecy of sealed bids.

use std::{fs, path::Path, time::Duration};

use covey_cluster::{Cluster, Node, Tap, builtin, eventually, is_sampled};
use serde_json::{Value, json};

use crate::consensus::{await_full_voter_set, await_voters};

const TIMEOUT: Duration = Duration::from_secs(60);
const KINDS: [&str; 4] = ["english", "dutch", "first_price", "vickrey"];

/// Each node dies once during an auction of each kind, including the steward and the seller. The
/// auction has the same outcome on all nodes, and is paid once.
#[test]
fn auction_ends_once_whichever_node_dies() {
    let Some(cluster) = start_funded_cluster(3) else { return };
    let mut cluster = cluster;

    for (turn, kind) in KINDS.into_iter().enumerate() {
        // A sampled run has only one auction of each kind.
        for victim in (0..3).filter(|victim| !is_sampled() || turn % 3 == *victim) {
            let seller = (victim + 1) % 3;
            let rival = (victim + 2) % 3;
            let balances_before = balances(&cluster.nodes[seller]);
            let auction = open_auction(&cluster.nodes[seller], kind);
            match kind {
                "english" => {
                    bid(&cluster.nodes[victim], auction, 50);
                    bid(&cluster.nodes[rival], auction, 60);
                }
                "dutch" => {}
                _ => {
                    seal(&cluster.nodes[victim], auction, 70);
                    seal(&cluster.nodes[rival], auction, 60);
                }
            }

            cluster.nodes[victim].kill();
            if kind == "dutch" {
                accept(&cluster.nodes[rival], auction);
            }
            cluster.nodes[victim].start();

            let final_view = await_end(&cluster, auction);
            let sale = &final_view["outcome"]["sale"];
            let id = |node: usize| format!("owner/{}", cluster.nodes[node].id());
            let (winner, price) = match kind {
                "first_price" => (victim, 70),
                "vickrey" => (victim, 60),
                "english" => (rival, 60),
                _ => (rival, sale["price"].as_i64().unwrap()),
            };
            println!("{kind}, {} died: {sale}", cluster.nodes[victim].name());
            assert_eq!(sale["winner"], id(winner), "{kind}: {final_view:#}");
            assert_eq!(sale["price"], price, "{kind}: {final_view:#}");
            let balances_after = balances(&cluster.nodes[seller]);
            assert_eq!(
                balances_after[&id(seller)],
                balances_before[&id(seller)].as_i64().unwrap() + price
            );
            assert_eq!(
                balances_after[&id(winner)],
                balances_before[&id(winner)].as_i64().unwrap() - price
            );
            for node in &cluster.nodes {
                assert_eq!(node.get("ledger.audit", &json!({}))["faults"], json!([]));
                assert_eq!(balances(node), balances_after, "{kind}: all nodes have the same view");
            }
        }
    }
}

/// Before the reveal, the amount is in one private file of the bidder's node, and in no other file,
/// log, event, response or packet. Afterwards it is public, which shows that the search works.
#[test]
fn sealed_amount_stays_on_the_bidders_node_until_the_reveal() {
    const AMOUNT: u64 = 271_828_182_845;
    let Some(cluster) = start_funded_cluster(2) else { return };
    let [seller, bidder] = [&cluster.nodes[0], &cluster.nodes[1]];
    let owner = format!("owner/{}", bidder.id());
    seller.cli_ok(&["ledger", "issue", &owner, "1000000000000"]);
    let terms = json!({
        "kind": "vickrey", "lot": "a vase", "duration_ms": 300_000, "options": { "reveal": 20_000 },
    });
    let auction = seller.get("auction.create", &terms)["auction"].as_u64().unwrap();
    let feeds: Vec<_> = cluster.nodes.iter().map(|node| node.watch("events")).collect();

    // The command sends the amount to the bidder's own node over loopback, so the tap on that host
    // starts afterwards.
    let seller_tap = Tap::on(&cluster.lan, seller.host());
    seal(bidder, auction, AMOUNT);
    let taps = vec![seller_tap, Tap::on(&cluster.lan, bidder.host())];
    let view = bidder.get("auction.get", &json!({ "auction": auction }));
    assert_eq!(view["bidding"]["rows"][0]["state"], "sealed", "{view:#}");
    let locations = search(&cluster, auction, AMOUNT, taps);
    let openings = bidder.data().join("market");
    let is_private = matches!(&locations[..], [file] if Path::new(file).starts_with(&openings));
    assert!(is_private, "before the reveal: {locations:?}");
    let view = bidder.get("auction.get", &json!({ "auction": auction }));
    assert_eq!(view["phase"], "open", "the search ended before the reveal: {view:#}");

    let taps = tap(&cluster);
    seller.cli_ok(&["auction", "close", &auction.to_string()]);
    await_end(&cluster, auction);
    let locations = search(&cluster, auction, AMOUNT, taps);
    for expected_location in ["group", "auction.get", "wire"] {
        assert!(
            locations.iter().any(|location| location.contains(expected_location)),
            "{expected_location}: {locations:?}"
        );
    }
    drop(feeds);
}

/// Agents on all nodes are asked at once, bid, and reveal their bids. Agents that do not respond
/// are named.
#[test]
fn agents_of_all_nodes_bid_when_they_are_asked() {
    let Some(cluster) = start_funded_cluster(3) else { return };
    let seller = &cluster.nodes[0];
    for (index, node) in cluster.nodes.iter().enumerate() {
        let name = format!("bidder-{index}");
        let mut spec = builtin(&name, "bidder");
        spec["capabilities"] = json!(["render"]);
        start(seller, &spec, node);
        seller.cli_ok(&["ledger", "issue", &format!("agent/{name}"), "1000"]);
        let valuation = json!({ "lot": "a job", "credits": 100 * (index + 1) });
        let value = json!({ "name": name, "method": "value", "params": valuation });
        seller.get("agent.call", &value);
    }
    let mut silent_spec = builtin("mute", "echo");
    silent_spec["capabilities"] = json!(["render"]);
    start(seller, &silent_spec, &cluster.nodes[1]);

    // The English price depends on which bidder leads when the others drop out. The second bidder
    // stops at 200, so the last bid is above 150, and at most one step above that bidder's last.
    for (kind, prices) in [
        ("english", 151..=250),
        ("dutch", 300..=300),
        ("first_price", 225..=225),
        ("vickrey", 200..=200),
    ] {
        let options = match kind {
            "dutch" => json!({ "start": 400, "step": 50, "interval": 1_000 }),
            "english" => json!({ "reserve": 1, "increment": 50 }),
            _ => json!({}),
        };
        let terms = json!({
            "kind": kind, "lot": "a job", "duration_ms": 4_000, "options": options,
            "capability": "render", "solicit": true,
        });
        let auction = seller.get("auction.create", &terms)["auction"].as_u64().unwrap();

        let final_view = await_end(&cluster, auction);

        println!("{kind}: {}", final_view["outcome"]["sale"]);
        assert_eq!(final_view["outcome"]["sale"]["winner"], "agent/bidder-2", "{final_view:#}");
        let price = final_view["outcome"]["sale"]["price"].as_u64().unwrap();
        assert!(prices.contains(&price), "{final_view:#}");
        let solicitations = final_view["solicitations"].as_array().unwrap();
        let silent: Vec<&Value> =
            solicitations.iter().flat_map(|tally| tally["silent"].as_array().unwrap()).collect();
        assert_eq!(
            solicitations
                .iter()
                .filter_map(|solicitation| solicitation["solicited"].as_u64())
                .sum::<u64>(),
            4,
            "{final_view:#}"
        );
        assert_eq!(silent, [&json!("mute")]);
    }
}

/// Starts an agent on a node, and waits until it runs there.
fn start(caller: &Node, spec: &Value, host_node: &Node) {
    caller.get("agent.start", &json!({ "spec": spec, "pin": host_node.id() }));
    let name = spec["name"].as_str().unwrap();
    eventually("an agent runs", TIMEOUT, || {
        let agent = host_node.agent(name);
        let is_running = agent["phase"] == "running" && agent["node"] == host_node.id();
        if is_running { Ok(()) } else { Err(agent.to_string()) }
    });
}

/// Starts a cluster in which each owner has a hundred thousand credits.
fn start_funded_cluster(size: u8) -> Option<Cluster> {
    let cluster = Cluster::of_admins(size)?;
    if size < 3 {
        await_voters(&cluster, 1);
    } else {
        await_full_voter_set(&cluster);
    }
    for node in &cluster.nodes {
        let owner = format!("owner/{}", node.id());
        cluster.nodes[0].cli_ok(&["ledger", "issue", &owner, "100000"]);
    }
    Some(cluster)
}

fn open_auction(seller: &Node, kind: &str) -> u64 {
    let options = match kind {
        "dutch" => json!({ "start": 100, "floor": 40, "step": 10, "interval": 500 }),
        "english" => json!({ "increment": 5 }),
        _ => json!({ "reveal": 30_000 }),
    };
    // The durations leave a killed node enough time to return.
    let duration_ms = if kind == "dutch" { 30_000 } else { 6_000 };
    let terms = json!({
        "kind": kind, "lot": format!("a {kind} vase"), "duration_ms": duration_ms,
        "options": options,
    });
    let result = eventually("an auction is open", TIMEOUT, || {
        seller.ask("auction.create", &terms).map_err(|error| error.text)
    });
    result.0["auction"].as_u64().unwrap()
}

fn bid(node: &Node, auction: u64, amount: u32) {
    let key = format!("bid-{auction}-{amount}");
    let request = json!({ "auction": auction, "amount": amount, "key": key });
    eventually("a bid is accepted", TIMEOUT, || {
        node.ask("auction.bid", &request).map_err(|error| error.text)
    });
}

fn accept(node: &Node, auction: u64) {
    let request =
        json!({ "auction": auction, "max_price": 100, "key": format!("accept-{auction}") });
    eventually("the price is accepted", TIMEOUT, || {
        node.ask("auction.accept", &request).map_err(|error| error.text)
    });
}

fn seal(node: &Node, auction: u64, amount: u64) {
    node.cli_ok(&["auction", "seal", &auction.to_string(), &amount.to_string()]);
}

/// Waits until the auction has ended with the same result on all nodes, and returns it.
fn await_end(cluster: &Cluster, auction: u64) -> Value {
    let request = json!({ "auction": auction });
    let (final_view, _) = eventually("an auction is over", TIMEOUT, || {
        let views: Vec<Value> =
            cluster.nodes.iter().flat_map(|node| node.ask("auction.get", &request)).collect();
        let first = views.first().cloned().unwrap_or_default();
        let are_equal =
            views.len() == cluster.nodes.len() && views.iter().all(|view| *view == first);
        let has_ended = ["sold", "unsold"].contains(&first["phase"].as_str().unwrap_or_default());
        if are_equal && has_ended { Ok(first) } else { Err(format!("{views:#?}")) }
    });
    final_view
}

/// Returns the balance of every account.
fn balances(node: &Node) -> Value {
    let (accounts, _) = eventually("the accounts are listed", TIMEOUT, || {
        node.ask("ledger.accounts", &json!({})).map_err(|error| error.text)
    });
    let rows = accounts.as_array().unwrap().iter();
    rows.map(|row| (row["account"].as_str().unwrap().to_owned(), row["balance"].clone())).collect()
}

fn tap(cluster: &Cluster) -> Vec<Tap> {
    cluster.nodes.iter().map(|node| Tap::on(&cluster.lan, node.host())).collect()
}

/// Searches for an amount in the files, logs, responses, events and captured traffic of all nodes.
/// Returns the locations that contain the amount.
fn search(cluster: &Cluster, auction: u64, amount: u64, taps: Vec<Tap>) -> Vec<String> {
    let mut locations = Vec::new();
    let text = amount.to_string();
    for (node, tap) in cluster.nodes.iter().zip(taps) {
        if node.log().contains(&text) {
            locations.push(format!("{}: log", node.name()));
        }
        let mut files = Vec::new();
        walk(&node.data(), &mut files);
        for file in files {
            let bytes = fs::read(&file).unwrap_or_default();
            if encodings(amount).iter().any(|form| contains(&bytes, form)) {
                locations.push(file.display().to_string());
            }
        }
        let queries = [
            ("auction.get", json!({ "auction": auction })),
            ("auction.list", json!({})),
            ("ledger.accounts", json!({})),
            ("ledger.holds", json!({})),
            ("ledger.export", json!({})),
            ("event.query", json!({ "limit": 1_000 })),
            ("coordination.get", json!({})),
        ];
        for (command, arguments) in queries {
            if node.get(command, &arguments).to_string().contains(&text) {
                locations.push(format!("{}: {command}", node.name()));
            }
        }
        let traffic = tap.finish();
        assert!(
            contains(&traffic, b"auction.get"),
            "the packet capture of {} records traffic",
            node.name()
        );
        if encodings(amount).iter().any(|form| contains(&traffic, form)) {
            locations.push(format!("{}: wire", node.name()));
        }
    }
    locations
}

/// Returns the encodings of an amount: as text, as eight bytes in either order, and as a postcard
/// varint.
fn encodings(amount: u64) -> Vec<Vec<u8>> {
    let mut varint = Vec::new();
    let mut rest = amount;
    while rest > 0x7f {
        varint.push((rest & 0x7f | 0x80).try_into().unwrap());
        rest >>= 7;
    }
    varint.push(rest.try_into().unwrap());
    vec![
        amount.to_string().into_bytes(),
        amount.to_be_bytes().to_vec(),
        amount.to_le_bytes().to_vec(),
        varint,
    ]
}

fn contains(bytes: &[u8], needle: &[u8]) -> bool {
    let Some((first, rest)) = needle.split_first() else { return false };
    let mut remaining = bytes;
    while let Some(index) = remaining.iter().position(|byte| byte == first) {
        remaining = &remaining[index + 1..];
        if remaining.starts_with(rest) {
            return true;
        }
    }
    false
}

fn walk(folder: &Path, files: &mut Vec<std::path::PathBuf>) {
    for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
        let path = entry.path();
        if path.is_dir() { walk(&path, files) } else { files.push(path) }
    }
}
