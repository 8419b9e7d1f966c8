//! Tests of the providers' settings.

use covey_types::secret::SecretValue;

use super::*;

#[cfg(target_os = "linux")]
#[test]
fn every_provider_has_a_client_for_its_fields() {
    for provider in PROVIDERS {
        let (settings, access) = example(provider.id);

        let values = field_values(&settings, &access).unwrap();

        let error = client::build(provider.id, &values).err();
        assert!(error.is_none(), "{}: {error:?}", provider.id);
    }
}

#[test]
fn wrong_options_are_refused_by_name() {
    for (key, value) in [
        ("server", "ns.example.org"),
        ("algorithm", "hmac-md5"),
        ("key-name", " "),
        ("secret", "AAAA"),
        ("colour", "red"),
    ] {
        let (mut settings, access) = example(RFC_2136);
        settings.options.insert(key.to_owned(), value.to_owned());

        let error = Provider::check(&settings, &access).unwrap_err();

        assert!(error.to_string().contains(key), "{error}");
    }
}

#[test]
fn error_of_a_client_loses_its_secrets() {
    let (_, access) = example(DUCK_DNS);
    let error = "https://example.org/update?token=c2Vj%2BmV0 refused c2Vj+mV0";

    assert_eq!(redact(error.to_owned(), &access), "https://example.org/update refused ***");
}

/// Returns valid settings for a provider.
fn example(id: &str) -> (DomainSettings, DomainAccess) {
    let secret = SecretValue::new("c2Vj+mV0".to_owned()).unwrap();
    let (mut options, mut secrets) = (BTreeMap::new(), BTreeMap::new());
    for field in PROVIDERS.iter().find(|provider| provider.id == id).unwrap().fields {
        if field.is_secret {
            secrets.insert(field.key.to_owned(), secret.clone());
        } else if field.default.is_none() {
            let value = if field.key == "server" { "192.0.2.1" } else { "7" };
            options.insert(field.key.to_owned(), value.to_owned());
        }
    }

    let settings = DomainSettings {
        name: "home.duckdns.org".parse().unwrap(),
        provider: id.to_owned(),
        options,
        acme_url: crate::LETS_ENCRYPT.to_owned(),
        acme_root: None,
    };
    (settings, DomainAccess { secrets, account_key: secret })
}
