//! Names of images and registries, as Docker reads them.
//!
//! A name has the form `[REGISTRY/]PATH[:TAG][@DIGEST]`. The registry defaults to Docker Hub, and
//! the tag to `latest`.

use crate::secret::SecretName;

/// Parts of an image name, with Docker's defaults filled in.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ImageName<'a> {
    /// Name without tag and digest, as it was written.
    pub repository: &'a str,
    /// Host of the registry, with its port if it has one.
    pub registry: &'a str,
    /// Repository within the registry; on Docker Hub without `library/`.
    pub path: &'a str,
    pub tag: &'a str,
    pub digest: Option<&'a str>,
}

impl<'a> ImageName<'a> {
    /// Registry that is used if the name does not include one.
    pub const DOCKER_HUB: &'static str = "docker.io";

    /// Splits a name such as `nas:5000/team/app:2`.
    #[must_use]
    pub fn parse(image: &'a str) -> Self {
        let (name, digest) = match image.split_once('@') {
            Some((name, digest)) => (name, Some(digest)),
            None => (image, None),
        };

        // A colon before the last slash belongs to the port of a registry.
        let (repository, tag) = match name.rsplit_once(':') {
            Some((repository, tag)) if !tag.contains('/') => (repository, tag),
            _ => (name, "latest"),
        };

        // The first part is a registry only if it looks like a host; `team/app` is on Docker Hub.
        let (registry, mut path) = match repository.split_once('/') {
            Some((host, path)) if host == "localhost" || host.contains(['.', ':']) => {
                (registry_host(host), path)
            }
            _ => (Self::DOCKER_HUB, repository),
        };
        if registry == Self::DOCKER_HUB {
            path = path.trim_prefix("library/");
        }

        Self { repository, registry, path, tag, digest }
    }

    /// Returns `true` if both names refer to the same repository. Comparing the names as written is
    /// not enough, because Docker omits the default registry and Podman adds it.
    #[must_use]
    pub fn shares_repository(self, other: ImageName<'_>) -> bool {
        self.registry == other.registry && self.path == other.path
    }
}

/// Returns `true` for `sha256:` and 64 hexadecimal digits.
#[must_use]
pub fn is_digest(text: &str) -> bool {
    let digits = text.strip_prefix("sha256:").unwrap_or_default();
    digits.len() == 64 && digits.bytes().all(|digit| digit.is_ascii_hexdigit())
}

/// Returns the name under which an engine finds an image: `REPOSITORY@DIGEST` if it has a digest.
#[must_use]
pub fn reference(image: &str, digest: Option<&str>) -> String {
    let Some(digest) = digest else { return image.to_owned() };
    format!("{}@{digest}", ImageName::parse(image).repository)
}

/// Returns the host of a registry that is given as for `docker login`, perhaps as a URL.
#[must_use]
pub fn registry_host(address: &str) -> &str {
    let address = address.split_once("://").map_or(address, |(_, rest)| rest);
    match address.split('/').next().unwrap_or_default() {
        "index.docker.io" | "registry-1.docker.io" => ImageName::DOCKER_HUB,
        host => host,
    }
}

/// Returns the name of the secret with the login for a registry, such as `registry/LOGIN_GHCR_IO`;
/// `None` if `host` is no host name.
#[must_use]
pub fn login_secret(host: &str) -> Option<SecretName> {
    if host.is_empty() {
        return None;
    }

    let variable = format!("LOGIN_{}", host.to_ascii_uppercase().replace(['.', '-', ':'], "_"));
    let truncated = variable.get(..SecretName::MAX_LEN).unwrap_or(&variable);
    SecretName::new(&format!("registry/{truncated}")).ok()
}
