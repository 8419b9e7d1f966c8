//! Effects of the commands about certificates and devices.

use serde_json::{Value, json};

use super::Person;
use crate::control::ErrorCode;

pub(super) async fn https(person: &Person<'_>) {
    let phone = json!({ "name": "phone", "role": "responder" });
    let too_early = person.expect_error("device.pair", phone.clone()).await;
    assert!(matches!(too_early, ErrorCode::BadArguments { .. }), "{too_early:?}");

    let create = json!({ "domains": ["fritz.box"], "replace": false });
    let authority = person.run("https.create", create).await["authority"].take();
    assert_eq!(authority["domains"], json!(["local", "home.arpa", "internal", "fritz.box"]));
    let keyless = person
        .expect_error("https.add", json!({ "pem": authority["pem"] }))
        .await;
    assert!(matches!(keyless, ErrorCode::BadArguments { .. }), "{keyless:?}");

    let pairing = person.run("device.pair", phone).await;
    let (_, code) = pairing["link"].as_str().unwrap().split_once("#pair=").unwrap();
    person
        .control
        .node
        .parts
        .https
        .devices()
        .finish_pairing(code)
        .unwrap()
        .unwrap();
    assert_eq!(person.run("device.list", json!({})).await[0]["role"], "responder");
    person.run("device.revoke", json!({ "name": "phone" })).await;
    assert_eq!(person.run("device.list", json!({})).await, json!([]));

    person.run("https.remove", json!({})).await;
    assert_eq!(person.run("https.get", json!({})).await["authority"], Value::Null);
}
