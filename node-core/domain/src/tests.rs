//! Effects of the commands about the domain.

use std::cell::RefCell;

use covey_harness::{Person, Site};
use covey_node::control::ErrorCode;
use serde_json::{Value, json};

use crate::{COMMANDS, EXTENSION};

const SECRET: &str = "Y29ycmVjdCBob3JzZQ==";

#[tokio::test]
async fn every_command_has_its_documented_effect() {
    let site = Site::with(&[EXTENSION]);
    let executed = RefCell::default();
    let person = Person::new(site.start("otter").await, &executed).await;

    assert_eq!(person.await_row("domain.providers", "id", "rfc2136").await["is_tested"], true);
    for command in ["domain.renew", "domain.check", "domain.remove"] {
        let too_early = person.expect_error(command, json!({})).await;
        assert!(matches!(too_early, ErrorCode::BadArguments { .. }), "{too_early:?}");
    }

    // Nothing listens on port 1.
    let request = json!({
        "domain": "*.Home.Example.org",
        "provider": "rfc2136",
        "options": { "server": "127.0.0.1:1", "key-name": "covey" },
        "secrets": { "secret": SECRET },
        "acme_url": "https://127.0.0.1:1/dir",
    });
    for field in ["domain", "provider", "acme_url", "acme_root"] {
        let mut wrong = request.clone();
        wrong[field] = json!("no such thing");
        let error = person.expect_error("domain.set", wrong).await;
        assert!(matches!(error, ErrorCode::BadArguments { .. }), "{field}: {error:?}");
    }
    if !cfg!(target_os = "linux") {
        let error = person.expect_error("domain.set", request).await;
        assert!(matches!(error, ErrorCode::Unavailable { .. }), "{error:?}");
        return;
    }

    assert_eq!(person.run("domain.set", request).await["name"], "home.example.org");
    person
        .await_value(("address.status", json!({})), "/domain/state", "failed")
        .await;
    let status = person.run("address.status", json!({})).await.to_string();
    assert!(status.contains("can't be reached") && !status.contains(SECRET), "{status}");

    assert_eq!(person.run("domain.check", json!({})).await["state"], "no_address");
    let report = person.run("doctor.run", json!({})).await.to_string();
    assert!(report.contains("Your domain needs an address"), "{report}");
    assert_eq!(person.run("domain.renew", json!({})).await["name"], "home.example.org");

    person.run("domain.remove", json!({})).await;
    assert_eq!(person.run("address.status", json!({})).await["domain"], Value::Null);
    person.assert_executed(COMMANDS);
}
