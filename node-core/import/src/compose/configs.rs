//! Entries of `configs` and `secrets` as files in a container.
//!
//! A service refers to a definition at the top of the compose file. If the definition names a file
//! on the computer, that file is mounted read-only. Otherwise its contents are stored as a secret
//! of the cluster.

use covey_types::{
    agent::{InlineFile, ProjectService},
    secret::{SecretName, SecretValue},
};

use super::{service::ServiceReader, values::text};
use crate::{
    plan::{ImportNoteKind, ImportedSecret},
    yaml::Yaml,
};

/// Permissions of a file without `mode`, as in Compose.
const DEFAULT_MODE: u32 = 0o444;

/// Entry of the `configs` or `secrets` of a service.
#[derive(Debug)]
pub(super) struct FileEntry<'e> {
    /// `"configs"` or `"secrets"`.
    section: &'static str,
    /// Key in the top-level section.
    pub(super) source: &'e str,
    /// Absolute path in the container.
    pub(super) path: String,
    /// The entry as the service states it: a name, or a mapping.
    fields: &'e Yaml,
}

impl<'e> FileEntry<'e> {
    /// Reads an entry of `section`.
    pub(super) fn read(section: &'static str, fields: &'e Yaml) -> Result<Self, String> {
        let source = text(fields.get("source").unwrap_or(fields))?;
        let target = fields.text_of("target").unwrap_or(source);

        let folder = if section == "secrets" { "/run/secrets" } else { "" };
        let path = if target.starts_with('/') {
            target.to_owned()
        } else {
            format!("{folder}/{target}")
        };

        Ok(Self { section, source, path, fields })
    }

    /// Reads the numeric field `key`, if the entry has it.
    fn number(&self, key: &str) -> Result<Option<u32>, String> {
        let Some(value) = self.fields.get(key) else {
            return Ok(None);
        };

        // A mode is octal. The YAML reader has already converted an unquoted `0440` to decimal, but
        // leaves a quoted `"0440"` as it is.
        let radix = if key == "mode" && matches!(value, Yaml::Quoted(_)) {
            8
        } else {
            10
        };
        let digits = text(value)?.trim_start_matches("0o");

        match u32::from_str_radix(digits, radix) {
            Ok(number) => Ok(Some(number)),
            Err(_) => Err(self.error(&format!("`{key}` must be a number"))),
        }
    }

    fn error(&self, reason: &str) -> String {
        format!("{}.{}: {reason}", self.section, self.source)
    }
}

impl ServiceReader<'_> {
    /// Adds the file that `entry` describes to the service `name`. Contents that are written inline
    /// or come from a variable may include passwords, so they become the secret `scope/_FILE_n`.
    pub(super) fn add_file(
        &mut self,
        name: &str,
        scope: &str,
        service: &mut ProjectService,
        entry: &FileEntry<'_>,
    ) -> Result<(), String> {
        let definition = self
            .root
            .get(entry.section)
            .and_then(|entries| entries.get(entry.source))
            .unwrap_or(&Yaml::Null);

        if let Some(file) = definition.text_of("file") {
            let path = self.resolve(file)?;
            if self.source.files.is_missing(&path) {
                let note = format!("create the file {}", path.display());
                self.notes.add(ImportNoteKind::ToDo, Some(name), note);
            }
            service.volumes.push(format!("{}:{}:ro", path.display(), entry.path));
            return Ok(());
        }

        let contents = match (definition.text_of("content"), definition.text_of("environment")) {
            (Some(contents), _) => contents.to_owned(),
            // The reference `${NAME?message}` fails if the variable is not set.
            (None, Some(variable)) => self.variables.expand(&format!("${{{variable}?set it}}"))?,
            (None, None) => return Err(entry.error("it needs `file`, `content` or `environment`")),
        };
        if service.read_only {
            return Err(entry.error("a service with `read_only` can only use `file`"));
        }

        // A secret cannot be empty, so an empty file has none.
        let mut secret = None;
        if !contents.is_empty() {
            let value = SecretValue::new(contents)
                .map_err(|error| entry.error(&format!("{error}; use `file`")))?;
            let file_number = service.files.len() + 1;
            let secret_name = SecretName::new(&format!("{scope}/_FILE_{file_number}"))
                .map_err(|error| entry.error(&error.to_string()))?;

            service.secrets.push(secret_name.clone());
            secret = Some(secret_name.clone());
            self.parts.secrets.push(ImportedSecret { name: secret_name, value });
        }

        service.files.push(InlineFile {
            path: entry.path.clone(),
            secret,
            mode: entry.number("mode")?.unwrap_or(DEFAULT_MODE),
            uid: entry.number("uid")?.unwrap_or(0),
            gid: entry.number("gid")?.unwrap_or(0),
        });
        Ok(())
    }
}
