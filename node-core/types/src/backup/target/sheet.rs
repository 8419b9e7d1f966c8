//! A target on the recovery sheet: fields to type into Covey, and commands for restic.

use std::fmt;

use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{BackupTarget, RepositoryAddress, SftpAddress, is_word};
use crate::secret::SecretValue;

const SSH_KEY_FILE: &str = "covey-ssh-key";
const RCLONE_CONFIG_FILE: &str = "covey-rclone.conf";

/// Field of the recovery sheet. Debug output omits the value.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct SheetField {
    /// Name of the field.
    pub label: String,
    /// Text to type, which may have several lines.
    pub value: String,
}

impl BackupTarget {
    /// Returns the address and all credentials, in clear.
    #[must_use]
    pub fn sheet_fields(&self) -> Vec<SheetField> {
        let mut fields = vec![SheetField::new("Repository", &self.repository.to_string())];
        for credential in self.credentials() {
            fields.extend(credential.value.map(|value| SheetField::new(credential.label, value)));
        }
        fields
    }

    /// Returns the lines of a shell script that lists, checks and restores the backup without
    /// Covey. They contain the credentials in clear; restic and `ssh` ask for their passwords.
    #[must_use]
    pub fn restic_commands(&self) -> Vec<String> {
        let mut lines = self.shell_preparation();

        let restic = match &self.repository {
            // This form also works on Windows, whose shells have no `export`.
            RepositoryAddress::Folder(path) => format!("restic -r {}", quote(path)),
            RepositoryAddress::Sftp(SftpAddress { user, host, port, .. })
                if self.ssh_key.is_some() =>
            {
                let ssh = format!("ssh -i {SSH_KEY_FILE} -p {port} {user}@{host} -s sftp");
                lines.push(format!("SSH={}", quote(&ssh)));
                r#"restic -o sftp.command="$SSH""#.to_owned()
            }
            _ => "restic".to_owned(),
        };

        lines.push(format!("{restic} snapshots"));
        lines.push(format!("{restic} check --read-data"));
        lines.push(format!("{restic} restore latest --tag NAME --target restored"));
        lines
    }

    /// Returns the lines that put the address and the credentials into variables and files.
    fn shell_preparation(&self) -> Vec<String> {
        if matches!(self.repository, RepositoryAddress::Folder(_)) {
            return Vec::new();
        }

        let mut lines = vec![export("RESTIC_REPOSITORY", &self.repository.to_string())];
        for (name, value) in [
            ("AWS_ACCESS_KEY_ID", self.access_key_id.as_deref()),
            ("AWS_SECRET_ACCESS_KEY", self.secret_access_key.as_ref().map(SecretValue::reveal)),
            ("AWS_DEFAULT_REGION", self.region.as_deref()),
        ] {
            lines.extend(value.map(|value| export(name, value)));
        }

        if let Some(key) = self.ssh_key_file() {
            lines.extend(write_private_file(SSH_KEY_FILE, &key));
        }
        if let Some(config) = &self.rclone_config {
            lines.extend(write_private_file(RCLONE_CONFIG_FILE, config.reveal()));
            lines.push(export("RCLONE_CONFIG", RCLONE_CONFIG_FILE));
        }

        lines
    }
}

impl SheetField {
    fn new(label: &str, value: &str) -> Self {
        Self { label: label.to_owned(), value: value.to_owned() }
    }
}

impl fmt::Debug for SheetField {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "SheetField({})", self.label)
    }
}

fn export(name: &str, value: &str) -> String {
    format!("export {name}={}", quote(value))
}

/// Returns a command that writes a file. Unlike a here-document, it still works when indented.
fn write_private_file(name: &str, text: &str) -> Vec<String> {
    let mut lines = vec![r"(umask 077; printf '%s\n' \".to_owned()];
    lines.extend(text.lines().map(|line| format!(r"  {} \", quote(line))));
    lines.push(format!("  > {name})"));
    lines
}

fn quote(text: &str) -> String {
    if is_word(text, "-_./:@+") {
        return text.to_owned();
    }
    format!("'{}'", text.replace('\'', r"'\''"))
}
