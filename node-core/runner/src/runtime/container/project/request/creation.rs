//! Creation of the container of a service, in the steps that all versions of the engines accept.
//!
//! The request is written for a current Docker. Older versions take only one network at the
//! creation, and silently ignore some settings of an *endpoint*: the interface of a container in
//! one network. This module works around these limits, or reports that the engine is too old.

use std::mem;

use covey_types::agent::Project;
use hyper::Method;
use serde_json::{Map, Value, json};

use crate::runtime::container::engine::{ApiVersion, Engine, EngineError};

/// Version of the API from which a container can have annotations: Docker 24.
const ANNOTATIONS_VERSION: ApiVersion = ApiVersion(1, 43);
/// Version of the API from which a creation takes several networks, each with a MAC address of its
/// own: Docker 25.
const MAC_ADDRESS_VERSION: ApiVersion = ApiVersion(1, 44);
/// Version of the API from which the default route can be chosen: Docker 28.
const GATEWAY_VERSION: ApiVersion = ApiVersion(1, 48);
/// JSON pointer to the endpoints in a request, by network.
const ENDPOINTS: &str = "/NetworkingConfig/EndpointsConfig";

impl Engine {
    /// Creates a container in all networks of its request `body`. Returns the warnings about
    /// settings that have no effect on this computer.
    pub(in crate::runtime::container) async fn create_service(
        &self,
        name: &str,
        body: &Value,
    ) -> Result<Vec<String>, EngineError> {
        // An engine that was upgraded since the last negotiation may allow more.
        let version = self.negotiate().await?;
        let is_docker = self.podman_version().await?.is_none();

        let mut request = body.clone();
        let joined_later = adapt_to_version(&mut request, version)?;
        if is_docker && version >= MAC_ADDRESS_VERSION {
            move_mac_address_to_endpoint(&mut request);
        }
        self.add_image_label(&mut request).await?;

        let mut warnings = self.create(name, &request).await?;
        let has_annotations = body.pointer("/HostConfig/Annotations").is_some();
        if has_annotations && is_docker && version < ANNOTATIONS_VERSION {
            warnings.push("Docker ignores `annotations` before version 24.".to_owned());
        }

        for (network, endpoint) in joined_later {
            let request = json!({ "Container": name, "EndpointConfig": endpoint });
            let path = format!("/networks/{network}/connect");
            self.call(Method::POST, &path, Some(&request)).await?;
        }
        Ok(warnings)
    }

    /// Adds the label by which `docker compose up` sees that a container has the current image.
    async fn add_image_label(&self, request: &mut Value) -> Result<(), EngineError> {
        let image = request.get("Image").and_then(Value::as_str).unwrap_or_default();
        let path = format!("/images/{image}/json");

        if let Some(Value::Object(labels)) = request.get_mut("Labels")
            && labels.contains_key(Project::COMPOSE_LABEL)
            && let Some(id) = self.get::<Value>(&path).await?.get("Id")
        {
            labels.insert("com.docker.compose.image".to_owned(), id.clone());
        }
        Ok(())
    }
}

/// Handles the endpoint settings that an older engine would silently ignore: moves them to where
/// that engine expects them, or else fails. Returns the endpoints that were taken out of `request`,
/// and have to be connected after the creation.
fn adapt_to_version(
    request: &mut Value,
    version: ApiVersion,
) -> Result<Map<String, Value>, EngineError> {
    let mode = network_mode(request).to_owned();
    let Some(Value::Object(endpoints)) = request.pointer_mut(ENDPOINTS) else {
        return Ok(Map::new());
    };

    if version < GATEWAY_VERSION && find_setting(endpoints, "GwPriority").is_some() {
        return Err(too_old("`gw_priority`", 28));
    }
    // These versions must get all networks at once: up to 1.53, they ignore the MAC address of a
    // network that is connected later.
    if version >= MAC_ADDRESS_VERSION {
        return Ok(Map::new());
    }

    // An older engine takes only the network of the `NetworkMode` at the creation.
    let (first, joined_later): (Map<_, _>, Map<_, _>) = mem::take(endpoints)
        .into_iter()
        .partition(|(network, _)| *network == mode);
    if find_setting(&joined_later, "MacAddress").is_some() {
        return Err(too_old("`mac_address` in a second network", 25));
    }

    // It expects the MAC address of that network at the top of the request.
    let address = find_setting(&first, "MacAddress");
    *endpoints = first;
    if let (Some(address), Value::Object(fields)) = (address, request) {
        fields.insert("MacAddress".to_owned(), address);
    }
    Ok(joined_later)
}

/// Moves the MAC address of the whole container, as a service with `network_mode: bridge` has it,
/// to the endpoint of its network. From API 1.52 on, Docker silently ignores it at the top.
fn move_mac_address_to_endpoint(request: &mut Value) {
    let mode = network_mode(request).to_owned();
    // A container in these modes has no interface of its own.
    if matches!(mode.as_str(), "host" | "none") || mode.starts_with("container:") {
        return;
    }

    if let Some(address) = request.as_object_mut().and_then(|it| it.remove("MacAddress"))
        && let Some(Value::Object(endpoints)) = request.pointer_mut(ENDPOINTS)
        && let Value::Object(endpoint) = endpoints.entry(mode).or_insert_with(|| json!({}))
        && endpoint.get("MacAddress").is_none_or(Value::is_null)
    {
        endpoint.insert("MacAddress".to_owned(), address);
    }
}

/// Returns the first network of a request, or its mode without a network, such as `host`.
fn network_mode(request: &Value) -> &str {
    let mode = request.pointer("/HostConfig/NetworkMode");
    mode.and_then(Value::as_str).unwrap_or("default")
}

/// Returns the first value that one of the `endpoints` has for `field`.
fn find_setting(endpoints: &Map<String, Value>, field: &str) -> Option<Value> {
    endpoints
        .values()
        .filter_map(|endpoint| endpoint.get(field))
        .find(|value| !value.is_null())
        .cloned()
}

fn too_old(setting: &str, needed_version: u32) -> EngineError {
    EngineError::Reported(format!("{setting} needs Docker {needed_version} or later"))
}

#[cfg(test)]
mod tests {
    use super::*;

    const ADDRESS: &str = "02:42:ac:11:00:77";

    #[test]
    fn networks_are_joined_at_the_creation_if_the_engine_can() {
        let two_networks = |second_address: Option<&str>| {
            let endpoints = json!({
                "front": { "MacAddress": ADDRESS },
                "back": { "MacAddress": second_address },
            });
            request("front", &endpoints)
        };

        let mut current = two_networks(Some(ADDRESS));
        assert!(
            adapt_to_version(&mut current, MAC_ADDRESS_VERSION)
                .unwrap()
                .is_empty()
        );
        assert_eq!(current, two_networks(Some(ADDRESS)));

        let mut old = two_networks(None);
        let joined_later = adapt_to_version(&mut old, ApiVersion(1, 41)).unwrap();
        assert_eq!(joined_later.keys().collect::<Vec<_>>(), ["back"]);
        assert_eq!(old.pointer(ENDPOINTS), Some(&json!({ "front": { "MacAddress": ADDRESS } })));
        assert_eq!(old["MacAddress"], ADDRESS);

        let error = adapt_to_version(&mut two_networks(Some(ADDRESS)), ApiVersion(1, 41));
        assert!(error.unwrap_err().to_string().contains("needs Docker 25"));
    }

    #[test]
    fn mac_address_of_a_container_goes_to_its_endpoint() {
        let moved = |mode: &str| {
            let mut request = request(mode, &json!({}));
            request["MacAddress"] = ADDRESS.into();
            move_mac_address_to_endpoint(&mut request);
            request
        };

        let endpoints = json!({ "bridge": { "MacAddress": ADDRESS } });
        assert_eq!(moved("bridge"), request("bridge", &endpoints));
        assert_eq!(moved("host").pointer(ENDPOINTS), Some(&json!({})));
    }

    fn request(mode: &str, endpoints: &Value) -> Value {
        json!({
            "HostConfig": { "NetworkMode": mode },
            "NetworkingConfig": { "EndpointsConfig": endpoints },
        })
    }
}
