//! Keys of compose files that projects do not support, with the reason for each.

/// Keys that set up a container in a way that projects do not offer.
const ENGINE_KEYS: &str = "\
    blkio_config cgroup cgroup_parent cpu_count cpu_percent cpu_period cpu_quota cpu_rt_period \
    cpu_rt_runtime cpu_shares cpuset credential_spec device_cgroup_rules dns_opt dns_search \
    domainname ipc isolation mac_address mem_swappiness memswap_limit oom_kill_disable \
    oom_score_adj pid pids_limit runtime storage_opt use_api_socket userns_mode uts";

/// Returns `true` for a top-level key that is read, or that Compose ignores too.
pub(super) fn is_top_level(key: &str) -> bool {
    let keys = ["configs", "name", "networks", "secrets", "services", "version", "volumes"];
    keys.contains(&key) || key.starts_with("x-")
}

/// Returns the reason why projects do not support `key`.
pub(super) fn reason(key: &str) -> &'static str {
    match key {
        "external_links" => "the network of a project is private",
        "annotations" | "label_file" => "containers have labels alone",
        "logging" => "the log of the agent has the output",
        "attach" | "stdin_open" | "tty" => "services have no terminal",
        "pull_policy" | "pull_refresh_after" => "an image is updated on request",
        "volumes_from" => "state the volumes",
        "develop" => "agents do not follow changes of the source",
        "post_start" | "pre_stop" => "a service runs a single command",
        "models" | "provider" => "projects run images alone",
        "x-covey" => "it belongs to the top of the file, or to a port",
        key if ENGINE_KEYS.split(' ').any(|engine_key| engine_key == key) => {
            "services have the default of the engine"
        }
        _ => "unknown key",
    }
}
