//! Effects of the command that opens a service to the internet.

use serde_json::json;

use super::Person;
use crate::control::ErrorCode;

pub(super) async fn domain_service(person: &Person<'_>) {
    let name = json!({ "name": "album" });
    let spec = json!({
        "name": "album",
        "runtime": { "kind": "program", "command": ["sleep", "600"], "stdio": "log" },
        "ports": [{ "reach": "lan" }],
    });
    person.run("agent.start", json!({ "spec": spec })).await;

    let wrong_port = json!({ "name": "album", "port": 8_080 });
    let error = person.expect_error("domain.service", wrong_port).await;
    assert!(matches!(error, ErrorCode::BadArguments { .. }), "{error:?}");

    for internet in [true, false] {
        person
            .run("domain.service", json!({ "name": "album", "internet": internet }))
            .await;
        assert_eq!(person.run("domain.service", name.clone()).await["is_on_internet"], internet);
    }

    person.run("agent.remove", name).await;
    person.await_no_row("agent.list", "id", "album").await;
}
