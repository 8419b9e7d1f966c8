//! Environment variables, secrets and configuration files of services.

use std::collections::BTreeMap;

use covey_types::{Name, agent::ProjectService, secret::SecretName};

use super::{
    configs::FileEntry,
    merge::normalize,
    service::ServiceReader,
    values::{is_true, text},
};
use crate::{
    access::{self, VariableOrigins},
    files::FileRole,
    plan::{ImportNeed, ImportNoteKind, agent_name},
    yaml::Yaml,
};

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
            self.add_file(name, &scope, service, &FileEntry::read("configs", entry)?)?;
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
            let is_raw = file.text_of("format") == Some("raw");
            let kind = if is_raw { FileRole::Secret } else { FileRole::Variables };
            let text = if is_required {
                self.source.files.read(&path, kind)?
            } else {
                self.source.files.read_if_present(&path, kind)?.unwrap_or_default()
            };
            let pairs = if is_raw {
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

    /// Reads an entry of `secrets`, which becomes a file. An external secret has no content here: if
    /// only variables such as `X_FILE` name its path, a secret `X` of the cluster replaces each.
    fn secret(
        &mut self,
        name: &str,
        scope: &str,
        service: &mut ProjectService,
        entry: &Yaml,
    ) -> Result<(), String> {
        let entry = FileEntry::read("secrets", entry)?;
        let (source, path) = (entry.source, entry.path.clone());
        let is_reference = |variable: &str, value: &str| {
            let stem = variable.strip_suffix(FILE_SUFFIX);
            value == path && stem.is_some_and(|stem| !stem.ends_with('_'))
        };
        let others = service.env.iter().filter(|(variable, value)| !is_reference(variable, value));
        let words = service.entrypoint.iter().chain(&service.command).chain(&service.health.test);
        let mut texts = others.map(|(_, value)| value).chain(words);
        let is_read = texts.any(|text| text.contains(&path));
        let definition = self.root.get("secrets").and_then(|secrets| secrets.get(source));
        let is_external = definition.and_then(|secret| secret.get("external")).is_some_and(is_true);
        if !is_external || is_read || !service.env.values().any(|value| *value == path) {
            return self.add_file(name, scope, service, &entry);
        }

        for (replaced, _) in service.env.extract_if(.., |_, value| *value == path) {
            let variable = replaced.strip_suffix(FILE_SUFFIX).unwrap_or(&replaced).to_owned();
            let secret = SecretName::new(&format!("{scope}/{variable}"));
            let secret = secret.map_err(|error| format!("{variable}: {error}"))?;
            self.note_changed(
                name,
                &format!("secrets: the variable {variable} replaces {replaced}"),
            );
            let note = format!("`covey secret set {secret}`");
            let need = ImportNeed::Secret { name: secret.clone() };
            self.notes.add_need(ImportNoteKind::ToDo, Some(name), note, need);
            service.secrets.push(secret);
        }
        Ok(())
    }
}
