//! Creation of the container of a service, in the steps that all versions of the engines accept.
//!
//! The request is written for a current Docker. Older versions take only one network at the
//! creation, and silently ignore some settings of an *endpoint*: the interface of a container in
//! one network. This module works around these limits, or reports that the engine is too old.

use std::mem;

use covey_types::agent::Project;
use hyper::Method;
use serde_json::{Map, Value, json};

use crate::runtime::container::engine::{Engine, EngineError};

/// Minor version of the API from which a creation takes several networks, each with a MAC address
/// of its own: Docker 25.
const MAC_ADDRESS_VERSION: u32 = 44;
/// Minor version of the API from which the default route can be chosen: Docker 28.
const GATEWAY_VERSION: u32 = 48;
/// JSON pointer to the endpoints in a request, by network.
const ENDPOINTS: &str = "/NetworkingConfig/EndpointsConfig";

impl Engine {
    /// Creates a container in all networks of its request `body`. Before version 25, Docker takes
    /// only one network at the creation.
    pub(in crate::runtime::container) async fn create_service(
        &self,
        name: &str,
        body: &Value,
    ) -> Result<(), EngineError> {
        let mut request = body.clone();

        // An older engine keeps only the network of the `NetworkMode`, and joins the others later.
        // A newer one would ignore their MAC addresses at that point.
        let count = body.pointer(ENDPOINTS).and_then(Value::as_object).map_or(0, Map::len);
        let is_split = count > 1 && self.api_version().await? < MAC_ADDRESS_VERSION;
        let mode = body.pointer("/HostConfig/NetworkMode").and_then(Value::as_str);
        let mut joined_later = Map::new();
        if is_split && let Some(Value::Object(endpoints)) = request.pointer_mut(ENDPOINTS) {
            for (network, endpoint) in mem::take(endpoints) {
                if Some(network.as_str()) == mode {
                    endpoints.insert(network, endpoint);
                } else {
                    joined_later.insert(network, endpoint);
                }
            }
        }

        self.adapt_to_version(&mut request, &joined_later).await?;
        self.add_image_label(&mut request).await?;
        self.create(name, &request).await?;

        for (network, endpoint) in joined_later {
            let request = json!({ "Container": name, "EndpointConfig": endpoint });
            let path = format!("/networks/{network}/connect");
            self.call(Method::POST, &path, Some(&request)).await?;
        }
        Ok(())
    }

    /// Handles the endpoint settings that an older engine would silently ignore: moves them to
    /// where that engine expects them, or else fails.
    ///
    /// `joined_later` has the endpoints that are connected after the creation.
    async fn adapt_to_version(
        &self,
        request: &mut Value,
        joined_later: &Map<String, Value>,
    ) -> Result<(), EngineError> {
        let first = request
            .pointer(ENDPOINTS)
            .and_then(Value::as_object)
            .cloned()
            .unwrap_or_default();

        let has_gateway = find_setting(&first, "GwPriority").is_some()
            || find_setting(joined_later, "GwPriority").is_some();
        if has_gateway && self.api_version().await? < GATEWAY_VERSION {
            return Err(too_old("`gw_priority`", 28));
        }

        if find_setting(joined_later, "MacAddress").is_some() {
            return Err(too_old("`mac_address` in a second network", 25));
        }

        // An older engine expects the MAC address of the first interface at the top of the request.
        if let Some(address) = find_setting(&first, "MacAddress")
            && self.api_version().await? < MAC_ADDRESS_VERSION
            && let Value::Object(fields) = request
        {
            fields.insert("MacAddress".to_owned(), address);
        }
        Ok(())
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

    /// Returns the minor version of the engine's API, such as 41 for 1.41.
    ///
    /// A version in an unknown format counts as the newest.
    async fn api_version(&self) -> Result<u32, EngineError> {
        let description: Value = self.get("/version").await?;
        let version = description.get("ApiVersion").and_then(Value::as_str);
        let minor = version.and_then(|text| text.strip_prefix("1.")?.parse::<u32>().ok());
        Ok(minor.unwrap_or(u32::MAX))
    }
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
