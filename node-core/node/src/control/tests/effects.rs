//! Effect of each command, observed through other commands.

mod agents;
mod cluster;
mod cluster_state;
mod data;

use std::{cell::RefCell, collections::BTreeSet};

use serde_json::{Value, json};

use super::{
    Site,
    endpoints::{open, post},
    eventually, refused,
};
use crate::control::{COMMANDS, Control, ErrorCode, http::HttpEndpoint};

/// Executes commands on one node as the command line does, and records their names.
struct Person<'a> {
    control: Control,
    endpoint: HttpEndpoint,
    done: &'a RefCell<BTreeSet<String>>,
}

#[tokio::test]
async fn every_command_does_what_its_name_says() {
    let site = Site::new();
    let done = RefCell::default();
    let person = async |name| {
        let control = site.start(name).await;
        Person { endpoint: open(&control).await, control, done: &done }
    };
    let [otter, heron, wren] = [person("otter").await, person("heron").await, person("wren").await];

    agents::agents(&otter).await;
    agents::topics(&otter).await;
    agents::tasks(&otter).await;
    agents::jobs(&otter).await;
    agents::schedules(&otter).await;
    agents::models(&otter).await;
    agents::workflows(&otter).await;
    agents::sessions(&otter).await;
    agents::people(&otter).await;
    agents::secrets(&otter).await;
    data::data(&otter).await;
    cluster_state::coordination(&otter).await;
    cluster_state::settings(&otter).await;
    cluster_state::rates(&otter).await;
    cluster_state::credits(&otter).await;
    cluster_state::auctions(&otter).await;
    cluster::names(&otter).await;
    cluster::groups(&otter).await;
    cluster::events(&otter).await;
    cluster::measures(&otter).await;
    cluster::traces(&otter).await;
    cluster::alerts(&otter).await;
    cluster::nodes(&otter).await;
    cluster::members([&otter, &heron, &wren]).await;
    otter.run("agent.remove", json!({ "name": "adder" })).await;
    otter.lacks("agent.list", "id", "adder").await;
    otter.run("node.stop", json!({})).await;
    otter.control.stop_requested().await;

    let done = done.take();
    let all = COMMANDS.iter().map(|entry| entry.name);
    assert_eq!(all.filter(|name| !done.contains(*name)).collect::<Vec<_>>(), [""; 0]);
}

impl Person<'_> {
    async fn run(&self, command: &str, arguments: Value) -> Value {
        self.done.borrow_mut().insert(command.to_owned());
        let (status, reply) = post(&self.endpoint, command, &arguments).await;
        assert_eq!(status, 200, "{command}: {reply}");
        reply
    }

    /// Executes a command that must be refused on a healthy node.
    async fn refuses(&self, command: &str, arguments: Value) -> ErrorCode {
        self.done.borrow_mut().insert(command.to_owned());
        refused(&self.control, command, arguments).await
    }

    /// Waits until the reply of a command has the value at the place.
    async fn sees(&self, (command, arguments): (&str, Value), at: &str, value: impl Into<Value>) {
        let value = value.into();
        self.finds((command, arguments), |reply| reply.pointer(at) == Some(&value)).await;
    }

    /// Waits until a list has a row whose field has the value, and returns the row.
    async fn lists(&self, command: &str, field: &str, value: &str) -> Value {
        let row = |reply: &Value| {
            reply.as_array().unwrap().iter().find(|row| row[field] == value).cloned()
        };
        row(&self.finds((command, json!({})), |reply| row(reply).is_some()).await).unwrap()
    }

    /// Waits until a list has no such row.
    async fn lacks(&self, command: &str, field: &str, value: &str) {
        let lacks = |reply: &Value| reply.as_array().unwrap().iter().all(|row| row[field] != value);
        self.finds((command, json!({})), lacks).await;
    }

    /// Waits until the reply of a command is as wanted.
    async fn finds(
        &self,
        (command, arguments): (&str, Value),
        wanted: impl Fn(&Value) -> bool,
    ) -> Value {
        let ask = async || Some(self.run(command, arguments.clone()).await).filter(&wanted);
        eventually(&self.control, ask).await
    }

    fn me(&self) -> String {
        self.control.node.id().to_string()
    }
}
