//! Effect of each command, observed through other commands.

mod address;
mod agents;
mod backup;
mod backup_restore;
mod cluster;
mod cluster_state;
mod data;
mod domain;
mod domain_service;
mod https;
mod import;
mod model_keys;
mod stack_text;

use std::{cell::RefCell, collections::BTreeSet};

use serde_json::{Value, json};

use super::{
    Site,
    endpoints::{open, post},
    eventually, expect_error,
};
use crate::{
    control::{COMMANDS, Control, ErrorCode},
    endpoints::http::HttpEndpoint,
};

/// Executes commands on one node as the command line does, and records their names.
struct Person<'a> {
    control: Control,
    endpoint: HttpEndpoint,
    /// Names of the commands that any `Person` of the test has executed.
    executed: &'a RefCell<BTreeSet<String>>,
}

#[tokio::test]
async fn every_command_has_its_documented_effect() {
    let site = Site::new();
    let executed = RefCell::default();
    let person = async |name| {
        let control = site.start(name).await;
        Person { endpoint: open(&control).await, control, executed: &executed }
    };
    let [otter, heron, wren] = [person("otter").await, person("heron").await, person("wren").await];

    agents::agents(&otter).await;
    agents::exec(&otter).await;
    agents::versions(&otter).await;
    agents::topics(&otter).await;
    agents::tasks(&otter).await;
    agents::jobs(&otter).await;
    agents::schedules(&otter).await;
    agents::models(&otter).await;
    agents::model_copies(&otter).await;
    agents::assistants(&otter).await;
    agents::workflows(&otter).await;
    agents::sessions(&otter).await;
    agents::people(&otter).await;
    agents::secrets(&otter).await;
    address::address(&otter).await;
    https::https(&otter).await;
    Box::pin(domain::domain(&otter)).await;
    Box::pin(domain_service::domain_service(&person("lark").await)).await;
    model_keys::model_keys(&otter).await;
    import::import(&otter).await;
    import::files(&otter).await;
    import::hand_overs(&otter).await;
    Box::pin(stack_text::stack_text(&otter)).await;
    data::data(&otter).await;
    Box::pin(backup::backup(&person("finch").await)).await;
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
    Box::pin(backup_restore::backup_restore(&person("owl").await)).await;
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

    let executed = executed.take();
    let names = COMMANDS.iter().map(|entry| entry.name);
    assert_eq!(names.filter(|name| !executed.contains(*name)).collect::<Vec<_>>(), [""; 0]);
}

impl Person<'_> {
    async fn run(&self, command: &str, arguments: Value) -> Value {
        self.executed.borrow_mut().insert(command.to_owned());
        let (status, reply) = post(&self.endpoint, command, &arguments).await;
        assert_eq!(status, 200, "{command}: {reply}");
        reply
    }

    /// Executes a command that must be refused on a healthy node.
    async fn expect_error(&self, command: &str, arguments: Value) -> ErrorCode {
        self.executed.borrow_mut().insert(command.to_owned());
        expect_error(&self.control, command, arguments).await
    }

    /// Repeats a command until its reply has `value` at the JSON pointer `pointer`.
    async fn await_value(
        &self,
        (command, arguments): (&str, Value),
        pointer: &str,
        value: impl Into<Value>,
    ) {
        let value = value.into();
        self.await_reply((command, arguments), |reply| reply.pointer(pointer) == Some(&value))
            .await;
    }

    /// Waits until a list has a row whose field has the value, and returns the row.
    async fn await_row(&self, command: &str, field: &str, value: &str) -> Value {
        let row = |reply: &Value| {
            reply
                .as_array()
                .unwrap()
                .iter()
                .find(|row| row[field] == value)
                .cloned()
        };
        row(&self
            .await_reply((command, json!({})), |reply| row(reply).is_some())
            .await)
        .unwrap()
    }

    /// Waits until a list has no row whose field has the value.
    async fn await_no_row(&self, command: &str, field: &str, value: &str) {
        let is_absent =
            |reply: &Value| reply.as_array().unwrap().iter().all(|row| row[field] != value);
        self.await_reply((command, json!({})), is_absent).await;
    }

    /// Repeats a command until its reply meets `condition`, and returns that reply.
    async fn await_reply(
        &self,
        (command, arguments): (&str, Value),
        condition: impl Fn(&Value) -> bool,
    ) -> Value {
        let poll = async || Some(self.run(command, arguments.clone()).await).filter(&condition);
        eventually(&self.control, poll).await
    }

    fn id(&self) -> String {
        self.control.node.id().to_string()
    }
}
