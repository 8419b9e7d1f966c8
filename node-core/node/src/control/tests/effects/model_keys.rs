//! Effects of the commands about the keys for models.

use serde_json::json;

use super::Person;
use crate::control::ErrorCode;

pub(super) async fn model_keys(person: &Person<'_>) {
    let phone = || json!({ "name": "phone" });
    let secret = person.run("model.add_key", phone()).await["key"].take();
    let keys = person.run("model.keys", json!({})).await;
    assert_eq!(keys[0]["account"], format!("owner/{}", person.control.node.id()));
    assert_eq!(keys[0]["status"], "active");
    assert!(!keys.to_string().contains(secret.as_str().unwrap()));
    for refused in [phone(), json!({ "name": "thief", "account": "escrow" })] {
        let refusal = person.expect_error("model.add_key", refused).await;
        assert!(matches!(refusal, ErrorCode::BadArguments { .. }), "{refusal:?}");
    }

    let budget = json!({ "tokens": 0, "period": "month" });
    person
        .run("model.set_budget", json!({ "name": "phone", "budget": budget }))
        .await;
    assert_eq!(person.run("model.keys", json!({})).await[0]["status"], "used_up");

    person.run("model.revoke_key", phone()).await;
    assert_eq!(person.run("model.keys", json!({})).await, json!([]));
}
