//! Auctions on real nodes: loss of the steward, and secrecy of sealed bids.

use std::{collections::BTreeMap, fs, path::Path};

use covey_cluster::{
    Cluster, Node, Tap, agent_call,
    api::{
        AcceptPrice, Account, AuctionBidsView, AuctionPhase, AuctionView, AuditLedger,
        BidInAuction, BidState, Builtin, CreateAuction, Credits, GetAuction, ListAccounts,
    },
    await_state, builtin, is_sampled, named,
};
use serde_json::json;

const KINDS: [&str; 4] = ["english", "dutch", "first_price", "vickrey"];

/// Each node dies once during an auction of each kind, including the steward and the seller. The
/// auction has the same outcome on all nodes, and is paid once.
#[test]
fn auction_ends_once_whichever_node_dies() {
    let Some(mut cluster) = start_funded_cluster(3) else {
        return;
    };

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

            let sale = await_end(&cluster, auction).outcome.unwrap().sale.unwrap();
            let id = |node: usize| Account::Owner(cluster.nodes[node].id());
            let (winner, price) = match kind {
                "first_price" => (victim, 70),
                "vickrey" => (victim, 60),
                "english" => (rival, 60),
                _ => (rival, sale.price.signed()),
            };
            assert_eq!((sale.winner, sale.price.signed()), (id(winner), price), "{kind}");

            let balances_after = balances(&cluster.nodes[seller]);
            assert_eq!(balances_after[&id(seller)], balances_before[&id(seller)] + price);
            assert_eq!(balances_after[&id(winner)], balances_before[&id(winner)] - price);
            for node in &cluster.nodes {
                assert_eq!(node.await_reply(&AuditLedger {}).faults, []);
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
    let auction = seller
        .request(&terms("vickrey", "a vase", 600_000, &[("reveal", 60_000)]))
        .auction;
    let query = GetAuction { auction, stale: false };
    let feeds: Vec<_> = cluster.nodes.iter().map(|node| node.watch("events")).collect();

    // The command sends the amount to the bidder's own node over loopback, so the tap on that host
    // starts afterwards.
    let seller_tap = Tap::on(&cluster.lan, seller.host());
    seal(bidder, auction, AMOUNT);
    let taps = vec![seller_tap, Tap::on(&cluster.lan, bidder.host())];
    let bidding = bidder.request(&query).bidding;
    let Some(AuctionBidsView::Sealed { rows, .. }) = bidding else {
        panic!("{bidding:?}")
    };
    assert_eq!(rows[0].state, BidState::Sealed);
    let locations = search(&cluster, auction, AMOUNT, taps);
    let openings = bidder.data().join("market");
    let is_private = matches!(&locations[..], [file] if Path::new(file).starts_with(&openings));
    assert!(is_private, "before the reveal: {locations:?}");
    assert_eq!(bidder.request(&query).phase, AuctionPhase::Open, "the search ended too late");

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
        cluster.start(builtin(&name, Builtin::Bidder).capabilities(&["render"]).on(node));
        seller.await_running_on(&name, node);
        seller.cli_ok(&["ledger", "issue", &format!("agent/{name}"), "1000"]);
        let valuation = json!({ "lot": "a job", "credits": 100 * (index + 1) });
        seller.request(&agent_call(&name, "value", valuation));
    }
    cluster.start(
        builtin("mute", Builtin::Echo)
            .capabilities(&["render"])
            .on(&cluster.nodes[1]),
    );
    seller.await_running_on("mute", &cluster.nodes[1]);

    // The English price depends on which bidder leads when the others drop out. The second bidder
    // stops at 200, so the last bid is above 150, and at most one step above that bidder's last.
    for (kind, prices) in [
        ("english", 151..=250),
        ("dutch", 300..=300),
        ("first_price", 225..=225),
        ("vickrey", 200..=200),
    ] {
        let options: &[_] = match kind {
            "dutch" => &[("start", 400), ("step", 50), ("interval", 2_000)],
            "english" => &[("reserve", 1), ("increment", 50)],
            _ => &[],
        };
        let request = CreateAuction {
            capability: Some(named("render")),
            solicit: true,
            ..terms(kind, "a job", 8_000, options)
        };
        let auction = seller.request(&request).auction;

        let final_view = await_end(&cluster, auction);

        let sale = final_view.outcome.unwrap().sale.unwrap();
        assert_eq!(sale.winner, Account::Agent(named("bidder-2")), "{kind}");
        assert!(prices.contains(&sale.price.get()), "{kind}: {sale:?}");

        let tallies = final_view.solicitations;
        let silent: Vec<_> = tallies.iter().flat_map(|tally| &tally.silent).collect();
        assert_eq!(tallies.iter().map(|tally| tally.solicited).sum::<u32>(), 4, "{tallies:?}");
        assert_eq!(silent, [&named("mute")]);
    }
}

fn terms(kind: &str, lot: &str, duration_ms: u64, options: &[(&str, u64)]) -> CreateAuction {
    CreateAuction {
        kind: kind.to_owned(),
        lot: lot.to_owned(),
        duration_ms,
        options: options
            .iter()
            .map(|&(name, value)| (name.to_owned(), value))
            .collect(),
        capability: None,
        bidders: Vec::new(),
        solicit: false,
        key: None,
    }
}

/// Starts a cluster in which each owner has a hundred thousand credits.
fn start_funded_cluster(size: u8) -> Option<Cluster> {
    let cluster = Cluster::new(size, 0)?;
    if size < 3 {
        cluster.await_voters(1);
    } else {
        cluster.await_full_voter_set();
    }
    for node in &cluster.nodes {
        let owner = format!("owner/{}", node.id());
        cluster.nodes[0].cli_ok(&["ledger", "issue", &owner, "100000"]);
    }
    Some(cluster)
}

fn open_auction(seller: &Node, kind: &str) -> u64 {
    let options: &[_] = match kind {
        "dutch" => &[("start", 100), ("floor", 40), ("step", 10), ("interval", 500)],
        "english" => &[("increment", 5)],
        _ => &[("reveal", 60_000)],
    };
    // The durations leave a killed node enough time to return.
    let duration_ms = if kind == "dutch" { 60_000 } else { 10_000 };
    seller
        .await_reply(&terms(kind, &format!("a {kind} vase"), duration_ms, options))
        .auction
}

pub(crate) fn bid(node: &Node, auction: u64, amount: u64) {
    let key = Some(format!("bid-{auction}-{amount}"));
    let amount = Credits::new(amount).unwrap();
    node.await_reply(&BidInAuction { auction, amount, agent: None, key });
}

fn accept(node: &Node, auction: u64) {
    let key = Some(format!("accept-{auction}"));
    let max_price = Credits::new(100).unwrap();
    node.await_reply(&AcceptPrice { auction, max_price, agent: None, key });
}

fn seal(node: &Node, auction: u64, amount: u64) {
    node.cli_ok(&["auction", "seal", &auction.to_string(), &amount.to_string()]);
}

/// Waits until the auction has ended with the same result on all nodes, and returns it.
fn await_end(cluster: &Cluster, auction: u64) -> AuctionView {
    let query = GetAuction { auction, stale: false };
    let read = || {
        cluster
            .nodes
            .iter()
            .map(|node| node.await_reply(&query))
            .collect::<Vec<_>>()
    };

    let mut views = await_state("the auction is over", read, |views| {
        let has_ended = matches!(views[0].phase, AuctionPhase::Sold | AuctionPhase::Unsold);
        has_ended && views.iter().all(|view| *view == views[0])
    });
    views.remove(0)
}

/// Returns the balance of every account.
fn balances(node: &Node) -> BTreeMap<Account, i64> {
    let accounts = node.await_reply(&ListAccounts { stale: false });
    accounts.into_iter().map(|row| (row.account, row.balance)).collect()
}

fn tap(cluster: &Cluster) -> Vec<Tap> {
    cluster
        .nodes
        .iter()
        .map(|node| Tap::on(&cluster.lan, node.host()))
        .collect()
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
            let bytes = read_without_padding(&file);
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
            if node.ask(command, &arguments).unwrap().to_string().contains(&text) {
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

/// Reads a file without the zeros at its end, except for a page. A journal is padded to 64 MiB, and
/// unoptimised code takes many seconds to search those.
fn read_without_padding(file: &Path) -> Vec<u8> {
    const PAGE: usize = 4_096;

    let mut bytes = fs::read(file).unwrap_or_default();
    while bytes.ends_with(&[0; 2 * PAGE]) {
        bytes.truncate(bytes.len() - PAGE);
    }
    bytes
}

fn contains(bytes: &[u8], needle: &[u8]) -> bool {
    let Some((first, rest)) = needle.split_first() else {
        return false;
    };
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
        if path.is_dir() {
            walk(&path, files);
        } else {
            files.push(path);
        }
    }
}
