//! Creation of the container of a service, in the steps that all versions of the engines accept.

use std::mem;

use covey_types::agent::Project;
use hyper::Method;
use serde_json::{Map, Value, json};

use crate::runtime::container::engine::{Engine, EngineError};

/// Minor version of the API from which each interface has a MAC address of its own: Docker 25.
const MAC_ADDRESS_VERSION: u32 = 44;
/// Minor version of the API from which the default route can be chosen: Docker 28.
const GATEWAY_VERSION: u32 = 48;

impl Engine {
    /// Creates a container in all networks of its request `body`. Before version 25, Docker takes
    /// only one network at the creation.
    pub(in crate::runtime::container) async fn create_service(
        &self,
        name: &str,
        body: &Value,
    ) -> Result<(), EngineError> {
        let mut request = body.clone();
        let mode = body.pointer("/HostConfig/NetworkMode").and_then(Value::as_str);
        let mut further = Map::new();
        if let Some(Value::Object(first)) = request.pointer_mut("/NetworkingConfig/EndpointsConfig")
        {
            let all = mem::take(first).into_iter();
            (*first, further) = all.partition(|(network, _)| Some(network.as_str()) == mode);
        }

        self.adapt_to_version(&mut request, &further).await?;
        self.add_image_label(&mut request).await?;
        self.create(name, &request).await?;

        for (network, endpoint) in further {
            let request = json!({ "Container": name, "EndpointConfig": endpoint });
            self.call(Method::POST, &format!("/networks/{network}/connect"), Some(&request))
                .await?;
        }
        Ok(())
    }

    /// Restates or refuses the settings of interfaces that an older engine would ignore.
    async fn adapt_to_version(
        &self,
        request: &mut Value,
        further: &Map<String, Value>,
    ) -> Result<(), EngineError> {
        let first = request.pointer("/NetworkingConfig/EndpointsConfig").and_then(Value::as_object);
        let first = first.cloned().unwrap_or_default();
        let stated = |endpoints: &Map<String, Value>, field: &str| {
            endpoints.values().filter_map(|it| it.get(field)).find(|it| !it.is_null()).cloned()
        };
        let too_old = |key: &str, version: u32| {
            Err(EngineError::Reported(format!("{key} needs Docker {version} or later")))
        };

        let has_gateway = stated(&first, "GwPriority").or(stated(further, "GwPriority")).is_some();
        if has_gateway && self.api_version().await? < GATEWAY_VERSION {
            return too_old("`gw_priority`", 28);
        }
        if stated(further, "MacAddress").is_some()
            && self.api_version().await? < MAC_ADDRESS_VERSION
        {
            return too_old("`mac_address` in a second network", 25);
        }
        if let Some(address) = stated(&first, "MacAddress")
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
    async fn api_version(&self) -> Result<u32, EngineError> {
        let description: Value = self.get("/version").await?;
        let version = description.get("ApiVersion").and_then(Value::as_str);
        Ok(version.and_then(|text| text.strip_prefix("1.")?.parse().ok()).unwrap_or(u32::MAX))
    }
}
