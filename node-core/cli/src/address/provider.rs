//! DNS providers: their list, and the options and secrets that each one needs.

use std::{
    collections::BTreeMap,
    io::{self, IsTerminal as _},
};

use covey_domain::{DnsFieldView, DnsProviderView};
use covey_types::secret::SecretValue;

use crate::{
    CliError, CliResult,
    out::{Out, table},
    secret,
};

/// Values of secret fields, by key.
type Secrets = BTreeMap<String, SecretValue>;

pub(super) fn list(providers: &[DnsProviderView]) -> String {
    let mut rows = Vec::new();
    for provider in providers {
        let tested = if provider.is_tested { "yes" } else { "no" };
        rows.push(vec![
            provider.id.clone(),
            provider.name.clone(),
            tested.to_owned(),
            secret_labels(provider),
            option_usage(provider),
        ]);
    }

    format!(
        "{}\n\nA provider that isn't tested has never been tried with a real account.\n\
         Next, create a token at your provider that may edit your domain's records, and run:\n  \
         covey address domain DOMAIN --provider PROVIDER",
        table(&["PROVIDER", "NAME", "TESTED", "ASKS FOR", "OPTIONS"], &rows)
    )
}

pub(super) fn find<'a>(
    providers: &'a [DnsProviderView],
    id: &str,
) -> CliResult<&'a DnsProviderView> {
    providers.iter().find(|provider| provider.id.eq_ignore_ascii_case(id)).ok_or_else(|| {
        CliError::Usage(format!(
            "the DNS provider {id} isn't among `covey address providers`; you can keep your domain \
             where it is, and delegate a subdomain to one of them"
        ))
    })
}

/// Returns the options by key, unless one is secret, unknown, repeated or missing.
pub(super) fn check_options(
    provider: &DnsProviderView,
    pairs: Vec<(String, String)>,
) -> CliResult<BTreeMap<String, String>> {
    let mut options = BTreeMap::new();
    for (key, value) in pairs {
        let mistake = match provider.fields.iter().find(|field| field.key == key) {
            // The key is not repeated, because it may be a token that ends in `=`.
            None => format!("unknown option; {} takes {}", provider.id, option_usage(provider)),
            Some(field) if field.is_secret => format!(
                "{key} is a secret, which would stay in your shell's history; leave it out, and \
                 Covey asks for it"
            ),
            Some(_) if options.contains_key(&key) => format!("the option {key} is given twice"),
            Some(_) => {
                options.insert(key, value);
                continue;
            }
        };
        return Err(CliError::Usage(mistake));
    }

    for DnsFieldView { key, label, is_secret, default } in &provider.fields {
        if !is_secret && default.is_none() && !options.contains_key(key) {
            return Err(CliError::Usage(format!("add `--option {key}=VALUE` ({label})")));
        }
    }

    Ok(options)
}

/// Asks for each secret on a terminal. Otherwise, reads one from each line of standard input.
pub(super) async fn read_secrets(out: &Out, provider: &DnsProviderView) -> CliResult<Secrets> {
    if !io::stdin().is_terminal() {
        let input = io::read_to_string(io::stdin())
            .map_err(|source| CliError::Io { what: "read standard input", source })?;
        return parse_secrets(provider, &input);
    }

    let mut secrets = Secrets::new();
    for field in secret_fields(provider) {
        let value = secret::read_value(out, &format!("your {}", field.label)).await?;
        secrets.insert(field.key.clone(), trimmed(value.reveal())?);
    }
    Ok(secrets)
}

pub(super) fn parse_secrets(provider: &DnsProviderView, input: &str) -> CliResult<Secrets> {
    let lines: Vec<&str> = input.lines().filter(|line| !line.trim().is_empty()).collect();
    if lines.len() != secret_fields(provider).count() {
        return Err(CliError::Usage(format!(
            "run this in a terminal, or pass each of these as one line on standard input: {}",
            secret_labels(provider)
        )));
    }

    let mut secrets = Secrets::new();
    for (field, line) in secret_fields(provider).zip(lines) {
        secrets.insert(field.key.clone(), trimmed(line)?);
    }
    Ok(secrets)
}

/// Returns a secret without the spaces that come along when it is copied from a web page.
fn trimmed(text: &str) -> CliResult<SecretValue> {
    SecretValue::new(text.trim().to_owned()).map_err(|error| CliError::Usage(error.to_string()))
}

fn secret_fields(provider: &DnsProviderView) -> impl Iterator<Item = &DnsFieldView> {
    provider.fields.iter().filter(|field| field.is_secret)
}

fn secret_labels(provider: &DnsProviderView) -> String {
    let labels: Vec<&str> = secret_fields(provider).map(|field| field.label.as_str()).collect();
    labels.join(", ")
}

/// Formats the options as on a command line; those with a default are in brackets.
fn option_usage(provider: &DnsProviderView) -> String {
    let mut words = Vec::new();
    for field in provider.fields.iter().filter(|field| !field.is_secret) {
        words.push(match &field.default {
            Some(default) => format!("[--option {}={default}]", field.key),
            None => format!("--option {}=VALUE", field.key),
        });
    }

    if words.is_empty() {
        "none".to_owned()
    } else {
        words.join(" ")
    }
}
