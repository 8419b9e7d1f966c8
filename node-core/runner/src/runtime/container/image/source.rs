//! Finds out where the engine would get an image from, without pulling it.
//!
//! The `preflight` checks use the answer to report a missing image as an unmet requirement of an
//! agent on this computer.

use covey_types::agent::image::{ImageName, PinnedImage};

use super::RegistryLogin;
use crate::runtime::container::engine::{Engine, EngineError};

/// Source from which an image is available to this computer.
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

/// Substrings of the look-up errors that mean that a pull would fail too: the error codes of the
/// OCI distribution specification in words, and the connection errors of Docker and of this node.
const PULL_FAILURES: [&str; 9] = [
    "manifest unknown",
    "name unknown",
    "denied",
    "unauthorized",
    "no such host",
    "network is unreachable",
    "connection refused",
    "no basic auth",
    "no connection to the server",
];

/// Looks for an image in the engine first, and then in its registry.
pub(crate) async fn locate_image(image: &PinnedImage) -> ImageSource {
    let Ok(engine) = Engine::find().await else {
        return ImageSource::NoEngine;
    };
    match engine.find_image(image).await {
        Ok(Some(_)) => return ImageSource::Engine,
        Ok(None) => {}
        Err(_) => return ImageSource::Unknown,
    }

    let Some(source) = image.remote_reference() else {
        return ImageSource::Nowhere;
    };
    let login = RegistryLogin::of_user(ImageName::parse(&source).registry);
    match engine.remote_digest(&source, login.as_ref()).await {
        Ok(_) => ImageSource::Registry,
        Err(error) if is_pull_failure(&error) => ImageSource::Nowhere,
        Err(_) => ImageSource::Unknown,
    }
}

/// Returns `true` if the `error` of a look-up proves that a pull would fail.
fn is_pull_failure(error: &EngineError) -> bool {
    match error {
        EngineError::Missing(text) | EngineError::Reported(text) => {
            PULL_FAILURES.iter().any(|failure| text.contains(failure))
        }
        EngineError::NoResponse(_) => false,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_clear_refusal_counts_against_an_image() {
        let is_failure = |text: &str| is_pull_failure(&EngineError::Missing(text.to_owned()));

        assert!(is_failure("no connection to the server: Connection refused"));
        assert!(is_failure("denied: requested access to the resource is denied"));
        assert!(!is_failure("status 404 Not Found"));
        assert!(!is_failure("toomanyrequests: You have reached your pull rate limit"));
    }
}
