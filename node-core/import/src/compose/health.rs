//! Health checks of services.

use covey_types::agent::HealthCheck;

use super::values::{milliseconds, parse_value, text, texts};
use crate::yaml::Yaml;

/// Host names by which a health check addresses its own container.
const LOCAL_HOSTS: [&str; 4] = ["localhost", "127.0.0.1", "0.0.0.0", "[::1]"];

/// Health check of a service.
#[derive(Clone, Debug)]
pub(super) struct ServiceHealth {
    /// First command of the test.
    pub(super) test: String,
    /// Port and path, if the test is an HTTP request.
    pub(super) request: Option<(u16, String)>,
    /// Interval of the check, and number of failures that make the agent unhealthy.
    pub(super) check: HealthCheck,
    /// The `start_period` of the check, in milliseconds.
    pub(super) start_ms: u64,
}

/// Reads `healthcheck`. Returns `None` if the check is disabled, or has no `test` and thus only
/// adjusts the check of the image.
pub(super) fn read(value: &Yaml) -> Result<Option<ServiceHealth>, String> {
    let words = value.get("test").map(first_command).transpose()?.unwrap_or_default();
    if words.is_empty() || value.get("disable").and_then(Yaml::text) == Some("true") {
        return Ok(None);
    }
    let mut check = HealthCheck::default();
    if let Some(interval) = value.get("interval") {
        check.every_ms = milliseconds(interval)?;
    }
    if let Some(retries) = value.get("retries") {
        check.failures = parse_value(retries)?;
    }
    let start_ms = value.get("start_period").map(milliseconds).transpose()?.unwrap_or(0);
    Ok(Some(ServiceHealth {
        test: words.join(" "),
        request: parse_http_request(&words),
        check,
        start_ms,
    }))
}

/// Returns the words of the first command in a test; none for the test `NONE`.
fn first_command(value: &Yaml) -> Result<Vec<String>, String> {
    let line = match value {
        Yaml::List(items) => match items.first().and_then(Yaml::text) {
            Some("CMD") => return Ok(texts(value)?.split_off(1)),
            Some("CMD-SHELL") => items.get(1).map(text).transpose()?.unwrap_or_default(),
            Some(_) | None => return Ok(Vec::new()),
        },
        Yaml::Null | Yaml::Scalar(_) | Yaml::Quoted(_) | Yaml::Map(_) => text(value)?,
    };
    let command = line.split(['|', ';']).next().unwrap_or(line);
    let words = shlex::split(command);
    Ok(words.unwrap_or_else(|| command.split_whitespace().map(str::to_owned).collect()))
}

/// Returns port and path of the request that `curl` or `wget` sends to the container itself.
fn parse_http_request(words: &[String]) -> Option<(u16, String)> {
    let program = words.first()?.rsplit('/').next()?;
    if !["curl", "wget"].contains(&program) {
        return None;
    }
    words.iter().skip(1).find_map(|word| {
        let address = word.strip_prefix("http://").unwrap_or(word);
        let rest = LOCAL_HOSTS.iter().find_map(|host| address.strip_prefix(host))?;
        let (port, path) = rest.split_at(rest.find('/').unwrap_or(rest.len()));
        let port = match port.strip_prefix(':') {
            Some(port) => port.parse().ok()?,
            None if port.is_empty() => 80,
            None => return None,
        };
        Some((port, if path.is_empty() { "/".to_owned() } else { path.to_owned() }))
    })
}
