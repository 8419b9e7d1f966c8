//! Keys of compose services that agents do not support, with the reason for each.

/// Keys that set up a container in a way that agents do not offer.
const ENGINE_KEYS: &str = "\
    blkio_config cap_add cap_drop cgroup cgroup_parent cpu_count cpu_percent cpu_period \
    cpu_quota cpu_rt_period cpu_rt_runtime cpu_shares cpus cpuset credential_spec \
    device_cgroup_rules devices dns dns_opt dns_search extra_hosts gpus group_add init ipc \
    isolation mac_address mem_swappiness memswap_limit oom_kill_disable oom_score_adj pid \
    pids_limit privileged read_only runtime security_opt shm_size storage_opt sysctls tmpfs \
    ulimits use_api_socket userns_mode uts";

/// Returns the reason why agents do not support `key`.
pub(super) fn reason(key: &str) -> &'static str {
    match key {
        "container_name" | "domainname" | "external_links" | "hostname" | "networks" => {
            "agents reach each other by the names of their services"
        }
        "network_mode" => "each container has its own network",
        "annotations" | "label_file" | "labels" => "no part of Covey reads them",
        "logging" => "the log of the agent has the output",
        "attach" | "stdin_open" | "tty" => "agents have no terminal",
        "pull_policy" => "only missing images are pulled",
        "stop_signal" => "a stop is the signal of the image",
        "configs" => "mount the file as a volume",
        "volumes_from" => "state the volumes",
        "develop" => "agents do not follow changes of the source",
        "post_start" | "pre_stop" => "agents run a single command",
        "models" | "provider" => "agents run images alone",
        "version" => "Compose ignores it, too",
        key if ENGINE_KEYS.split(' ').any(|engine_key| engine_key == key) => {
            "agents have the defaults of the engine and of the image"
        }
        _ => "unknown key",
    }
}
