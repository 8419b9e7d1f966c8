//! Keys of compose files that stacks do not support.
//!
//! A file with such a key is refused, because the service might misbehave without it. Only keys
//! that a running service is known not to need are left out, with a note in the plan.

/// Returns `true` for a top-level key that is read, or that Compose ignores too.
pub(super) fn is_top_level(key: &str) -> bool {
    let keys = ["configs", "name", "networks", "secrets", "services", "version", "volumes"];
    keys.contains(&key) || key.starts_with("x-")
}

/// If a service can safely run without `key`, returns the explanation for ignoring it.
pub(super) fn omission(key: &str) -> Option<&'static str> {
    Some(match key {
        "attach" => "the log of the stack has the output of all services",
        "cpu_count" | "cpu_percent" => "it has an effect only on Windows containers",
        "develop" => "Covey does not follow changes of the source",
        "pull_policy" | "pull_refresh_after" => "the stack's setting for updates applies",
        _ => return None,
    })
}

/// Returns the error message for an unsupported key that cannot safely be ignored.
pub(super) fn refusal(key: &str) -> String {
    let reason = match key {
        "pre_start" => "move the command into a service that this one `depends_on`",
        "models" | "provider" => "Covey runs only services with an image",
        "use_api_socket" => "mount /var/run/docker.sock under `volumes` instead",
        "credential_spec" | "isolation" => "Covey runs only Linux containers",
        "x-covey" => "it belongs at the top of the file, or in a port",
        _ => "Covey does not support this key here; check its spelling and indentation",
    };

    format!("{}: {reason}", key.escape_debug())
}
