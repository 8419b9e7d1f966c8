//! Health checks of services.

use covey_types::agent::ServiceCheck;

use super::values::{is_true, milliseconds, parse_value, texts};
use crate::yaml::Yaml;

/// Reads `healthcheck`. A value of zero leaves the default, as in Compose.
pub(super) fn read(value: &Yaml) -> Result<ServiceCheck, String> {
    if value.get("disable").is_some_and(is_true) {
        return Ok(ServiceCheck { test: vec!["NONE".to_owned()], ..ServiceCheck::default() });
    }

    let test = match value.get("test") {
        Some(test) => test_command(test)?,
        None => Vec::new(),
    };
    let failures = value.get("retries").map(parse_value::<u32>).transpose()?;

    Ok(ServiceCheck {
        test,
        every_ms: duration_ms(value, "interval")?,
        timeout_ms: duration_ms(value, "timeout")?,
        failures: failures.filter(|count| *count > 0),
        start_period_ms: duration_ms(value, "start_period")?,
    })
}

/// Reads `test` as a list whose first word says how to run the rest, such as `CMD` or `CMD-SHELL`.
fn test_command(test: &Yaml) -> Result<Vec<String>, String> {
    if let Some(line) = test.text() {
        return Ok(vec!["CMD-SHELL".to_owned(), line.to_owned()]);
    }

    let words = texts(test)?;
    if let Some((form, arguments)) = words.split_first()
        && form == "CMD-SHELL"
        && arguments.len() > 1
    {
        // The shell runs the first word, and takes the others as its arguments.
        let mut command = vec!["CMD".to_owned(), "/bin/sh".to_owned(), "-c".to_owned()];
        command.extend_from_slice(arguments);
        return Ok(command);
    }

    Ok(words)
}

/// Reads the duration under `key`; `None` if it is absent or zero.
fn duration_ms(check: &Yaml, key: &str) -> Result<Option<u64>, String> {
    let Some(value) = check.get(key) else { return Ok(None) };

    match milliseconds(value)? {
        0 => Ok(None),
        ms => Ok(Some(ms)),
    }
}
