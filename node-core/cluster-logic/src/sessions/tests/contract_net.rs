//! Contract net: awards, refusals, no deals.

use serde_json::{Value, json};

use super::{Log, plan};

#[test]
fn cheapest_bid_wins_and_ties_go_to_the_first_listed() {
    let mut log = Log::default();
    let deal = log.start(plan("contract_net", 3, &[]));
    log.submit_responses(deal, &[("c", bid(7)), ("b", bid(7)), ("a", bid(9))])
        .unwrap();
    log.submit_responses(deal, &[("b", json!({ "accept": true }))])
        .unwrap();

    let (settled, result) = log.result(deal);
    assert!(settled && result["winner"] == "b" && result["price"] == 7, "{result}");
}

#[test]
fn next_best_is_asked_after_a_refusal_and_after_silence() {
    let mut log = Log::default();
    let deal = log.start(plan("contract_net", 3, &[("award", "highest_price")]));
    log.submit_responses(deal, &[("a", bid(9)), ("b", bid(7)), ("c", bid(5))])
        .unwrap();
    log.submit_responses(deal, &[("a", json!({ "accept": false, "reason": "busy" }))])
        .unwrap();
    log.clock = log.session(deal).round_deadline;
    log.expire_round(deal).unwrap();
    log.submit_responses(deal, &[("c", json!({ "accept": true }))])
        .unwrap();

    let (settled, result) = log.result(deal);
    assert!(settled && result["winner"] == "c", "{result}");
    assert_eq!(result["refusals"], json!({ "a": "busy", "b": "no answer" }));
}

#[test]
fn failed_negotiation_reports_its_reason() {
    let decline = || json!({ "decline": "no time" });
    let mut log = Log::default();
    let without_bids = log.start(plan("contract_net", 2, &[]));
    log.submit_responses(without_bids, &[("a", decline()), ("b", decline())])
        .unwrap();
    let over_limit = log.start(plan("contract_net", 2, &[("limit", "5")]));
    log.submit_responses(over_limit, &[("a", bid(6)), ("b", decline())])
        .unwrap();
    let all_refused = log.start(plan("contract_net", 1, &[]));
    log.submit_responses(all_refused, &[("a", bid(6))]).unwrap();
    log.submit_responses(all_refused, &[("a", json!({ "accept": false }))])
        .unwrap();

    let reasons = [without_bids, over_limit, all_refused]
        .map(|session| log.result(session).1["reason"].clone());
    assert_eq!(reasons, ["no_bids", "none_within_limit", "all_refused"]);
}

fn bid(price: u64) -> Value {
    json!({ "price": price })
}
