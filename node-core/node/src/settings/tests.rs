//! Tests of settings on a complete single node: every change takes effect, and none is lost.

mod effects;
mod guards;
mod pending;

use std::{net::Ipv4Addr, time::Duration};

use covey_database::StoreEventQuery;
use covey_types::event::EventKind;
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::time::{sleep, timeout};

use crate::{
    NodeHandle, StartOptions,
    control::{ApiError, Control},
};

/// Timeout of every wait. Most steps take milliseconds, but the machine may be busy.
const WAIT_TIMEOUT: Duration = Duration::from_secs(30);

/// A lone node and its data folder.
struct TestNode {
    folder: TempDir,
    node: NodeHandle,
    control: Control,
}

impl TestNode {
    async fn start() -> Self {
        Self::start_with(|_| {}).await
    }

    async fn start_with(configure: impl FnOnce(&mut StartOptions)) -> Self {
        Self::start_in(tempfile::tempdir().unwrap(), configure).await
    }

    async fn start_in(folder: TempDir, configure: impl FnOnce(&mut StartOptions)) -> Self {
        let mut options = StartOptions {
            data_dir: folder.path().join("node"),
            listen: vec![Ipv4Addr::LOCALHOST.into()],
            mdns: false,
            same_machine: None,
            ..StartOptions::default()
        };
        configure(&mut options);
        let node = crate::start(options).await.unwrap();
        let control = Control::new(node.clone());
        Self { folder, node, control }
    }

    async fn restart(self) -> Self {
        self.node.stop("test").await;
        let Self { folder, node, control } = self;
        drop((node, control));
        Self::start_in(folder, |_| {}).await
    }

    async fn call(&self, command: &str, arguments: Value) -> Result<Value, ApiError> {
        self.control.call(command, arguments).await
    }

    /// Applies changes once the single-node Raft group is ready, shortly after the start.
    async fn change(&self, changes: Value) -> Value {
        let change = json!({ "changes": changes });
        eventually("the Raft group commits", async || {
            self.call("setting.change", change.clone()).await.ok()
        })
        .await
    }

    async fn set(&self, key: &str, value: &str) -> Value {
        self.change(json!([{ "key": key, "value": value }])).await
    }

    async fn setting(&self, key: &str) -> Value {
        let list = self.call("setting.list", json!({})).await.unwrap();
        let settings = list["settings"].as_array().unwrap();
        settings.iter().find(|setting| setting["key"] == key).unwrap().clone()
    }

    /// Returns the events about settings, the oldest first.
    async fn events(&self) -> Vec<EventKind> {
        let kinds = ["setting_changed", "settings_queued", "settings_dropped"];
        let kinds = kinds.map(str::to_owned).into();
        let query = StoreEventQuery { kinds, limit: 100, ..StoreEventQuery::default() };
        let page = self.node.query_events(&query).await.unwrap();
        page.events.iter().rev().map(|event| event.payload.clone()).collect()
    }
}

/// Polls until there is a result, or panics after a timeout.
async fn eventually<T>(description: &str, poll: impl AsyncFn() -> Option<T>) -> T {
    let result = timeout(WAIT_TIMEOUT, async {
        loop {
            if let Some(result) = poll().await {
                return result;
            }
            sleep(Duration::from_millis(20)).await;
        }
    });
    result.await.unwrap_or_else(|_| panic!("not in time: {description}"))
}
