//! Limits of services, and their privileges on the computer.
//!
//! Compose has two places for most limits: a key of the service, such as `mem_limit`, and the
//! section `deploy`, which comes from Docker Swarm. Both are read into the same fields. Reserved
//! memory and `platform` also restrict the computers on which the stack may run.

use covey_types::agent::{ProjectService, ServiceGpus, ServiceUlimit};

use super::{
    options,
    service::ServiceReader,
    unsupported_keys,
    values::{cpu_millis, is_true, mebibytes, named_texts, parse_value, text, texts},
};
use crate::yaml::Yaml;

impl ServiceReader<'_> {
    /// Reads a limit or a privilege into `service`; returns `false` for any other key.
    pub(super) fn read_resource(
        &mut self,
        name: &str,
        service: &mut ProjectService,
        key: &str,
        value: &Yaml,
    ) -> Result<bool, String> {
        let privileges = &mut service.privileges;
        match key {
            "privileged" => privileges.privileged = is_true(value),
            "pid" if value.text() == Some("host") => privileges.host_pid = true,
            "cap_add" => privileges.cap_add = texts(value)?,
            "cap_drop" => privileges.cap_drop = texts(value)?,
            "security_opt" => privileges.security_opt = texts(value)?,
            "group_add" => privileges.group_add = texts(value)?,
            "sysctls" => privileges.sysctls = named_texts(key, value),
            "devices" => {
                for entry in value.items() {
                    privileges.devices.push(device(entry)?);
                }
            }
            "gpus" => privileges.gpus = value.items().first().map(gpus).transpose()?,
            "runtime" if value.text() == Some("nvidia") => {
                privileges.gpus.get_or_insert(ServiceGpus::All);
                return options::read(service, key, value);
            }

            "mem_limit" => service.memory_mib = limit_unless_zero(mebibytes(value)?),
            "mem_reservation" => self.reserve_memory(service, value)?,
            "cpus" => service.cpu_millis = limit_unless_zero(cpu_millis(value)?),
            "shm_size" => service.shm_mib = limit_unless_zero(mebibytes(value)?),
            "ulimits" => {
                for (resource, limits) in value.pairs() {
                    service.ulimits.insert(resource.clone(), ulimit(limits)?);
                }
            }

            "platform" => self.read_platform(text(value)?),
            "scale" => self.note_ignored_replicas(name, key, value)?,
            "deploy" => self.read_deploy(name, service, value)?,
            _ => return options::read(service, key, value),
        }

        Ok(true)
    }

    /// Reads `deploy`, and notes the keys that have a meaning only in Docker Swarm.
    fn read_deploy(
        &mut self,
        name: &str,
        service: &mut ProjectService,
        value: &Yaml,
    ) -> Result<(), String> {
        for (key, value) in value.pairs() {
            match key.as_str() {
                "replicas" => self.note_ignored_replicas(name, "deploy.replicas", value)?,
                // These two are read below.
                "restart_policy" | "resources" => {}
                key => {
                    self.note_unsupported(name, &format!("deploy.{key}"), "it is for Docker Swarm");
                }
            }
        }

        for (key, value) in value.pairs_of("restart_policy") {
            if key == "condition" {
                service.restart = self.restart_policy(name, text(value)?)?;
            } else {
                let reason = "services restart after a growing delay";
                self.note_unsupported(name, &format!("deploy.restart_policy.{key}"), reason);
            }
        }

        self.read_deploy_resources(name, service, value)
    }

    /// Reads the limits and reservations in `deploy.resources`.
    fn read_deploy_resources(
        &mut self,
        name: &str,
        service: &mut ProjectService,
        deploy: &Yaml,
    ) -> Result<(), String> {
        for (part, values) in deploy.pairs_of("resources") {
            for (key, value) in values.pairs() {
                match (part.as_str(), key.as_str()) {
                    ("limits", "memory") => {
                        service.memory_mib = limit_unless_zero(mebibytes(value)?);
                    }
                    ("limits", "cpus") => {
                        service.cpu_millis = limit_unless_zero(cpu_millis(value)?);
                    }
                    ("reservations", "memory") => self.reserve_memory(service, value)?,
                    ("reservations", "devices") => {
                        for request in value.items() {
                            self.reserve_device(name, service, request)?;
                        }
                    }
                    ("limits", "pids") => {
                        options::read(service, "pids_limit", value)?;
                    }
                    ("reservations", _) => {
                        let key = format!("deploy.resources.{part}.{key}");
                        self.note_unsupported(name, &key, "it is for Docker Swarm");
                    }
                    _ => return Err(unsupported_keys::refusal(&format!("resources.{part}.{key}"))),
                }
            }
        }

        Ok(())
    }

    fn note_ignored_replicas(&mut self, name: &str, key: &str, value: &Yaml) -> Result<(), String> {
        if parse_value::<u32>(value)? > 1 {
            self.note_unsupported(name, key, "a service of a stack is one container");
        }
        Ok(())
    }

    /// Passes a memory reservation to the engine, and adds it to the free memory that a computer
    /// must have to run the stack.
    fn reserve_memory(&mut self, service: &mut ProjectService, value: &Yaml) -> Result<(), String> {
        options::read(service, "mem_reservation", value)?;

        let total = &mut self.parts.placement.free_memory_mib;
        *total = total.saturating_add(mebibytes(value)?);
        Ok(())
    }

    /// Reads a request for NVIDIA GPUs, or for devices of the Container Device Interface (CDI).
    fn reserve_device(
        &mut self,
        name: &str,
        service: &mut ProjectService,
        request: &Yaml,
    ) -> Result<(), String> {
        let privileges = &mut service.privileges;
        match request.text_of("driver") {
            Some("cdi") => privileges.devices.extend(device_ids(request)),
            None | Some("nvidia") => privileges.gpus = Some(gpus(request)?),
            Some(driver) => {
                let reason =
                    format!("the driver {driver} is unknown; list the device files in `devices`");
                self.note_unsupported(name, "deploy.resources.reservations.devices", &reason);
            }
        }

        Ok(())
    }

    /// Restricts the stack to computers that match a platform such as `linux/arm64`.
    fn read_platform(&mut self, text: &str) {
        let mut parts = text.split('/').filter(|part| !part.is_empty());
        let placement = &mut self.parts.placement;

        if let Some(os) = parts.next() {
            placement.os = vec![os.to_owned()];
        }
        if let Some(arch) = parts.next() {
            placement.arch = vec![arch.replace("amd64", "x86_64").replace("arm64", "aarch64")];
        }
    }
}

/// Returns `None` for zero, which means no limit.
fn limit_unless_zero(value: u32) -> Option<u32> {
    if value == 0 { None } else { Some(value) }
}

/// Reads an entry of `ulimits`: a soft and a hard limit, or one number for both.
fn ulimit(limits: &Yaml) -> Result<ServiceUlimit, String> {
    Ok(ServiceUlimit {
        soft: parse_value(limits.get("soft").unwrap_or(limits))?,
        hard: parse_value(limits.get("hard").unwrap_or(limits))?,
    })
}

/// Reads an entry of `devices` into the form `SOURCE[:TARGET][:PERMISSIONS]`.
fn device(entry: &Yaml) -> Result<String, String> {
    let Some(source) = entry.text_of("source") else {
        return Ok(text(entry)?.to_owned());
    };

    // A CDI name, such as `nvidia.com/gpu=all`, has no path in the container.
    if !source.starts_with('/') {
        return Ok(source.to_owned());
    }

    let mut parts = vec![source];
    parts.extend(entry.text_of("target"));
    parts.extend(entry.text_of("permissions"));
    Ok(parts.join(":"))
}

fn device_ids(request: &Yaml) -> Vec<String> {
    request
        .items_of("device_ids")
        .iter()
        .filter_map(Yaml::text)
        .map(str::to_owned)
        .collect()
}

/// Reads a request for GPUs; without a number, it asks for all.
fn gpus(request: &Yaml) -> Result<ServiceGpus, String> {
    if let Some(count) = request.get("count")
        && !matches!(count.text(), Some("all" | "-1"))
    {
        return Ok(ServiceGpus::Count(parse_value(count)?));
    }

    let ids = device_ids(request);
    if ids.is_empty() {
        Ok(ServiceGpus::All)
    } else {
        Ok(ServiceGpus::Ids(ids))
    }
}
