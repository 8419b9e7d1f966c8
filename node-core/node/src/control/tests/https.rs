//! Certificates and keys between members. The nodes listen on loopback, so no port for HTTPS opens.

use std::fs;

use covey_node_logic::problems::ProblemKind;
use serde_json::json;

use super::{Site, eventually, expect_error, join, until};
use crate::{
    Views,
    control::{Control, ErrorCode},
    https::panel_host,
};

#[tokio::test]
async fn key_follows_the_admins_and_a_former_custodian_is_a_problem() {
    let site = Site::new();
    let otter = site.start("otter").await;
    let heron = site.start("heron").await;
    join(&heron, &otter, "admin").await;
    let create = |replace: bool| json!({ "domains": [], "replace": replace });
    let is_exposed = |views: &Views| {
        views
            .status
            .problems
            .iter()
            .any(|problem| problem.kind == ProblemKind::SecretExposed)
    };

    otter.call("https.create", create(false)).await.unwrap();
    await_key_count(&site, &heron, 1).await;
    let second_creation = expect_error(&heron, "https.create", create(false)).await;
    assert!(matches!(second_creation, ErrorCode::BadArguments { .. }), "{second_creation:?}");

    let demotion = json!({ "node": heron.node.id(), "role": "worker" });
    otter.call("member.role", demotion).await.unwrap();
    until(&otter, is_exposed).await;
    await_key_count(&site, &heron, 0).await;

    otter.call("https.create", create(true)).await.unwrap();
    until(&otter, |views| !is_exposed(views)).await;
    let authority = otter.node.parts.https.certificates().authority;
    let issued = eventually(&heron, async || {
        heron.node.parts.https.renew().await;
        let state = heron.node.parts.https.certificates();
        state.issued.filter(|_| state.authority == authority)
    })
    .await;
    assert!(issued.hosts.contains(&panel_host(heron.node.id())));
    assert!(!issued.hosts.contains(&panel_host(otter.node.id())));
    assert_eq!([key_count(&site, "otter"), key_count(&site, "heron")], [1, 0]);
}

async fn await_key_count(site: &Site, heron: &Control, count: usize) {
    eventually(heron, async || {
        heron.node.parts.https.renew().await;
        (key_count(site, "heron") == count).then_some(())
    })
    .await;
}

/// Returns the number of keys of authorities in the data folder of a node.
fn key_count(site: &Site, node: &str) -> usize {
    let entries = fs::read_dir(site.0.path().join(node).join("https"))
        .into_iter()
        .flatten();
    entries
        .flatten()
        .filter(|entry| entry.path().extension().is_some_and(|end| end == "key"))
        .count()
}
