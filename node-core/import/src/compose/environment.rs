//! Environment variables and secrets of services.

use std::{collections::BTreeMap, fs, io::ErrorKind};

use covey_types::secret::SecretName;

use super::{
    service::{ComposeService, ServiceReader},
    values::{quoted, text},
};
use crate::{
    plan::{ImportNeed, ImportNoteKind},
    yaml::Yaml,
};

/// Folder in which containers of Compose find their secrets.
const SECRETS: &str = "/run/secrets";
/// Suffix of a variable that holds the path of a secret's file, by the convention of many images.
const FILE_SUFFIX: &str = "_FILE";

impl ServiceReader<'_> {
    /// Reads `env_file` and `environment`, which takes precedence.
    pub(super) fn environment(
        &mut self,
        service: &str,
        value: &Yaml,
    ) -> Result<BTreeMap<String, String>, String> {
        let mut variables = BTreeMap::new();
        let mut sources = BTreeMap::new();
        for file in value.get("env_file").into_iter().flat_map(Yaml::items) {
            let path = self.resolve(text(file.get("path").unwrap_or(file))?)?;
            if file.get("format").is_some() {
                let reason = "the file is read like `.env`, with its variables replaced";
                self.note_unsupported(service, "env_file.format", reason);
            }
            let is_optional = file.get("required").and_then(Yaml::text) == Some("false");
            match fs::read_to_string(&path) {
                Ok(text) => {
                    for (name, value) in self.variables.read_file(&text)? {
                        sources.insert(name.clone(), path.display().to_string());
                        variables.insert(name, value);
                    }
                }
                Err(error) if is_optional && error.kind() == ErrorKind::NotFound => {}
                Err(error) => return Err(format!("cannot read {}: {error}", path.display())),
            }
        }
        let sources = self.sources.entry(service.to_owned()).or_insert(sources);
        let Some(environment_value) = value.get("environment") else { return Ok(variables) };
        let mut pairs: Vec<(&str, Option<&str>)> = environment_value
            .pairs()
            .iter()
            .map(|(name, value)| (name.as_str(), value.text()))
            .collect();
        if let Yaml::List(entries) = environment_value {
            for entry in entries.iter() {
                let entry = text(entry)?;
                let pair = entry.split_once('=').map(|(name, value)| (name, Some(value)));
                pairs.push(pair.unwrap_or((entry, None)));
            }
        }
        for (name, value) in pairs {
            // An entry without a value takes the value from the importing environment.
            match value.or_else(|| self.variables.get(name)) {
                Some(text) => {
                    sources.remove(name);
                    sources.extend(value.is_none().then(|| (name.to_owned(), format!("${name}"))));
                    variables.insert(name.to_owned(), text.to_owned());
                }
                None => {
                    let note = format!("environment {name}: it has no value");
                    let need = ImportNeed::Variable { name: name.to_owned() };
                    self.notes.add_need(ImportNoteKind::NotTakenOver, Some(service), note, need);
                }
            }
        }
        Ok(variables)
    }

    /// Reads `secrets`. Agents get secrets as environment variables, so a variable `X_FILE` that
    /// holds the path of a secret is replaced by a secret `X`.
    pub(super) fn secrets(
        &mut self,
        service: &mut ComposeService,
        value: &Yaml,
    ) -> Result<(), String> {
        for entry in value.get("secrets").into_iter().flat_map(Yaml::items) {
            let source = text(entry.get("source").unwrap_or(entry))?;
            let target = entry.get("target").and_then(Yaml::text).unwrap_or(source);
            let path = if target.starts_with('/') {
                target.to_owned()
            } else {
                format!("{SECRETS}/{target}")
            };
            let env = &mut service.container.env;
            let file_variables = env.iter().filter(|(_, value)| **value == path);
            let variables = file_variables.filter_map(|(name, _)| name.strip_suffix(FILE_SUFFIX));
            let variables: Vec<String> = variables.map(str::to_owned).collect();
            if variables.is_empty() {
                let reason = "agents get secrets as environment variables, not as files";
                self.note_unsupported(&service.name, &format!("secret {source}"), reason);
            }
            let definition = self.root.get("secrets").and_then(|secrets| secrets.get(source));
            let file = definition.and_then(|secret| secret.get("file")).and_then(Yaml::text);
            let redirection = file.map(|file| format!(" < {}", quoted(file))).unwrap_or_default();
            for variable in variables {
                let secret =
                    SecretName::new(&variable).map_err(|error| format!("{variable}: {error}"))?;
                let replaced = format!("{variable}{FILE_SUFFIX}");
                env.remove(&replaced);
                let note = format!(
                    "`covey secret set {secret}{redirection}`: the secret replaces {replaced}"
                );
                let need =
                    ImportNeed::Secret { name: secret.clone(), file: file.map(str::to_owned) };
                self.notes.add_need(ImportNoteKind::ToDo, Some(&service.name), note, need);
                service.spec.secrets.push(secret);
            }
        }
        Ok(())
    }
}
