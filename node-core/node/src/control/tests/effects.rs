//! Effect of each command, observed through other commands.

mod address;
mod agents;
mod cluster;
mod cluster_state;
mod data;
mod domain_service;
mod https;

use std::cell::RefCell;

use serde_json::json;

use super::{Person, Site, post};
use crate::control::{COMMANDS, ErrorCode};

#[tokio::test]
async fn every_command_has_its_documented_effect() {
    let site = Site::new();
    let executed = RefCell::default();
    let person = async |name| Person::new(site.start(name).await, &executed).await;
    let [otter, heron, wren] = [person("otter").await, person("heron").await, person("wren").await];

    agents::agents(&otter).await;
    agents::exec(&otter).await;
    agents::versions(&otter).await;
    agents::topics(&otter).await;
    agents::tasks(&otter).await;
    agents::jobs(&otter).await;
    agents::schedules(&otter).await;
    agents::workflows(&otter).await;
    agents::sessions(&otter).await;
    agents::people(&otter).await;
    agents::secrets(&otter).await;
    address::address(&otter).await;
    https::https(&otter).await;
    Box::pin(domain_service::domain_service(&person("lark").await)).await;
    agents::files(&otter).await;
    agents::sources(&otter).await;
    agents::mounts(&otter).await;
    data::data(&otter).await;
    cluster_state::coordination(&otter).await;
    cluster_state::settings(&otter).await;
    cluster_state::rates(&otter).await;
    cluster_state::credits(&otter).await;
    cluster_state::auctions(&otter).await;
    cluster_state::reservations(&otter).await;
    cluster::names(&otter).await;
    cluster::groups(&otter).await;
    cluster::events(&otter).await;
    cluster::metrics(&otter).await;
    cluster::traces(&otter).await;
    cluster::problems(&otter).await;
    cluster::nodes(&otter).await;
    cluster::members([&otter, &heron, &wren]).await;
    otter.run("agent.remove", json!({ "name": "adder" })).await;
    otter.await_no_row("agent.list", "id", "adder").await;
    for command in ["demo.start", "demo.end"] {
        let without_program = otter.expect_error(command, json!({})).await;
        assert!(matches!(without_program, ErrorCode::Unavailable { .. }), "{without_program:?}");
    }
    otter.run("node.stop", json!({})).await;
    otter.control.stop_requested().await;
    let metrics_token = otter.run("metrics.token", json!({})).await;
    otter.run("token.replace", json!({})).await;
    assert_ne!(otter.control.call("metrics.token", json!({})).await.unwrap(), metrics_token);
    assert_eq!(post(&otter.endpoint, "status.get", &json!({})).await.0, 401);

    otter.assert_executed(COMMANDS);
}
