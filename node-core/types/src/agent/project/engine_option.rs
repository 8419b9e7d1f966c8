//! Container settings that Covey passes through to the container engine.
//!
//! [`ProjectService::options`] holds them under their field names in Docker's API. Only the fields
//! listed here are accepted. Some of them give access to the computer, so a service that uses them
//! no longer counts as isolated.

use serde_json::Value;

use super::ProjectService;

/// Fields at the top of the request that creates a container.
const CONFIG_FIELDS: &str = "Domainname ExposedPorts MacAddress OpenStdin Tty";
/// Fields of its `HostConfig` that give a container no access to its computer.
const HOST_FIELDS: &str = "\
    BlkioDeviceReadBps BlkioDeviceReadIOps BlkioDeviceWriteBps BlkioDeviceWriteIOps BlkioWeight \
    BlkioWeightDevice CpuPeriod CpuQuota CpuShares CpusetCpus DnsOptions DnsSearch \
    MemoryReservation MemorySwap MemorySwappiness PidsLimit StorageOpt";
/// Fields of its `HostConfig` that may give such access.
const PRIVILEGED_FIELDS: &str = "\
    Annotations CgroupParent CgroupnsMode CpuRealtimePeriod CpuRealtimeRuntime DeviceCgroupRules \
    IpcMode Links LogConfig OomKillDisable OomScoreAdj PidMode Runtime UTSMode UsernsMode \
    VolumesFrom";

impl ProjectService {
    /// Returns `true` if an entry of [`Self::options`] belongs in `HostConfig`.
    #[must_use]
    pub fn is_host_option(field: &str) -> bool {
        is_among(HOST_FIELDS, field) || is_among(PRIVILEGED_FIELDS, field)
    }

    /// Iterates over the options that may give the service access to its computer.
    pub fn privileged_options(&self) -> impl Iterator<Item = (&String, &Value)> {
        self.options.iter().filter(|(field, value)| {
            is_among(PRIVILEGED_FIELDS, field) && !is_harmless(field, value)
        })
    }

    /// Returns `true` if all options are listed above. An unknown option could override the
    /// service's mounts or privileges.
    pub(super) fn has_valid_options(&self) -> bool {
        self.options
            .keys()
            .all(|field| is_among(CONFIG_FIELDS, field) || Self::is_host_option(field))
    }
}

/// Returns `true` if the space-separated list `fields` contains `field`.
fn is_among(fields: &str, field: &str) -> bool {
    fields.split(' ').any(|known| known == field)
}

/// Returns `true` for a value of a privileged field that reaches nothing outside the project.
fn is_harmless(field: &str, value: &Value) -> bool {
    if field == "LogConfig" {
        // The engine ignores the case of keys, so an extra key `type` could override the `Type`
        // that we check here. Accept only `Type` and `Config`.
        let has_two_keys = value.as_object().is_some_and(|keys| keys.len() == 2);
        let has_config = value.get("Config").is_some();
        let driver = value.get("Type").and_then(Value::as_str);
        let is_local_driver = matches!(driver, Some("" | "json-file" | "local" | "none"));
        return has_two_keys && has_config && is_local_driver;
    }

    field.ends_with("Mode") && matches!(value.as_str(), Some("private" | "shareable" | "none"))
}
