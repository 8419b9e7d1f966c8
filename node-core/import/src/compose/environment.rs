//! Environment variables, secrets and configuration files of services.

use std::collections::BTreeMap;

use covey_types::{
    Name,
    agent::ProjectService,
    secret::{SecretName, SecretValue},
};

use super::{
    merge::normalize,
    service::ServiceReader,
    values::{is_true, quoted, text},
};
use crate::{
    access::{self, VariableOrigins},
    plan::{ImportAccess, ImportNeed, ImportNoteKind, ImportedSecret, agent_name},
    source::{read_text, read_text_if_present},
    yaml::Yaml,
};

/// Folder in which containers of Compose find their secrets.
const SECRETS: &str = "/run/secrets";
/// Suffix of a variable that holds the path of a secret's file, by the convention of many images.
const FILE_SUFFIX: &str = "_FILE";

impl ServiceReader<'_> {
    /// Reads the variables, secrets and configuration files of a service.
    pub(super) fn environment(
        &mut self,
        name: &str,
        service: &mut ProjectService,
        value: &Yaml,
    ) -> Result<(), String> {
        let sources = self.read_variables(name, &mut service.env, value)?;
        let own_name = Name::new(name).or_else(|_| agent_name(None, name))?;
        let scope = format!("{}/{own_name}", self.agent);
        for entry in value.items_of("secrets") {
            self.secret(name, &scope, service, entry)?;
        }
        for entry in value.items_of("configs") {
            let (source, target) = mount_of(entry, "")?;
            self.mount_file(name, service, ("configs", source), &target)?;
        }
        let plain = &self.source.options.plain;
        let origins = VariableOrigins { references: self.variables, sources, plain };
        let (variables, secrets) = access::conceal(&scope, &mut service.env, &origins);
        service.secrets.extend(secrets.iter().map(|secret| secret.name.clone()));
        self.parts.variables.extend(variables);
        self.parts.secrets.extend(secrets);
        Ok(())
    }

    /// Reads `env_file` and `environment`, which takes precedence. Returns the source of each
    /// variable whose value is not in the file.
    fn read_variables(
        &mut self,
        name: &str,
        env: &mut BTreeMap<String, String>,
        value: &Yaml,
    ) -> Result<BTreeMap<String, String>, String> {
        let mut sources = BTreeMap::new();
        for file in value.items_of("env_file") {
            let path = self.resolve(text(file.get("path").unwrap_or(file))?)?;
            let is_required = file.get("required").is_none_or(is_true);
            let text = if is_required { read_text(&path)? } else { read_text_if_present(&path)? };
            let pairs = if file.text_of("format") == Some("raw") {
                let lines = text.lines().map(str::trim_start).filter(|line| !line.starts_with('#'));
                let pairs = lines.filter_map(|line| line.split_once('='));
                pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
            } else {
                let pairs = self.variables.read_file(&text, env);
                pairs.map_err(|error| format!("{}: {error}", path.display()))?
            };
            for (variable, value) in pairs {
                sources.insert(variable.clone(), path.display().to_string());
                env.insert(variable, value);
            }
        }
        let stated = normalize("environment", value.get("environment").unwrap_or(&Yaml::Null));
        if !matches!(stated, Yaml::Null | Yaml::Map(_)) {
            return Err("environment: expected a mapping, or a list of `NAME=value`".to_owned());
        }
        for (variable, value) in stated.pairs() {
            sources.remove(variable);
            // An entry without a value takes the value from the importing environment.
            if let Some(text) = value.text() {
                env.insert(variable.clone(), text.to_owned());
            } else if let Some(text) = self.variables.get(variable) {
                sources.insert(variable.clone(), format!("${variable}"));
                env.insert(variable.clone(), text.to_owned());
            } else {
                env.remove(variable);
                let note = format!("environment {variable}: it has no value");
                let need = ImportNeed::Variable { name: variable.clone() };
                self.notes.add_need(ImportNoteKind::NotTakenOver, Some(name), note, need);
            }
        }
        Ok(sources)
    }

    /// Reads an entry of `secrets`. If only variables such as `X_FILE` name its path, a secret `X`
    /// replaces each, and ties the project to no computer. Otherwise the file is mounted.
    fn secret(
        &mut self,
        name: &str,
        scope: &str,
        service: &mut ProjectService,
        entry: &Yaml,
    ) -> Result<(), String> {
        let (source, path) = mount_of(entry, SECRETS)?;
        let is_reference = |variable: &str, value: &str| {
            let stem = variable.strip_suffix(FILE_SUFFIX);
            value == path && stem.is_some_and(|stem| !stem.ends_with('_'))
        };
        let others = service.env.iter().filter(|(variable, value)| !is_reference(variable, value));
        let words = service.entrypoint.iter().chain(&service.command).chain(&service.health.test);
        let mut texts = others.map(|(_, value)| value).chain(words);
        let is_read = texts.any(|text| text.contains(&path));
        if is_read || !service.env.values().any(|value| *value == path) {
            return self.mount_file(name, service, ("secrets", source), &path);
        }
        let definition = self.root.get("secrets").and_then(|secrets| secrets.get(source));
        let file = definition.and_then(|secret| secret.text_of("file"));
        let from_variable = definition.and_then(|secret| secret.text_of("environment"));
        let content = match file {
            Some(file) => self.resolve(file).and_then(|path| read_text(&path)).ok(),
            None => from_variable.and_then(|name| self.variables.get(name)).map(str::to_owned),
        };
        // Images drop the line ends after the value.
        let value =
            content.and_then(|text| SecretValue::new(text.trim_end_matches('\n').to_owned()).ok());
        for (replaced, _) in service.env.extract_if(.., |_, value| *value == path) {
            let variable = replaced.strip_suffix(FILE_SUFFIX).unwrap_or(&replaced).to_owned();
            let secret = SecretName::new(&format!("{scope}/{variable}"));
            let secret = secret.map_err(|error| format!("{variable}: {error}"))?;
            self.note_changed(
                name,
                &format!("secrets: the variable {variable} replaces {replaced}"),
            );
            if let Some(value) = value.clone() {
                self.parts.secrets.push(ImportedSecret { name: secret.clone(), value });
                let source = file.or(from_variable).map(str::to_owned);
                let access = ImportAccess::Variable { name: variable, source, is_secret: true };
                self.parts.variables.push(access);
            } else {
                let input = file.map(|file| format!(" < {}", quoted(file))).unwrap_or_default();
                let note = format!("`covey secret set {secret}{input}`");
                let need =
                    ImportNeed::Secret { name: secret.clone(), file: file.map(str::to_owned) };
                self.notes.add_need(ImportNoteKind::ToDo, Some(name), note, need);
            }
            service.secrets.push(secret);
        }
        Ok(())
    }

    /// Mounts the file of the entry `source` of a top-level `section` at `target`.
    fn mount_file(
        &mut self,
        name: &str,
        service: &mut ProjectService,
        (section, source): (&str, &str),
        target: &str,
    ) -> Result<(), String> {
        let definition = self.root.get(section).and_then(|entries| entries.get(source));
        match definition.and_then(|entry| entry.text_of("file")) {
            Some(file) => {
                let path = self.resolve(file)?;
                if !path.exists() {
                    let note = format!("create the file {}", path.display());
                    self.notes.add(ImportNoteKind::ToDo, Some(name), note);
                }
                service.volumes.push(format!("{}:{target}:ro", path.display()));
            }
            None => {
                let key = format!("{section}.{source}");
                self.note_unsupported(name, &key, "only files are mounted; state `file`");
            }
        }
        Ok(())
    }
}

/// Returns the source of an entry of `secrets` or `configs`, and its path in the container.
fn mount_of<'e>(entry: &'e Yaml, folder: &str) -> Result<(&'e str, String), String> {
    let source = text(entry.get("source").unwrap_or(entry))?;
    let target = entry.text_of("target").unwrap_or(source);
    let path =
        if target.starts_with('/') { target.to_owned() } else { format!("{folder}/{target}") };
    Ok((source, path))
}
