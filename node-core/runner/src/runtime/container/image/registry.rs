//! Look-up of the digest that an image name has in its registry, without a pull.
//!
//! The digest tells whether an image can be pulled, and whether its tag has moved to a newer image.
//! Docker has a request for the look-up. For Podman the node asks the registry itself, as the OCI
//! distribution specification describes under "Checking if content exists in the registry".
//!
//! The digest of a tag with several platforms is that of an *index*, which lists an image for each.
//! No engine shows that list, so the node reads it from the registry.

use std::{collections::BTreeSet, error::Error, net::Ipv4Addr, time::Duration};

use covey_types::agent::image::{ImageName, PinnedImage, is_digest};
use hyper::{
    HeaderMap, Method, Response, StatusCode,
    header::{ACCEPT, AUTHORIZATION, HeaderValue, WWW_AUTHENTICATE},
};
use reqwest::{Body, Url};
use serde_json::Value;
use tokio::time::timeout;

use super::{RegistryLogin, local::LocalImage};
use crate::{
    http_client,
    runtime::container::engine::{Engine, EngineError, read},
};

/// Timeout of a look-up. It is long because DNS has to time out before a registry is known to be
/// unreachable.
const LOOKUP_TIMEOUT: Duration = Duration::from_secs(30);
/// Maximum size of the response with a token, in bytes: a token has a few thousand.
const MAX_TOKEN_LEN: usize = 64 << 10;
/// Maximum size of an index, in bytes, as the distribution specification recommends.
const MAX_INDEX_LEN: usize = 4 << 20;
/// Media types of the manifests that a look-up accepts.
const MANIFEST_TYPES: &str = "application/vnd.oci.image.index.v1+json, \
    application/vnd.oci.image.manifest.v1+json, \
    application/vnd.docker.distribution.manifest.list.v2+json, \
    application/vnd.docker.distribution.manifest.v2+json";

type LookupResult<T> = Result<T, Box<dyn Error + Send + Sync>>;

impl Engine {
    /// Returns the digest of `image` in its registry.
    pub(super) async fn remote_digest(
        &self,
        image: &str,
        login: Option<&RegistryLogin>,
    ) -> Result<String, EngineError> {
        match timeout(LOOKUP_TIMEOUT, Box::pin(self.look_up(image, login))).await {
            Ok(Ok(digest)) if is_digest(&digest) => Ok(digest),
            Ok(Ok(_)) => Err(EngineError::Reported("the registry names no digest".to_owned())),
            Ok(Err(error)) => Err(EngineError::Reported(error.to_string())),
            Err(_) => Err(EngineError::Reported("the registry does not answer".to_owned())),
        }
    }

    /// Asks for the digest of `image`, without a timeout and without validating the answer.
    async fn look_up(&self, image: &str, login: Option<&RegistryLogin>) -> LookupResult<String> {
        let is_docker = self.podman_version().await?.is_none();
        if is_docker {
            let path = format!("/distribution/{image}/json");
            let response = self.request_with_login(Method::GET, &path, login).await?;
            let description: Value = serde_json::from_slice(&read(response).await?)?;
            let digest = description.pointer("/Descriptor/digest").and_then(Value::as_str);
            return Ok(digest.unwrap_or_default().to_owned());
        }

        let name = ImageName::parse(image);
        let result = manifest_digest(&manifest_url("https", name), login).await;
        if result.is_err() && self.is_insecure(name.registry).await {
            return manifest_digest(&manifest_url("http", name), login).await;
        }
        result
    }

    /// Returns `true` if the index `new_digest` still lists `local`, the engine's copy of `image`.
    /// In doubt it returns `false`, because a hidden update is worse than a needless notice.
    pub(super) async fn has_same_image(
        &self,
        image: &PinnedImage,
        local: &LocalImage,
        new_digest: &str,
        login: Option<&RegistryLogin>,
    ) -> bool {
        let known = local.digests(&image.name);
        let Some(old_digest) = image.digest.as_deref().or(known.first().copied()) else {
            return false;
        };

        let comparison = async {
            let new_index = self.index(&image.name, new_digest, login).await?;
            let new = platform_digests(&new_index, local);
            if new.is_empty() {
                return Some(false);
            }

            // Podman also knows an image by the digest for its own platform.
            if new.iter().any(|digest| known.contains(digest)) {
                return Some(true);
            }

            let old_index = self.index(&image.name, old_digest, login).await?;
            let old = platform_digests(&old_index, local);
            Some(old == new)
        };
        timeout(LOOKUP_TIMEOUT, Box::pin(comparison)).await == Ok(Some(true))
    }

    /// Reads the index with this digest from the repository of `image`.
    async fn index(
        &self,
        image: &str,
        digest: &str,
        login: Option<&RegistryLogin>,
    ) -> Option<Value> {
        let name = ImageName { digest: Some(digest), ..ImageName::parse(image) };

        let mut result = read_manifest(&manifest_url("https", name), login).await;
        if result.is_err() && self.is_insecure(name.registry).await {
            result = read_manifest(&manifest_url("http", name), login).await;
        }

        result
            .inspect_err(|error| tracing::debug!(image, %error, "platforms are not compared"))
            .ok()
    }

    /// Returns `true` if the settings of the engine allow a registry without TLS.
    async fn is_insecure(&self, registry: &str) -> bool {
        if matches!(self.podman_version().await, Ok(None)) {
            let settings: Value = self.get("/info").await.unwrap_or_default();
            return is_insecure_in_docker(&settings, registry);
        }

        let settings: Value = self.get("/v4.0.0/libpod/info").await.unwrap_or_default();
        settings.pointer(&format!("/registries/{registry}/Insecure")) == Some(&Value::Bool(true))
    }
}

/// Returns `true` if Docker's `settings` list a registry as insecure, by name or by subnet.
fn is_insecure_in_docker(settings: &Value, registry: &str) -> bool {
    let (host, _port) = registry.rsplit_once(':').unwrap_or((registry, ""));
    let contains_host = |subnet: &Value| {
        let (network, prefix) = subnet.as_str()?.split_once('/')?;
        let difference =
            network.parse::<Ipv4Addr>().ok()?.to_bits() ^ host.parse::<Ipv4Addr>().ok()?.to_bits();
        Some(difference.leading_zeros() >= prefix.parse::<u32>().ok()?)
    };

    let subnets = settings
        .pointer("/RegistryConfig/InsecureRegistryCIDRs")
        .and_then(Value::as_array);
    let is_secure = settings.pointer(&format!("/RegistryConfig/IndexConfigs/{registry}/Secure"));
    http_client::is_loopback(host)
        || is_secure == Some(&Value::Bool(false))
        || subnets
            .into_iter()
            .flatten()
            .any(|subnet| contains_host(subnet) == Some(true))
}

/// Returns the digests that `index` lists for the platform of `local`; none if it is no index.
fn platform_digests<'a>(index: &'a Value, local: &LocalImage) -> BTreeSet<&'a str> {
    let mut digests = BTreeSet::new();
    for entry in index.get("manifests").and_then(Value::as_array).into_iter().flatten() {
        let field = |path: &str| entry.pointer(path).and_then(Value::as_str);

        // Either side may leave the variant out.
        let variants = field("/platform/variant").zip(local.variant.as_deref());
        if field("/platform/os") == Some("linux")
            && field("/platform/architecture") == local.architecture.as_deref()
            && variants.is_none_or(|(listed, own)| own.is_empty() || listed == own)
        {
            digests.extend(field("/digest"));
        }
    }
    digests
}

fn manifest_url(scheme: &str, name: ImageName<'_>) -> String {
    // Docker Hub serves its API from another host, and keeps official images under `library/`.
    let is_hub = name.registry == ImageName::DOCKER_HUB;
    let host = if is_hub { "registry-1.docker.io" } else { name.registry };
    let namespace = if is_hub && !name.path.contains('/') {
        "library/"
    } else {
        ""
    };

    let version = name.digest.unwrap_or(name.tag);
    format!("{scheme}://{host}/v2/{namespace}{}/manifests/{version}", name.path)
}

/// Requests the manifest at `url`, and logs in if the registry asks for it.
async fn request_manifest(
    method: Method,
    url: &str,
    login: Option<&RegistryLogin>,
) -> LookupResult<Response<Body>> {
    let mut headers = HeaderMap::from_iter([(ACCEPT, HeaderValue::from_static(MANIFEST_TYPES))]);
    let mut response =
        http_client::send(method.clone(), url, headers.clone(), Body::default()).await?;

    let challenge = response.headers().get(WWW_AUTHENTICATE).cloned();
    if let Some(challenge) = challenge {
        let authorization = authorize(url, challenge.to_str()?, login).await?;
        headers.extend(authorization);
        response = http_client::send(method, url, headers, Body::default()).await?;
    }

    Ok(response)
}

async fn read_manifest(url: &str, login: Option<&RegistryLogin>) -> LookupResult<Value> {
    let response = request_manifest(Method::GET, url, login).await?;
    if response.status() != StatusCode::OK {
        return Err(format!("the registry answers {}", response.status()).into());
    }

    let body = http_client::read(response.into_body(), MAX_INDEX_LEN).await?;
    Ok(serde_json::from_slice(&body)?)
}

/// Returns the digest of the manifest at `url`. Docker Hub does not count `HEAD` as a pull.
async fn manifest_digest(url: &str, login: Option<&RegistryLogin>) -> LookupResult<String> {
    let response = request_manifest(Method::HEAD, url, login).await?;

    match (response.status(), response.headers().get("docker-content-digest")) {
        (StatusCode::OK, Some(digest)) => Ok(digest.to_str()?.to_owned()),
        (StatusCode::NOT_FOUND, _) => Err("manifest unknown".into()),
        (status, _) => Err(format!("the registry answers {status}").to_lowercase().into()),
    }
}

/// Returns the header that answers the `challenge` of the registry at `url`.
///
/// For a `Bearer` challenge, the login is exchanged for a token. Other challenges get the login
/// itself.
async fn authorize(
    url: &str,
    challenge: &str,
    login: Option<&RegistryLogin>,
) -> LookupResult<HeaderMap> {
    let mut headers = HeaderMap::new();
    if let Some(login) = login {
        headers.insert(AUTHORIZATION, HeaderValue::try_from(login.basic_header())?);
    }

    let Some(token_url) = token_url(challenge) else {
        return Ok(headers);
    };
    if url.starts_with("https:") && token_url.scheme() != "https" {
        return Err("the registry asks for a login without TLS".into());
    }

    let (_, body) = http_client::get(token_url.as_str(), headers, MAX_TOKEN_LEN).await?;
    let body: Value = serde_json::from_slice(&body).unwrap_or_default();
    let token = body
        .get("token")
        .or_else(|| body.get("access_token"))
        .and_then(Value::as_str);

    let header = HeaderValue::try_from(format!("Bearer {}", token.ok_or("unauthorized")?))?;
    Ok(HeaderMap::from_iter([(AUTHORIZATION, header)]))
}

/// Returns the URL at which a `Bearer` challenge offers a token; `None` for other challenges.
fn token_url(challenge: &str) -> Option<Url> {
    let parameters = challenge.strip_prefix("Bearer ")?;
    let realm = quoted_parameter(parameters, "realm")?;

    let mut query = Vec::new();
    for key in ["service", "scope"] {
        if let Some(value) = quoted_parameter(parameters, key) {
            query.push((key, value));
        }
    }

    Url::parse_with_params(realm, query).ok()
}

/// Returns the value of `key="value"` in the parameters of a challenge.
fn quoted_parameter<'a>(parameters: &'a str, key: &str) -> Option<&'a str> {
    let (_, rest) = parameters.split_once(&format!("{key}=\""))?;
    rest.split('"').next()
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use tokio::{
        io::{AsyncReadExt as _, AsyncWriteExt as _},
        net::TcpListener,
    };

    use super::*;

    #[test]
    fn index_is_compared_only_for_the_platform_of_the_running_image() {
        let entry = |digest: &str, os: &str, architecture: &str, variant: Option<&str>| {
            let platform = json!({ "os": os, "architecture": architecture, "variant": variant });
            json!({ "digest": digest, "platform": platform })
        };
        let index = json!({ "manifests": [
            entry("pc", "linux", "amd64", None),
            entry("windows", "windows", "amd64", None),
            entry("pi-1", "linux", "arm", Some("v6")),
            entry("pi-2", "linux", "arm", Some("v7")),
            entry("pi-4", "linux", "arm64", Some("v8")),
            entry("attestation", "unknown", "unknown", None),
        ] });

        for (architecture, variant, digest) in
            [("amd64", None, "pc"), ("arm", Some("v7"), "pi-2"), ("arm64", None, "pi-4")]
        {
            let local = json!({ "Id": "1", "Architecture": architecture, "Variant": variant });
            let local: LocalImage = serde_json::from_value(local).unwrap();
            assert_eq!(platform_digests(&index, &local), BTreeSet::from([digest]));
        }
    }

    #[test]
    fn login_goes_without_tls_only_where_docker_allows_it() {
        let settings = json!({ "RegistryConfig": {
            "InsecureRegistryCIDRs": ["10.1.0.0/16"],
            "IndexConfigs": { "nas:5000": { "Secure": false }, "docker.io": { "Secure": true } },
        } });

        let verdicts = ["nas:5000", "10.1.2.3:5000", "10.2.0.1:5000", "docker.io"]
            .map(|registry| is_insecure_in_docker(&settings, registry));
        assert_eq!(verdicts, [true, true, false, false]);
    }

    #[tokio::test]
    async fn challenge_is_answered_with_a_token_for_its_scope() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let host = listener.local_addr().unwrap();
        let challenge = format!(r#"Bearer realm="http://{host}/t",service="s",scope="app:pull""#);
        let exchanges = [
            (
                "HEAD /v2/app/manifests/1 ",
                format!("401 No\r\nWWW-Authenticate: {challenge}\r\n\r\n"),
            ),
            ("GET /t?service=s&scope=app%3Apull ", "200 OK\r\n\r\n{\"token\":\"7\"}".to_owned()),
            ("Bearer 7", "200 OK\r\nDocker-Content-Digest: sha256:1\r\n\r\n".to_owned()),
        ];
        let serve = async {
            for (expected, response) in exchanges {
                let (mut client, _) = listener.accept().await.unwrap();
                let mut request = Vec::with_capacity(4 << 10);
                client.read_buf(&mut request).await.unwrap();
                assert!(String::from_utf8(request).unwrap().contains(expected));
                client
                    .write_all(format!("HTTP/1.0 {response}").as_bytes())
                    .await
                    .unwrap();
            }
        };
        let url = manifest_url("http", ImageName::parse(&format!("{host}/app:1")));

        let (digest, ()) = tokio::join!(manifest_digest(&url, None), serve);

        assert_eq!(digest.unwrap(), "sha256:1");
    }
}
