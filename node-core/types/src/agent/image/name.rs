//! Names of images and registries, as Docker reads them.

use crate::secret::SecretName;

/// Parts of the name of an image, with the defaults of Docker.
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
    /// Registry of a name without one.
    pub const DOCKER_HUB: &'static str = "docker.io";

    /// Splits a name such as `nas:5000/team/app:2`.
    #[must_use]
    pub fn parse(image: &'a str) -> Self {
        let (name, digest) =
            image.split_once('@').map_or((image, None), |(name, digest)| (name, Some(digest)));
        // A colon before the last slash belongs to the port of a registry.
        let tagged = name.rsplit_once(':').filter(|(_, tag)| !tag.contains('/'));
        let (repository, tag) = tagged.unwrap_or((name, "latest"));

        let is_host = |part: &str| part == "localhost" || part.contains(['.', ':']);
        let hosted = repository.split_once('/').filter(|(first, _)| is_host(first));
        let (registry, mut path) = hosted.unwrap_or((Self::DOCKER_HUB, repository));
        let registry = registry_host(registry);
        if registry == Self::DOCKER_HUB {
            path = path.strip_prefix("library/").unwrap_or(path);
        }
        Self { repository, registry, path, tag, digest }
    }

    /// Returns `true` if both names have the same repository. Docker omits the default registry, and
    /// Podman adds it.
    #[must_use]
    pub fn shares_repository(self, other: ImageName<'_>) -> bool {
        (self.registry, self.path) == (other.registry, other.path)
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
    let variable = format!("LOGIN_{}", host.to_ascii_uppercase().replace(['.', '-', ':'], "_"));
    let variable = variable.get(..SecretName::MAX_LEN).unwrap_or(&variable);
    SecretName::new(&format!("registry/{variable}")).ok().filter(|_| !host.is_empty())
}
