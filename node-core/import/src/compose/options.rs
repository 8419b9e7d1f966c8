//! Keys of services that are passed on to the container engine, each as one field of its API.
//!
//! Most of them only need a new name and a converted value, which the table `OPTIONS` provides. The
//! few keys that refer to files or to other services are resolved by `ServiceReader::references`.

use covey_types::agent::{Mount, ProjectService};
use serde_json::{Map, Value, json};

use super::{
    ports::parse_range,
    service::ServiceReader,
    unsupported_keys,
    values::{bytes, is_true, named_texts, nanoseconds, parse_value, text, texts},
};
use crate::{files::FileRole, yaml::Yaml};

/// Converts a value in a compose file to the form that the engine expects.
type Conversion = fn(&Yaml) -> Result<Value, String>;

/// Key to pass to `named_texts` for a value that cannot be written as a list of `NAME=value`.
const MAPPING_ONLY: &str = "";

/// Rows of: the key in a compose file, the field in the engine's API, and the conversion.
const OPTIONS: &[(&str, &str, Conversion)] = &[
    ("annotations", "Annotations", |value| Ok(json!(named_texts("annotations", value)))),
    ("blkio_config.device_read_bps", "BlkioDeviceReadBps", device_limits),
    ("blkio_config.device_read_iops", "BlkioDeviceReadIOps", device_limits),
    ("blkio_config.device_write_bps", "BlkioDeviceWriteBps", device_limits),
    ("blkio_config.device_write_iops", "BlkioDeviceWriteIOps", device_limits),
    ("blkio_config.weight", "BlkioWeight", number),
    ("blkio_config.weight_device", "BlkioWeightDevice", device_limits),
    ("cgroup", "CgroupnsMode", string),
    ("cgroup_parent", "CgroupParent", string),
    ("cpu_period", "CpuPeriod", microseconds),
    ("cpu_quota", "CpuQuota", microseconds),
    ("cpu_rt_period", "CpuRealtimePeriod", microseconds),
    ("cpu_rt_runtime", "CpuRealtimeRuntime", microseconds),
    ("cpu_shares", "CpuShares", number),
    ("cpuset", "CpusetCpus", string),
    ("device_cgroup_rules", "DeviceCgroupRules", list),
    ("dns_opt", "DnsOptions", list),
    ("dns_search", "DnsSearch", list),
    ("domainname", "Domainname", string),
    ("expose", "ExposedPorts", exposed_ports),
    ("external_links", "Links", list),
    ("ipc", "IpcMode", string),
    ("logging", "LogConfig", log_config),
    ("mac_address", "MacAddress", string),
    ("mem_reservation", "MemoryReservation", size),
    ("mem_swappiness", "MemorySwappiness", number),
    ("memswap_limit", "MemorySwap", size),
    ("oom_kill_disable", "OomKillDisable", boolean),
    ("oom_score_adj", "OomScoreAdj", number),
    ("pid", "PidMode", string),
    ("pids_limit", "PidsLimit", number),
    ("runtime", "Runtime", string),
    ("stdin_open", "OpenStdin", boolean),
    ("storage_opt", "StorageOpt", |value| Ok(json!(named_texts(MAPPING_ONLY, value)))),
    ("tty", "Tty", boolean),
    ("userns_mode", "UsernsMode", string),
    ("uts", "UTSMode", string),
];

/// Reads an option into `service`; returns `false` for any other key.
pub(super) fn read(service: &mut ProjectService, key: &str, value: &Yaml) -> Result<bool, String> {
    // Each part of this mapping has its own row in the table.
    if key == "blkio_config" {
        for (part, value) in value.pairs() {
            if !read(service, &format!("{key}.{part}"), value)? {
                return Err(unsupported_keys::refusal(part));
            }
        }
        return Ok(true);
    }

    let Some((_, field, convert)) = OPTIONS.iter().find(|(known, ..)| *known == key) else {
        return Ok(false);
    };

    // An empty value usually comes from an unset `${VARIABLE}`. Keep the engine's default then.
    if value.text() != Some("") {
        service.options.insert((*field).to_owned(), convert(value)?);
    }
    Ok(true)
}

/// Returns the options whose values have the same form in a compose file, by their key there.
pub(crate) fn plain_options(service: &ProjectService) -> Map<String, Value> {
    OPTIONS
        .iter()
        .filter(|(key, ..)| {
            !key.contains('.') && !matches!(*key, "expose" | "external_links" | "logging")
        })
        .filter_map(|&(key, field, _)| Some((key.to_owned(), service.options.get(field)?.clone())))
        .collect()
}

/// Appends an entry to an option that is a list.
pub(super) fn append(service: &mut ProjectService, field: &str, entry: String) {
    if let Value::Array(entries) = service.options.entry(field.to_owned()).or_insert(json!([])) {
        entries.push(entry.into());
    }
}

impl ServiceReader<'_> {
    /// Reads the keys that refer to files and to other services, after all other keys.
    pub(super) fn references(
        &mut self,
        name: &str,
        service: &mut ProjectService,
        value: &Yaml,
    ) -> Result<(), String> {
        // A service that joins another service's namespace has to start after it. Add that
        // dependency, unless `depends_on` has it already.
        for key in ["ipc", "pid"] {
            if let Some(mode) = value.text_of(key)
                && let Some(owner) = mode.strip_prefix("service:")
            {
                service.depends_on.entry(owner.to_owned()).or_default();
            }
        }

        for entry in value.items_of("volumes_from") {
            self.volumes_from(name, service, text(entry)?)
                .map_err(|error| format!("volumes_from: {error}"))?;
        }

        // `labels` wins over all files, and a later file wins over an earlier one. So we read the
        // files backwards, and never overwrite a label.
        for file in value.items_of("label_file").iter().rev() {
            let path = self.resolve(text(file)?)?;
            let lines = self.source.files.read(&path, FileRole::Variables)?;
            for (label, text) in self.variables.read_file(&lines, &service.labels)? {
                service.labels.entry(label).or_insert(text);
            }
        }

        // The engine expects the contents of a seccomp profile, not its path.
        for option in &mut service.privileges.security_opt {
            if let Some(("seccomp", path)) = option.split_once([':', '='])
                && !matches!(path, "unconfined" | "builtin")
            {
                let profile = self.source.files.read(&self.resolve(path)?, FileRole::Secret)?;
                let profile: Value =
                    serde_json::from_str(&profile).map_err(|error| format!("{path}: {error}"))?;
                *option = format!("seccomp={profile}");
            }
        }

        Ok(())
    }

    /// Gives a service the volumes of another service.
    ///
    /// We copy the volumes into the service's own list, so that Covey knows to pause this service
    /// too when it takes a snapshot of them. The engine still gets `VolumesFrom`, which covers any
    /// volumes that only the other service's image declares.
    fn volumes_from(
        &mut self,
        name: &str,
        service: &mut ProjectService,
        entry: &str,
    ) -> Result<(), String> {
        let (owner, access) = entry.split_once(':').unwrap_or((entry, "rw"));
        let definition = self.root.get("services").and_then(|services| services.get(owner));
        let volumes = definition.unwrap_or(&Yaml::Null).items_of("volumes");
        if volumes.is_empty() {
            return Err(format!(
                "Covey cannot find the volumes of {entry}; list them under the `volumes` of {name}"
            ));
        }

        // This scratch service only collects the owner's parsed volumes.
        let mut shared = ProjectService::default();
        for volume in volumes {
            self.volume(owner, &mut shared, volume)?;
        }

        for volume in shared.volumes {
            let Mount { source, target, .. } = Mount::parse(&volume);
            // The service's own volume at the same path takes precedence.
            if service.volumes.iter().any(|own| Mount::parse(own).target == target) {
                continue;
            }

            if access == "ro" {
                service.volumes.push(format!("{source}:{target}:ro"));
            } else {
                service.volumes.push(volume);
            }
        }

        // The owner's container has to exist first, so make it a dependency if it isn't one yet.
        service.depends_on.entry(owner.to_owned()).or_default();
        append(service, "VolumesFrom", format!("service:{entry}"));
        Ok(())
    }
}

fn boolean(value: &Yaml) -> Result<Value, String> {
    Ok(is_true(value).into())
}

fn string(value: &Yaml) -> Result<Value, String> {
    text(value).map(Value::from)
}

fn list(value: &Yaml) -> Result<Value, String> {
    texts(value).map(Value::from)
}

fn number(value: &Yaml) -> Result<Value, String> {
    parse_value::<i64>(value).map(Value::from)
}

/// Converts a size such as `1g`, or -1 for no limit.
fn size(value: &Yaml) -> Result<Value, String> {
    number(value).or_else(|_| bytes(value).map(Value::from))
}

/// Converts a duration such as `50ms`, or a plain number of microseconds.
fn microseconds(value: &Yaml) -> Result<Value, String> {
    number(value).or_else(|_| Ok((nanoseconds(value)? / 1_000).into()))
}

/// Converts a list of block devices, each with a weight or a rate.
fn device_limits(value: &Yaml) -> Result<Value, String> {
    let mut limits = Vec::new();
    for entry in value.items() {
        let (key, field) = if entry.get("weight").is_some() {
            ("weight", "Weight")
        } else {
            ("rate", "Rate")
        };
        let amount = bytes(entry.get(key).unwrap_or(&Yaml::Null))?;
        limits.push(json!({ "Path": entry.text_of("path"), field: amount }));
    }

    Ok(Value::Array(limits))
}

/// Converts `expose` to the engine's set of ports, such as `{"80/tcp": {}}`.
fn exposed_ports(value: &Yaml) -> Result<Value, String> {
    let mut ports = Map::new();
    for entry in texts(value)? {
        let (range, protocol) = entry.split_once('/').unwrap_or((&entry, "tcp"));
        // Some files write `8080:80` here, which publishes nothing.
        let targets = range.rsplit(':').next().unwrap_or(range);

        for number in parse_range(targets)? {
            ports.insert(format!("{number}/{protocol}"), json!({}));
        }
    }

    Ok(ports.into())
}

fn log_config(value: &Yaml) -> Result<Value, String> {
    let driver = match value.get("driver") {
        Some(driver) => text(driver)?,
        // An empty name selects the engine's default driver.
        None => "",
    };
    let options = named_texts(MAPPING_ONLY, value.get("options").unwrap_or(&Yaml::Null));

    Ok(json!({ "Type": driver, "Config": options }))
}
