//! Health checks of services.

use covey_types::agent::ServiceCheck;

use super::values::{is_true, milliseconds, parse_value, texts};
use crate::yaml::Yaml;

/// Reads `healthcheck`. A value of zero leaves the default, as in Compose.
pub(super) fn read(value: &Yaml) -> Result<ServiceCheck, String> {
    if value.get("disable").is_some_and(is_true) {
        return Ok(ServiceCheck { test: vec!["NONE".to_owned()], ..ServiceCheck::default() });
    }
    let mut test = value.get("test").map(texts).transpose()?.unwrap_or_default();
    if value.text_of("test").is_some() {
        test.insert(0, "CMD-SHELL".to_owned());
    } else if test.len() > 2 && test.first().is_some_and(|form| form == "CMD-SHELL") {
        // The shell runs the first word, and takes the others as its arguments.
        let shell = ["CMD", "/bin/sh", "-c"].map(str::to_owned);
        test = shell.into_iter().chain(test.into_iter().skip(1)).collect();
    }
    let time = |key: &str| -> Result<Option<u64>, String> {
        Ok(value.get(key).map(milliseconds).transpose()?.filter(|ms| *ms > 0))
    };
    let failures = value.get("retries").map(parse_value::<u32>).transpose()?;
    Ok(ServiceCheck {
        test,
        every_ms: time("interval")?,
        timeout_ms: time("timeout")?,
        failures: failures.filter(|count| *count > 0),
        start_period_ms: time("start_period")?,
    })
}
