//! Logins for registries: from a secret, or from the files that `docker login` writes.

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
    /// Returns the login that `docker login` or `podman login` has written for the present user.
    /// Logins in a credential helper are not read.
    #[must_use]
    pub fn of_user(registry: &str) -> Option<Self> {
        let folder = |variable: &str| env::var_os(variable).map(PathBuf::from);
        let docker = folder("DOCKER_CONFIG").or_else(|| Some(env::home_dir()?.join(".docker")));
        let files = [
            docker.map(|folder| folder.join("config.json")),
            folder("XDG_RUNTIME_DIR").map(|folder| folder.join("containers/auth.json")),
            env::home_dir().map(|folder| folder.join(".config/containers/auth.json")),
        ];
        files
            .into_iter()
            .flatten()
            .find_map(|file| Self::in_config(&fs::read(file).ok()?, registry))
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
        if is_refused { LoginCheck::Refused } else { LoginCheck::Unknown(error) }
    }

    /// Reads a secret. Similar hosts share the name of a secret, so the value has to name `registry`.
    pub(super) fn from_secret(value: &SecretValue, registry: &str) -> Option<Self> {
        let login: Self = serde_json::from_str(value.reveal()).ok()?;
        login.registry.eq_ignore_ascii_case(registry).then_some(login)
    }

    /// Returns the value of the engine's header `X-Registry-Auth`.
    pub(super) fn engine_header(&self) -> String {
        URL_SAFE.encode(self.for_engine().to_string())
    }

    /// Returns the value of the header `Authorization`.
    pub(super) fn basic_header(&self) -> String {
        format!("Basic {}", STANDARD.encode(format!("{}:{}", self.user, self.password.reveal())))
    }

    fn for_engine(&self) -> Value {
        let is_hub = self.registry == ImageName::DOCKER_HUB;
        let address = if is_hub { "https://index.docker.io/v1/" } else { &self.registry };
        json!({ "username": self.user, "password": self.password, "serveraddress": address })
    }

    fn in_config(config: &[u8], registry: &str) -> Option<Self> {
        let config: Value = serde_json::from_slice(config).ok()?;
        let mut entries = config.get("auths")?.as_object()?.iter();
        let (_, entry) = entries.find(|(address, _)| registry_host(address) == registry)?;

        let pair = String::from_utf8(STANDARD.decode(entry.get("auth")?.as_str()?).ok()?).ok()?;
        let (user, password) = pair.split_once(':')?;
        let password = SecretValue::new(password.to_owned()).ok()?;
        Some(Self { registry: registry.to_owned(), user: user.to_owned(), password })
    }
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
