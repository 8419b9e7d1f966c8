//! Compose text for a project that has none, such as a single container.
//!
//! It lacks the keys that a copy always takes from the specification, such as `image`.

use std::collections::BTreeMap;

use covey_types::agent::{
    Project, ProjectService, RestartPolicy, ServiceCondition, ServiceGpus, ServiceNetwork,
    ServicePrivileges,
};
use serde_json::{Map, Value, json};

use crate::{compose::plain_options, yaml::Yaml};

pub(super) fn text(project: &Project) -> Yaml {
    let mut services = Map::new();
    for (name, service) in &project.services {
        let mut fields = plain_options(service);
        for part in [process(service), network(service), privileges(&service.privileges)] {
            if let Value::Object(part) = part {
                fields.extend(part.into_iter().filter(|(_, value)| is_set(value)));
            }
        }
        services.insert(name.clone(), Value::Object(fields));
    }

    let mut networks = Map::new();
    for (key, network) in project.used_networks() {
        let mut fields = json!(network).as_object().cloned().unwrap_or_default();
        if let Some(subnets) = fields.remove("subnets").filter(is_set) {
            fields.insert("ipam".to_owned(), json!({ "config": subnets }));
        }
        networks.insert(key.to_owned(), Value::Object(fields));
    }
    to_yaml(&json!({ "services": services, "networks": networks }))
}

fn process(service: &ProjectService) -> Value {
    let mut dependencies = BTreeMap::new();
    for (name, condition) in &service.depends_on {
        let condition = match condition {
            ServiceCondition::Started => "service_started",
            ServiceCondition::Healthy => "service_healthy",
            ServiceCondition::Completed => "service_completed_successfully",
        };
        dependencies.insert(name, json!({ "condition": condition }));
    }

    let restart = match service.restart {
        RestartPolicy::Permanent => "unless-stopped",
        RestartPolicy::Transient => "on-failure",
        RestartPolicy::Temporary => "no",
    };
    let health = json!({
        "test": service.health.test,
        "interval": service.health.every_ms.map(duration),
        "timeout": service.health.timeout_ms.map(duration),
        "retries": service.health.failures,
        "start_period": service.health.start_period_ms.map(duration),
    });

    json!({
        "entrypoint": service.entrypoint,
        "user": service.user,
        "working_dir": service.folder,
        "tmpfs": service.tmpfs,
        "read_only": service.read_only,
        "depends_on": dependencies,
        "healthcheck": health,
        "restart": restart,
        "stop_signal": service.stop_signal,
        "stop_grace_period": service.stop_ms.map(duration),
        "init": service.init,
        "mem_limit": service.memory_mib.map(|mib| format!("{mib}m")),
        "cpus": service.cpu_millis.map(|millis| f64::from(millis) / 1_000.0),
        "shm_size": service.shm_mib.map(|mib| format!("{mib}m")),
        "ulimits": service.ulimits,
    })
}

fn network(service: &ProjectService) -> Value {
    let mode = match &service.network {
        ServiceNetwork::Project => None,
        ServiceNetwork::Bridge => Some("bridge".to_owned()),
        ServiceNetwork::Host => Some("host".to_owned()),
        ServiceNetwork::None => Some("none".to_owned()),
        ServiceNetwork::Service(name) => Some(format!("service:{name}")),
        ServiceNetwork::Container(name) => Some(format!("container:{name}")),
    };

    let mut endpoints = BTreeMap::new();
    for (key, endpoint) in service.endpoints() {
        // Older versions of Compose refuse `gw_priority`, even with its default value.
        let mut fields = json!(endpoint).as_object().cloned().unwrap_or_default();
        fields.retain(|_, value| value.as_i64() != Some(0));
        endpoints.insert(key, fields);
    }

    let ports: Vec<String> = service.bindings.iter().map(ToString::to_string).collect();
    json!({
        "network_mode": mode,
        "networks": endpoints,
        "ports": ports,
        "container_name": service.container_name,
        "hostname": service.hostname,
        "extra_hosts": service.extra_hosts,
        "dns": service.dns,
    })
}

fn privileges(privileges: &ServicePrivileges) -> Value {
    let deploy = privileges.gpus.as_ref().map(|gpus| {
        let device = match gpus {
            ServiceGpus::All => json!({ "capabilities": ["gpu"], "count": "all" }),
            ServiceGpus::Count(count) => json!({ "capabilities": ["gpu"], "count": count }),
            ServiceGpus::Ids(ids) => json!({ "capabilities": ["gpu"], "device_ids": ids }),
        };
        json!({ "resources": { "reservations": { "devices": [device] } } })
    });

    json!({
        "privileged": privileges.privileged,
        "pid": privileges.host_pid.then_some("host"),
        "cap_add": privileges.cap_add,
        "cap_drop": privileges.cap_drop,
        "security_opt": privileges.security_opt,
        "group_add": privileges.group_add,
        "sysctls": privileges.sysctls,
        "devices": privileges.devices,
        "deploy": deploy,
    })
}

fn duration(ms: u64) -> String {
    format!("{ms}ms")
}

/// Converts a value, and drops the keys that are not set.
fn to_yaml(value: &Value) -> Yaml {
    match value {
        Value::Null => Yaml::Null,
        Value::Bool(_) | Value::Number(_) => Yaml::Scalar(value.to_string()),
        Value::String(text) => Yaml::Quoted(text.clone()),
        Value::Array(items) => Yaml::List(items.iter().map(to_yaml).collect()),
        Value::Object(fields) => {
            let kept = fields.iter().filter(|(_, value)| is_set(value));
            Yaml::map(kept.map(|(key, value)| (key.clone(), to_yaml(value))))
        }
    }
}

fn is_set(value: &Value) -> bool {
    match value {
        Value::Null | Value::Bool(false) => false,
        Value::Array(items) => !items.is_empty(),
        Value::Object(fields) => !fields.is_empty(),
        Value::Bool(true) | Value::Number(_) | Value::String(_) => true,
    }
}
