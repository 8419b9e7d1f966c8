//! Logins for registries: from a secret, or from the files that `docker login` writes.
//!
//! The engine's API stores no logins, so the node must send one with each pull of a private image.
//! A login that is stored as a secret of the cluster also works on other computers.

use std::{env, fs, path::PathBuf};

use base64::{
    Engine as _,
    engine::general_purpose::{STANDARD, URL_SAFE},
};
use covey_types::{
    agent::image::{ImageName, registry_host},
    secret::{SecretError, SecretValue},
};
use hyper::Method;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::runtime::container::engine::Engine;

/// User and password for one registry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RegistryLogin {
    /// Host of the registry, with its port if it has one.
    pub registry: String,
    pub user: String,
    pub password: SecretValue,
}

/// Response of a registry to a login.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LoginCheck {
    /// The login works.
    Accepted,
    /// The user or the password is wrong.
    Refused,
    /// The registry could not be asked, for this reason.
    Unknown(String),
}

impl RegistryLogin {
    /// Returns the login that `docker login` or `podman login` has written for the current user.
    /// Logins in a credential helper are not read.
    #[must_use]
    pub fn of_user(registry: &str) -> Option<Self> {
        config_files().into_iter().find_map(|file| {
            let config = fs::read(file).ok()?;
            Self::in_config(&config, registry)
        })
    }

    /// Returns the value of the secret that stores the login.
    ///
    /// # Errors
    ///
    /// The login is too long for a secret.
    pub fn to_secret(&self) -> Result<SecretValue, SecretError> {
        SecretValue::new(json!(self).to_string())
    }

    /// Tries the login through the engine of this computer.
    pub async fn check(&self) -> LoginCheck {
        const REFUSALS: [&str; 3] = ["unauthorized", "denied", "invalid username"];

        let Ok(engine) = Engine::find().await else {
            return LoginCheck::Unknown("this computer has no container engine".to_owned());
        };
        let Err(error) = engine.call(Method::POST, "/auth", Some(&self.for_engine())).await else {
            return LoginCheck::Accepted;
        };

        let error = error.to_string();
        let is_refused = REFUSALS.iter().any(|word| error.to_lowercase().contains(word));
        if is_refused {
            LoginCheck::Refused
        } else {
            LoginCheck::Unknown(error)
        }
    }

    /// Reads the login for `registry` from the value of a secret.
    pub(super) fn from_secret(value: &SecretValue, registry: &str) -> Option<Self> {
        let login: Self = serde_json::from_str(value.reveal()).ok()?;

        // The secret's name is derived from the host, and similar hosts can get the same name. The
        // password must not go to another registry.
        if login.registry.eq_ignore_ascii_case(registry) {
            Some(login)
        } else {
            None
        }
    }

    /// Returns the value of the engine's header `X-Registry-Auth`.
    pub(super) fn engine_header(&self) -> String {
        URL_SAFE.encode(self.for_engine().to_string())
    }

    /// Returns the value of the header `Authorization`.
    pub(super) fn basic_header(&self) -> String {
        format!("Basic {}", STANDARD.encode(format!("{}:{}", self.user, self.password.reveal())))
    }

    /// Returns the login in the form of the engine's API.
    fn for_engine(&self) -> Value {
        let is_hub = self.registry == ImageName::DOCKER_HUB;
        let address = if is_hub {
            "https://index.docker.io/v1/"
        } else {
            &self.registry
        };
        json!({ "username": self.user, "password": self.password, "serveraddress": address })
    }

    /// Finds the login for `registry` in the content of a file of Docker or Podman.
    fn in_config(config: &[u8], registry: &str) -> Option<Self> {
        let config: Value = serde_json::from_slice(config).ok()?;
        let entries = config.get("auths")?.as_object()?;
        let (_, entry) = entries
            .iter()
            .find(|(address, _)| registry_host(address) == registry)?;

        // The field is `USER:PASSWORD` in Base64.
        let encoded = entry.get("auth")?.as_str()?;
        let pair = String::from_utf8(STANDARD.decode(encoded).ok()?).ok()?;
        let (user, password) = pair.split_once(':')?;

        let password = SecretValue::new(password.to_owned()).ok()?;
        Some(Self { registry: registry.to_owned(), user: user.to_owned(), password })
    }
}

/// Returns the files in which Docker and Podman store the user's logins, in the order of search.
fn config_files() -> Vec<PathBuf> {
    let home = env::home_dir();
    let mut files = Vec::new();

    if let Some(folder) = env::var_os("DOCKER_CONFIG") {
        files.push(PathBuf::from(folder).join("config.json"));
    } else if let Some(home) = &home {
        files.push(home.join(".docker").join("config.json"));
    }

    if let Some(folder) = env::var_os("XDG_RUNTIME_DIR") {
        files.push(PathBuf::from(folder).join("containers/auth.json"));
    }
    if let Some(home) = &home {
        files.push(home.join(".config/containers/auth.json"));
    }

    files
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn login_is_used_only_for_its_own_registry() {
        let entry = json!({ "auth": STANDARD.encode("ada:a:b") });
        let config = json!({ "auths": { "https://hub.example.org/v1/": entry } }).to_string();
        assert_eq!(RegistryLogin::in_config(config.as_bytes(), "example.org"), None);

        let login = RegistryLogin::in_config(config.as_bytes(), "hub.example.org").unwrap();
        assert_eq!((login.user.as_str(), login.password.reveal()), ("ada", "a:b"));

        let secret = login.to_secret().unwrap();
        assert_eq!(RegistryLogin::from_secret(&secret, "hub-example.org"), None);
        assert_eq!(RegistryLogin::from_secret(&secret, "hub.example.org"), Some(login));
    }
}
