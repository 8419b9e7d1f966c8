//! Environment variables, secrets and configuration files of services.
//!
//! The names of the secrets that hold files begin with the *scope* `agent/service`.

use std::{collections::BTreeMap, path::Path};

use covey_types::{Name, agent::ProjectService, secret::SecretName};

use super::{
    configs::FileEntry,
    merge::normalize,
    service::ServiceReader,
    values::{is_true, text},
};
use crate::{
    access,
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
        self.read_variables(name, &mut service.env, value)?;

        let own_name = Name::new(name).or_else(|_| agent_name(None, name))?;
        let scope = format!("{}/{own_name}", self.agent);
        for entry in value.items_of("secrets") {
            self.read_secret(name, &scope, service, entry)?;
        }
        for entry in value.items_of("configs") {
            self.add_file(name, &scope, service, &FileEntry::read("configs", entry)?)?;
        }

        access::check_count(&scope, &service.env)
    }

    /// Reads `env_file` and then `environment` into `env`, so that the latter takes precedence.
    fn read_variables(
        &mut self,
        name: &str,
        env: &mut BTreeMap<String, String>,
        value: &Yaml,
    ) -> Result<(), String> {
        for file in value.items_of("env_file") {
            let path = self.resolve(text(file.get("path").unwrap_or(file))?)?;
            let variables = self.read_env_file(&path, file, env)?;
            env.extend(variables);
        }

        let entries = normalize("environment", value.get("environment").unwrap_or(&Yaml::Null));
        if !matches!(entries, Yaml::Null | Yaml::Map(_)) {
            return Err("environment: expected a mapping, or a list of `NAME=value`".to_owned());
        }

        for (variable, value) in entries.pairs() {
            // An entry without a value takes the value from the importing environment.
            if let Some(text) = value.text() {
                env.insert(variable.clone(), text.to_owned());
            } else if let Some(text) = self.variables.get(variable) {
                env.insert(variable.clone(), text.to_owned());
            } else {
                env.remove(variable);
                let note = format!("environment {variable}: it has no value");
                let need = ImportNeed::Variable { name: variable.clone() };
                self.notes
                    .add_need(ImportNoteKind::NotTakenOver, Some(name), note, need);
            }
        }

        Ok(())
    }

    /// Returns the variables of the file at `path`, which is an `entry` of `env_file`. The file may
    /// refer to the variables of `earlier` files.
    fn read_env_file(
        &mut self,
        path: &Path,
        entry: &Yaml,
        earlier: &BTreeMap<String, String>,
    ) -> Result<Vec<(String, String)>, String> {
        let is_required = entry.get("required").is_none_or(is_true);
        let is_raw = entry.text_of("format") == Some("raw");

        let role = if is_raw { FileRole::Secret } else { FileRole::Variables };
        let contents = if is_required {
            self.source.files.read(path, role)?
        } else {
            self.source.files.read_if_present(path, role)?.unwrap_or_default()
        };

        if is_raw {
            return Ok(raw_variables(&contents));
        }
        self.variables
            .read_file(&contents, earlier)
            .map_err(|error| format!("{}: {error}", path.display()))
    }

    /// Reads an entry of `secrets`, which normally becomes a file.
    ///
    /// We can't create the file for an `external` secret, because its contents are unknown. But
    /// many images accept `PASSWORD` as well as `PASSWORD_FILE`. So if the service refers to the
    /// file only through such variables, we replace each `X_FILE` with a cluster secret `X`, and
    /// ask the user to set it.
    fn read_secret(
        &mut self,
        name: &str,
        scope: &str,
        service: &mut ProjectService,
        entry: &Yaml,
    ) -> Result<(), String> {
        let entry = FileEntry::read("secrets", entry)?;
        let definition = self.root.get("secrets").and_then(|secrets| secrets.get(entry.source));
        let is_external = definition
            .and_then(|secret| secret.get("external"))
            .is_some_and(is_true);
        if !is_external || !is_named_only_by_file_variables(service, &entry.path) {
            return self.add_file(name, scope, service, &entry);
        }

        for (replaced, _) in service.env.extract_if(.., |_, value| *value == entry.path) {
            let variable = replaced.trim_suffix(FILE_SUFFIX).to_owned();
            let secret = SecretName::new(&format!("{scope}/{variable}"))
                .map_err(|error| format!("{variable}: {error}"))?;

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

/// Parses an environment file of the format `raw`, in which quotes and `$` have no meaning.
fn raw_variables(contents: &str) -> Vec<(String, String)> {
    contents
        .lines()
        .map(str::trim_start)
        .filter(|line| !line.starts_with('#'))
        .filter_map(|line| line.split_once('='))
        .map(|(name, value)| (name.to_owned(), value.to_owned()))
        .collect()
}

/// Whether a variable such as `X_FILE` has the value `path`, and no other variable or command of
/// the service mentions that path.
fn is_named_only_by_file_variables(service: &ProjectService, path: &str) -> bool {
    let mut is_named = false;
    for (variable, value) in &service.env {
        let is_file_variable = variable
            .strip_suffix(FILE_SUFFIX)
            .is_some_and(|stem| !stem.ends_with('_'));
        if is_file_variable && value == path {
            is_named = true;
        } else if value.contains(path) {
            return false;
        }
    }

    let is_in_command = service
        .entrypoint
        .iter()
        .chain(&service.command)
        .chain(&service.health.test)
        .any(|word| word.contains(path));
    is_named && !is_in_command
}
