//! The settings of guards: each is changed, and its effect is observed.

use serde_json::{Value, json};

use super::{TestNode, effects::echo_spec, eventually};
use crate::control::{ApiError, ErrorCode};

/// Changes a guard setting, and checks its effect. Returns `false` for other settings.
pub(super) async fn observe(node: &TestNode, key: &str) -> bool {
    if !["breakers.", "calls.concurrency", "calls.queue", "rates."]
        .iter()
        .any(|prefix| key.starts_with(prefix))
    {
        return false;
    }
    let agent = &key.replace(['.', '_'], "-");
    node.call("agent.start", echo_spec(agent)).await.unwrap();
    let case = Case { node, agent };
    case.call_echo().await.unwrap();
    let changed_keys = match key {
        "breakers.failures" => case.failures().await,
        "breakers.percent" => case.percent().await,
        "breakers.probes" => case.probes().await,
        "breakers.recovery" => case.recovery().await,
        "breakers.successes" => case.successes().await,
        "breakers.window" => case.window().await,
        "calls.concurrency" => case.concurrency().await,
        "calls.queue" => case.queue().await,
        "calls.queue_wait" => case.queue_wait().await,
        "rates.rules" => case.rates().await,
        other => panic!("no test covers the effect of {other}"),
    };
    let resets: Vec<_> = changed_keys
        .iter()
        .map(|key| json!({ "key": key, "value": null }))
        .collect();
    node.change(json!(resets)).await;
    true
}

/// Keys that a case changed.
type ChangedKeys = &'static [&'static str];

/// Test case with an echo agent, which responds at once or sleeps on request. Each method that
/// returns `ChangedKeys` checks one setting.
struct Case<'a> {
    node: &'a TestNode,
    agent: &'a str,
}

impl Case<'_> {
    async fn failures(&self) -> ChangedKeys {
        for _ in 0..3 {
            self.call_and_time_out().await;
        }
        self.node.set("breakers.failures", "4").await;

        self.call_and_time_out().await;

        assert_eq!(self.refusing_guard().await, "breaker");
        &["breakers.failures"]
    }

    /// One of two calls fails, which is below 100 %.
    async fn percent(&self) -> ChangedKeys {
        self.node.set("breakers.failures", "1").await;
        self.node.set("breakers.percent", "100").await;
        self.call_and_time_out().await;
        self.call_echo().await.unwrap();

        self.node.set("breakers.percent", "50").await;
        self.call_and_time_out().await;

        assert_eq!(self.refusing_guard().await, "breaker");
        &["breakers.failures", "breakers.percent"]
    }

    async fn window(&self) -> ChangedKeys {
        self.node.set("breakers.failures", "2").await;
        self.node.set("breakers.window", "1s").await;
        self.call_and_time_out().await;

        // A guard without state is not listed.
        let failure_expired =
            async || (self.gate().await["failed"].as_u64().unwrap_or(0) == 0).then_some(());
        eventually("the failure is out of the window", failure_expired).await;
        self.call_and_time_out().await;

        self.call_echo().await.unwrap();
        &["breakers.failures", "breakers.window"]
    }

    async fn recovery(&self) -> ChangedKeys {
        self.node.set("breakers.failures", "1").await;
        self.node.set("breakers.recovery", "1h").await;

        self.call_and_time_out().await;

        let gate = self.gate().await;
        let retry = gate["breaker"]["retry_ms"].as_u64().unwrap();
        assert!((3_500_000..=3_600_000).contains(&retry), "{gate}");
        &["breakers.failures", "breakers.recovery"]
    }

    async fn probes(&self) -> ChangedKeys {
        self.enter_half_open().await;
        self.node.set("breakers.probes", "2").await;

        let slow_call = || self.sleep(600_000, 10_000);
        let third_call = async {
            let two_running = async || (self.gate().await["running"] == 2).then_some(());
            eventually("two probes are running", two_running).await;
            self.refusing_guard().await
        };
        let guard = tokio::select! {
            _ = futures::future::join(slow_call(), slow_call()) => panic!("they sleep"),
            guard = third_call => guard,
        };

        assert_eq!(guard, "breaker");
        &["breakers.failures", "breakers.recovery", "breakers.probes"]
    }

    async fn successes(&self) -> ChangedKeys {
        self.enter_half_open().await;
        self.node.set("breakers.successes", "3").await;

        let mut phases = Vec::new();
        for _ in 0..3 {
            self.call_echo().await.unwrap();
            // A closed breaker without counted calls is not listed.
            let phase = self.gate().await["breaker"]["phase"].clone();
            phases.push(phase.as_str().unwrap_or("closed").to_owned());
        }

        assert_eq!(phases, ["half_open", "half_open", "closed"]);
        &["breakers.failures", "breakers.recovery", "breakers.successes"]
    }

    async fn concurrency(&self) -> ChangedKeys {
        self.node.set("calls.queue", "0").await;
        self.node.set("calls.concurrency", "1").await;

        assert_eq!(self.with_call_in_flight(self.refusing_guard()).await, "bulkhead");
        &["calls.queue", "calls.concurrency"]
    }

    /// One call is queued, and the next is refused.
    async fn queue(&self) -> ChangedKeys {
        self.node.set("calls.concurrency", "1").await;
        self.node.set("calls.queue", "1").await;

        let refusal = self.with_call_in_flight(async {
            let next_call = async {
                let one_queued = async || (self.gate().await["queued"] == 1).then_some(());
                eventually("one waits", one_queued).await;
                self.refusing_guard().await
            };
            tokio::select! {
                _ = self.sleep(600_000, 10_000) => panic!("it waits"),
                guard = next_call => guard,
            }
        });

        assert_eq!(refusal.await, "bulkhead");
        &["calls.concurrency", "calls.queue"]
    }

    async fn queue_wait(&self) -> ChangedKeys {
        self.node.set("calls.concurrency", "1").await;
        self.node.set("calls.queue_wait", "120ms").await;

        let error = self.with_call_in_flight(self.call_echo()).await.unwrap_err();

        let reason = json!(error)["reason"].clone();
        let waited_ms = reason["waited_ms"].as_u64().unwrap();
        assert!((120..5_000).contains(&waited_ms), "{reason}");
        &["calls.concurrency", "calls.queue_wait"]
    }

    async fn rates(&self) -> ChangedKeys {
        self.node.set("rates.rules", "agent.call:* 1/h").await;

        self.call_echo().await.unwrap();

        assert_eq!(self.refusing_guard().await, "rate");
        &["rates.rules"]
    }

    /// Opens the breaker, and lets it admit probes.
    async fn enter_half_open(&self) {
        self.node.set("breakers.failures", "1").await;
        self.node.set("breakers.recovery", "100ms").await;
        self.call_and_time_out().await;
        let is_half_open =
            async || (self.gate().await["breaker"]["phase"] == "half_open").then_some(());
        eventually("its timeout has expired", is_half_open).await;
    }

    /// Runs a future while one call is in flight.
    async fn with_call_in_flight<T>(&self, future: impl Future<Output = T>) -> T {
        let check = async {
            let one_running = async || (self.gate().await["running"] == 1).then_some(());
            eventually("one call is running", one_running).await;
            future.await
        };
        tokio::select! {
            _ = self.sleep(600_000, 10_000) => panic!("it sleeps"),
            output = check => output,
        }
    }

    async fn call_echo(&self) -> Result<Value, ApiError> {
        let call = json!({ "name": self.agent, "method": "echo" });
        self.node.call("agent.call", call).await
    }

    /// Makes a call that times out.
    async fn call_and_time_out(&self) {
        assert_eq!(self.sleep(600_000, 20).await.unwrap_err().cause, ErrorCode::NoAnswer);
    }

    async fn sleep(&self, ms: u64, timeout_ms: u64) -> Result<Value, ApiError> {
        let params = json!({ "ms": ms });
        let call = json!({
            "name": self.agent, "method": "sleep", "params": params, "timeout_ms": timeout_ms,
        });
        self.node.call("agent.call", call).await
    }

    /// Makes a call that must be refused, and returns the name of the guard that refused it.
    async fn refusing_guard(&self) -> String {
        let error = json!(self.call_echo().await.unwrap_err());
        error["reason"]["guard"]
            .as_str()
            .unwrap_or_else(|| panic!("{error}"))
            .to_owned()
    }

    /// Returns the guard state of the agent.
    async fn gate(&self) -> Value {
        let view = self.node.call("guard.get", json!({})).await.unwrap();
        let gates = view["gates"].as_array().unwrap();
        gates
            .iter()
            .find(|gate| gate["name"] == self.agent)
            .cloned()
            .unwrap_or_default()
    }
}
