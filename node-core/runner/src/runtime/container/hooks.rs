//! Commands that the node runs in a container, and waits for.
//!
//! A *hook* is such a command from the compose file: `post_start` runs after the container has
//! started, and `pre_stop` before it gets its stop signal. Health checks run in the same way.

use std::time::Duration;

use covey_types::agent::{LogStream, ProjectService, ServiceHook};
use hyper::Method;
use serde_json::{Value, json};
use tokio::time::{Instant, timeout};

use super::{
    InstanceContainer,
    engine::{Engine, EngineError, no_response, read},
    output::plain_text,
};
use crate::log::InstanceLog;

impl InstanceContainer {
    /// Runs the `pre_stop` hooks of `service`. A failure is only logged, because a container that
    /// kept running could write to data that another computer is about to use.
    ///
    /// The caller keeps snapshots from pausing the container.
    pub(super) async fn run_pre_stop(&self, service: &ProjectService, log: &InstanceLog) {
        if service.pre_stop.is_empty() || self.engine.has_ended(&self.name).await {
            return;
        }

        let hooks = self
            .engine
            .run_hooks(&self.name, &service.pre_stop, service.stop_grace());
        let line = match hooks.await {
            Ok(()) => "ran pre_stop".to_owned(),
            Err(cause) => format!("pre_stop failed: {cause}"),
        };
        log.write(LogStream::Host, line);
    }
}

impl Engine {
    /// Runs `hooks` in order within `limit`, up to the first failure, whose cause it returns.
    pub(super) async fn run_hooks(
        &self,
        name: &str,
        hooks: &[ServiceHook],
        limit: Duration,
    ) -> Result<(), String> {
        let start = Instant::now();
        for hook in hooks {
            self.run_within(name, hook, limit.saturating_sub(start.elapsed()))
                .await?;
        }
        Ok(())
    }

    /// Runs a command that has to succeed within `limit`; returns the cause of a failure. The cause
    /// may quote the command's output, and so a secret.
    pub(super) async fn run_within(
        &self,
        name: &str,
        command: &ServiceHook,
        limit: Duration,
    ) -> Result<(), String> {
        match timeout(limit, self.execute(name, command)).await {
            Ok(Ok((0, _))) => Ok(()),
            Ok(Ok((code, output))) => {
                let line = output.trim().lines().next_back().unwrap_or("no output");
                Err(format!("exit code {code}: {line}"))
            }
            Ok(Err(error)) => Err(error.to_string()),
            Err(_elapsed) => Err(format!("no result within {limit:.0?}")),
        }
    }

    /// Runs a command in a container, and returns its exit code and its output.
    pub(super) async fn execute(
        &self,
        name: &str,
        command: &ServiceHook,
    ) -> Result<(i64, String), EngineError> {
        let ServiceHook { command, user, folder, environment, privileged } = command;
        let variables: Vec<String> = environment
            .iter()
            .map(|(name, value)| format!("{name}={value}"))
            .collect();
        let request = json!({
            "Cmd": command,
            "User": user.as_deref().unwrap_or_default(),
            "WorkingDir": folder.as_deref().unwrap_or_default(),
            "Env": variables,
            "Privileged": privileged,
            "AttachStdout": true,
            "AttachStderr": true,
        });

        let path = format!("/containers/{name}/exec");
        let created = self.call(Method::POST, &path, Some(&request)).await?;
        let created: Value = serde_json::from_slice(&created).map_err(no_response)?;
        let Some(id) = created.get("Id").and_then(Value::as_str) else {
            return Err(no_response("the command has no id"));
        };

        let request = json!({ "Detach": false });
        let path = format!("/exec/{id}/start");
        let output = read(self.request(Method::POST, &path, Some(&request)).await?).await?;

        let result: Value = self.get(&format!("/exec/{id}/json")).await?;
        let is_running = result.get("Running") == Some(&Value::Bool(true));
        match result.get("ExitCode").and_then(Value::as_i64) {
            Some(code) if !is_running => Ok((code, plain_text(&output))),
            _ => Err(no_response("the command has no exit code")),
        }
    }
}
