//! Virtual addresses. A valid one would be probed in the machine's own network, so only the cluster
//! tests set one.

use serde_json::json;

use super::Person;
use crate::control::ErrorCode;

pub(super) async fn address(person: &Person<'_>) {
    for ip in ["printer", "fd00::1", "10.0.0.200/24"] {
        let error = person.expect_error("address.set", json!({ "ip": ip })).await;
        assert!(matches!(error, ErrorCode::BadArguments { .. }), "{error:?}");
    }
    person.expect_error("address.set", json!({ "ip": "127.0.0.2" })).await;
    person.expect_error("address.remove", json!({})).await;

    let status = person.run("address.status", json!({})).await;
    assert_eq!(status["addresses"], json!([]));
}
