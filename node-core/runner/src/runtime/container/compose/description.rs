//! Reads the engine's description of a container that Compose has created.
//!
//! Covey needs these settings to take the container's project over. Docker and Podman omit
//! different fields, and write `null` for empty lists. The description is therefore read as untyped
//! JSON, with a default for anything that is missing.

use std::{
    collections::{BTreeMap, BTreeSet},
    io,
};

use covey_types::agent::{ComposeContainer, ComposeMount, ComposeState, ProjectService};
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::{
    ComposeEngine, PLACEHOLDER_LABEL, SERVICE_LABEL, listing::VolumeEntry, release::ANONYMOUS_LABEL,
};
use crate::runtime::container::engine::EngineError;

/// Number of hexadecimal digits in the name that an engine gives an anonymous volume.
const ANONYMOUS_NAME_LEN: usize = 64;

impl ComposeEngine {
    /// Pins a service to the image that its container runs, even if the tag has moved since.
    ///
    /// # Errors
    ///
    /// The engine does not answer, or no longer has the image.
    pub async fn pin_image(
        &self,
        service: &mut ProjectService,
        container: &ComposeContainer,
    ) -> io::Result<()> {
        let pin = match self.0.pin_of(&service.image, &container.image_id).await {
            // The image that has the tag instead has never run on this data.
            Err(EngineError::Missing(_)) => {
                return Err(io::Error::other(format!(
                    "{} runs an image that Docker has deleted, because {} was built or pulled \
                     again: first update the stack with `docker compose up -d`",
                    container.service, service.image
                )));
            }
            result => result.map_err(io::Error::other)?,
        };
        service.pin(&pin);
        Ok(())
    }

    /// Returns the absolute paths that a container has written outside of its mounts.
    ///
    /// # Errors
    ///
    /// The engine cannot list them.
    pub async fn written_paths(&self, container: &ComposeContainer) -> io::Result<Vec<String>> {
        let paths = self.0.written_paths(&container.id).await.map_err(io::Error::other)?;
        Ok(paths.iter().map(|path| format!("/{}", path.display())).collect())
    }

    /// Describes the container `id`. The caller fills in `network_users`.
    pub(super) async fn describe(
        &self,
        id: &str,
        volumes: &[VolumeEntry],
    ) -> Result<ComposeContainer, EngineError> {
        let container: Value = self.0.get(&format!("/containers/{id}/json")).await?;
        let image_id: String = field(&container, "/Image");
        let image: Value = match self.0.get(&format!("/images/{image_id}/json")).await {
            // `pin_image` explains that.
            Err(EngineError::Missing(_)) => Value::Null,
            result => result?,
        };

        let labels: BTreeMap<String, String> = field(&container, "/Config/Labels");
        let networks: BTreeMap<String, Value> = field(&container, "/NetworkSettings/Networks");
        let restart: Value = field(&container, "/HostConfig/RestartPolicy");

        Ok(ComposeContainer {
            id: id.to_owned(),
            name: field::<String>(&container, "/Name")
                .trim_start_matches('/')
                .to_owned(),
            service: labels.get(SERVICE_LABEL).cloned().unwrap_or_default(),
            state: state(&container, &labels),
            labels,
            image: field(&container, "/Config/Image"),
            image_id,
            command: field(&container, "/Config/Cmd"),
            env: variables(&container),
            image_env: variables(&image),
            mounts: mounts(&container, volumes),
            ports: fixed_ports(&container),
            networks: networks.into_keys().collect(),
            restart: (field(&restart, "/Name"), field(&restart, "/MaximumRetryCount")),
            network_users: Vec::new(),
        })
    }
}

/// Returns the value at a JSON pointer, or else the default of its type.
pub(super) fn field<T: DeserializeOwned + Default>(value: &Value, pointer: &str) -> T {
    value
        .pointer(pointer)
        .and_then(|value| T::deserialize(value).ok())
        .unwrap_or_default()
}

/// Returns the volumes and bind mounts of a container, sorted by their targets.
pub(super) fn mounts(container: &Value, volumes: &[VolumeEntry]) -> Vec<ComposeMount> {
    let mut mounts = Vec::new();
    for mount in field::<Vec<Value>>(container, "/Mounts") {
        let source: String = match field::<String>(&mount, "/Type").as_str() {
            "volume" => field(&mount, "/Name"),
            "bind" => field(&mount, "/Source"),
            _ => continue,
        };

        let volume = volumes.iter().find(|volume| volume.name == source);
        let has_random_name = source.len() == ANONYMOUS_NAME_LEN
            && source.bytes().all(|byte| byte.is_ascii_hexdigit());
        let has_anonymous_label =
            volume.is_some_and(|volume| volume.label(ANONYMOUS_LABEL).is_some());

        mounts.push(ComposeMount {
            device: volume.and_then(|volume| volume.options.as_ref()?.get("device").cloned()),
            target: field(&mount, "/Destination"),
            is_writable: field(&mount, "/RW"),
            is_anonymous: has_random_name || has_anonymous_label,
            source,
        });
    }

    mounts.sort_by(|a, b| a.target.cmp(&b.target));
    mounts
}

/// Classifies a container by its status and health. A placeholder is a container that never runs,
/// and that Covey left behind when it handed the project back to Compose.
fn state(container: &Value, labels: &BTreeMap<String, String>) -> ComposeState {
    if labels.contains_key(PLACEHOLDER_LABEL) {
        return ComposeState::Placeholder;
    }

    let status: String = field(container, "/State/Status");
    let health: String = field(container, "/State/Health/Status");
    match status.as_str() {
        "running" | "paused" if health != "unhealthy" => ComposeState::Running,
        "running" | "paused" | "restarting" => ComposeState::Failing,
        _ => ComposeState::Stopped,
    }
}

/// Returns the environment variables of a container or an image.
fn variables(description: &Value) -> BTreeMap<String, String> {
    let lines: Vec<String> = field(description, "/Config/Env");
    lines
        .iter()
        .filter_map(|line| line.split_once('='))
        .map(|(name, value)| (name.to_owned(), value.to_owned()))
        .collect()
}

/// Returns the ports that are published under a fixed number, each as `NUMBER:TARGET`.
fn fixed_ports(container: &Value) -> BTreeSet<String> {
    let bindings: BTreeMap<String, Option<Vec<Value>>> =
        field(container, "/HostConfig/PortBindings");

    let mut ports = BTreeSet::new();
    for (target, addresses) in bindings {
        for address in addresses.unwrap_or_default() {
            // Without a number, or with 0, the engine chooses a free port.
            let number: String = field(&address, "/HostPort");
            if !number.is_empty() && number != "0" {
                ports.insert(format!("{number}:{target}"));
            }
        }
    }

    ports
}
