//! Source from which the engine would get an image, found without a pull.

use hyper::Method;

use super::engine::{Engine, EngineError};

/// Place at which an image is available to this computer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ImageSource {
    /// No engine runs here.
    NoEngine,
    /// The engine has the image.
    Engine,
    /// A registry offers the image.
    Registry,
    /// The engine lacks the image, and its registry is unreachable, refuses, or lacks it too.
    Nowhere,
    /// The response proves neither that a pull would succeed, nor that it would fail.
    Unknown,
}

/// Substrings of the errors after which a pull fails too: the error codes of the OCI distribution
/// specification in words, and the failures to connect of Docker and Podman.
const PULL_FAILURES: [&str; 8] = [
    "manifest unknown",
    "name unknown",
    "denied",
    "unauthorized",
    "no such host",
    "network is unreachable",
    "connection refused",
    "pinging container registry",
];

/// Asks the engine for an image, and through the engine its registry.
pub(crate) async fn locate_image(image: &str) -> ImageSource {
    let Ok(engine) = Engine::find().await else { return ImageSource::NoEngine };
    match engine.call(Method::GET, &format!("/images/{image}/json"), None).await {
        Ok(_) => return ImageSource::Engine,
        Err(EngineError::Missing(_)) => {}
        Err(EngineError::Reported(_) | EngineError::NoResponse(_)) => return ImageSource::Unknown,
    }
    // Each engine lacks the route of the other one, and responds to it with a bare 404.
    let docker_route = format!("/distribution/{image}/json");
    let podman_route = format!("/v4.0.0/libpod/manifests/{}/json", with_registry(image));
    for route in [docker_route, podman_route] {
        match engine.call(Method::GET, &route, None).await {
            Ok(_) => return ImageSource::Registry,
            Err(error) if is_pull_failure(&error) => return ImageSource::Nowhere,
            Err(_) => {}
        }
    }
    ImageSource::Unknown
}

fn is_pull_failure(error: &EngineError) -> bool {
    match error {
        EngineError::Missing(text) | EngineError::Reported(text) => {
            PULL_FAILURES.iter().any(|failure| text.contains(failure))
        }
        EngineError::NoResponse(_) => false,
    }
}

/// Adds Docker Hub to a name without a registry, as a pull through the API of Docker does.
fn with_registry(image: &str) -> String {
    let is_host = |part: &str| part == "localhost" || part.contains(['.', ':']);
    let has_registry = image.split_once('/').is_some_and(|(first, _)| is_host(first));
    if has_registry { image.to_owned() } else { format!("docker.io/{image}") }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_clear_refusal_counts_against_an_image() {
        let is_failure = |text: &str| is_pull_failure(&EngineError::Missing(text.to_owned()));

        assert!(is_failure("reading image \"docker://localhost/x:1\": pinging container registry"));
        assert!(is_failure("denied: requested access to the resource is denied"));
        assert!(!is_failure("status 404 Not Found"));
        assert!(!is_failure("Treating single images as manifest lists is not implemented"));
        assert!(!is_failure("toomanyrequests: You have reached your pull rate limit"));
    }

    #[test]
    fn name_without_a_registry_is_on_docker_hub() {
        assert_eq!(with_registry("postgres:16"), "docker.io/postgres:16");
        assert_eq!(with_registry("owner/app"), "docker.io/owner/app");
        for image in ["localhost/app", "example.org/app", "nas:5000/app"] {
            assert_eq!(with_registry(image), image);
        }
    }
}
