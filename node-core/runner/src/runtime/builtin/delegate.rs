//! Builtin agent that takes part in sessions and decides by the load of its machine.
//!
//! A *session* is one run of a protocol in which several participants reach a common result, such
//! as a vote. The delegate has a simple answer to every step of these protocols, so that sessions
//! can be tried without writing a program.

use std::{collections::BTreeMap, thread};

use bytes::Bytes;
use serde::{
    Deserialize,
    de::{DeserializeOwned, IgnoredAny},
};
use serde_json::{Value, json};

use super::{no_method, parse};
use crate::{call::LocalCallError, node_api::NodeApiError};

/// Request of a session, reduced to the field that matters here.
#[derive(Deserialize)]
struct DelegateRequest<T> {
    body: T,
}

#[derive(Deserialize)]
struct DelegateOptions {
    options: Vec<String>,
}

#[derive(Deserialize)]
struct DelegateResources {
    resources: BTreeMap<String, u64>,
}

#[derive(Deserialize)]
struct DelegateAnswers {
    answers: BTreeMap<String, IgnoredAny>,
}

/// Answers a request of a session.
pub(super) fn answer(method: &str, params: &Bytes) -> Result<Bytes, LocalCallError> {
    let load = load_percent().ok_or_else(unknown_load)?;

    let response = match method {
        "session.vote" => vote(&body::<DelegateOptions>(params)?.options, load),
        "session.weigh" => json!({ "vote": 100 - load, "reason": describe_load(load) }),
        "session.offer" if load >= 100 => json!({ "decline": describe_load(load) }),
        "session.offer" => json!({ "price": load + 1, "terms": describe_load(load) }),
        "session.accept" => json!({ "accept": load < 100, "reason": describe_load(load) }),
        "session.demand" => demand(body::<DelegateResources>(params)?.resources, load),
        "session.propose" => json!({ "proposal": describe_load(load) }),
        "session.review" => json!({ "accept": load < 50, "critique": describe_load(load) }),
        "session.solve" => json!({ "answer": describe_load(load) }),
        "session.judge" => judge(body::<DelegateAnswers>(params)?.answers, load),
        "session.ended" => Value::Null,
        _ => return Err(no_method(method)),
    };

    Ok(response.to_string().into())
}

fn body<T: DeserializeOwned>(params: &Bytes) -> Result<T, LocalCallError> {
    parse::<DelegateRequest<T>>(params).map(|request| request.body)
}

/// Votes for the first option while the machine is less than half busy, else for the last.
fn vote(options: &[String], load: u64) -> Value {
    let option = if load < 50 { options.first() } else { options.last() };
    match option {
        Some(option) => json!({ "option": option, "reason": describe_load(load) }),
        None => json!({ "abstain": true }),
    }
}

/// Demands the idle share of every resource, and at least one unit.
fn demand(resources: BTreeMap<String, u64>, load: u64) -> Value {
    let mut demands = BTreeMap::new();
    for (name, available) in resources {
        let idle_share = u128::from(available) * u128::from(100 - load) / 100;
        demands.insert(name, u64::try_from(idle_share).unwrap_or(available).max(1));
    }

    json!({ "demands": demands })
}

/// Gives every answer the same score: the idle percentage of the machine.
fn judge(answers: BTreeMap<String, IgnoredAny>, load: u64) -> Value {
    let scores: BTreeMap<_, _> = answers.into_keys().map(|answer| (answer, 100 - load)).collect();
    json!({ "scores": scores, "reason": describe_load(load) })
}

fn unknown_load() -> LocalCallError {
    LocalCallError::agent(NodeApiError::FAILED, "the load of its machine is unknown".to_owned())
}

fn describe_load(load: u64) -> String {
    format!("its machine was {load} % busy within the last minute")
}

/// Returns the load of the machine from 0 to 100: the load average of the last minute per CPU, in
/// percent.
fn load_percent() -> Option<u64> {
    let processors = thread::available_parallelism().map_or(1, usize::from);
    let total_load = sysinfo::System::load_average().ok()?.one * 100.0;

    let percent = rounded(total_load) / u64::try_from(processors).unwrap_or(u64::MAX).max(1);
    Some(percent.min(100))
}

#[expect(
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "rounded and not negative; a float beyond u64 becomes its greatest value"
)]
fn rounded(number: f64) -> u64 {
    number.round().max(0.0) as u64
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn votes_bids_and_demands_follow_the_machine_load() {
        let options = ["approve", "reject"].map(ToOwned::to_owned);
        let resources = || BTreeMap::from([("cpu".to_owned(), 8), ("gpu".to_owned(), 1)]);

        assert_eq!(vote(&options, 49)["option"], "approve");
        assert_eq!(vote(&options, 50)["option"], "reject");
        assert_eq!(demand(resources(), 50), json!({ "demands": { "cpu": 4, "gpu": 1 } }));
        assert_eq!(demand(resources(), 100), json!({ "demands": { "cpu": 1, "gpu": 1 } }));
    }

    #[test]
    fn answers_have_the_requested_form() {
        let params = r#"{"body":{"options":["a","b"],"resources":{"r":4},"answers":{"1":"a"}}}"#;
        let params = Bytes::from(params);

        for method in "vote weigh offer accept demand propose review solve judge ended".split(' ') {
            assert!(answer(&format!("session.{method}"), &params).is_ok(), "{method}");
        }
        assert!(answer("echo", &params).is_err());
    }
}
