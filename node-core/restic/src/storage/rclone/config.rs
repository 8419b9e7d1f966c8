//! The sections of `rclone.conf` that one remote needs.
//!
//! They can come from a pasted recovery code, and some options of rclone run commands or send local
//! files. So rclone only ever gets text that was parsed, checked and printed again here.

use std::collections::BTreeMap;

use serde::Deserialize;

use crate::storage::{Result, StorageError};

/// Kinds of remote on which an interrupted upload leaves a partial file under its final name.
const FILE_SYSTEMS: [&str; 6] = ["local", "sftp", "ftp", "smb", "webdav", "hdfs"];

type Section = BTreeMap<String, String>;

/// Sections by the name of their remote, as `rclone config dump` prints them.
#[derive(Default, PartialEq, Eq, Deserialize)]
pub(super) struct RcloneConfig(BTreeMap<String, Section>);

impl RcloneConfig {
    /// Parses the format of `rclone.conf`.
    pub(super) fn parse(text: &str) -> Result<Self> {
        let mut sections = BTreeMap::<String, Section>::new();
        let mut current = None;

        for line in text.lines().map(str::trim) {
            if line.is_empty() || line.starts_with(['#', ';']) {
                continue;
            }
            if let Some(name) = line.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')) {
                current = Some(name);
                continue;
            }

            let (Some(name), Some((key, value))) = (current, line.split_once('=')) else {
                return Err(StorageError::Unusable(
                    "Covey can't read the rclone configuration. Paste it as `rclone config show` \
                     prints it, starting with the name in brackets"
                        .to_owned(),
                ));
            };
            let section = sections.entry(name.to_owned()).or_default();
            section.insert(key.trim().to_owned(), value.trim().to_owned());
        }

        Ok(Self(sections))
    }

    /// Keeps only `remote` and the remotes that it builds on, and checks their options.
    pub(super) fn select(mut self, remote: &str) -> Result<Self> {
        let mut selected = Self::default();
        let mut needed = vec![remote.to_owned()];

        while let Some(name) = needed.pop() {
            if selected.0.contains_key(&name) {
                continue;
            }
            let Some(mut section) = self.0.remove(&name).filter(|_| !name.is_empty()) else {
                return Err(StorageError::Unusable(format!(
                    "rclone has no remote \"{name}\" for the user that runs Covey. Create it with \
                     `rclone config` as that user, or enter the remote's rclone configuration"
                )));
            };

            // rclone stores the checksum commands of an SFTP server itself, and finds them again.
            section.retain(|key, value| !value.is_empty() && !key.ends_with("sum_command"));
            for (key, value) in &section {
                check_option(key, value)?;
                needed.extend(
                    places(key, value)
                        .into_iter()
                        .filter_map(remote_of)
                        .map(str::to_owned),
                );
            }
            selected.0.insert(name, section);
        }

        Ok(selected)
    }

    /// Returns the text for `rclone.conf`.
    pub(super) fn text(&self) -> String {
        let mut lines = Vec::new();
        for (name, section) in &self.0 {
            lines.push(format!("[{name}]"));
            lines.extend(section.iter().map(|(key, value)| format!("{key} = {value}")));
        }
        lines.join("\n")
    }

    /// Returns `true` if the files end up in a file system, where uploads are not atomic.
    pub(super) fn is_file_system(&self) -> bool {
        self.0.values().flatten().any(|(key, value)| {
            let has_local_path =
                places(key, value).into_iter().any(|place| remote_of(place).is_none());
            has_local_path || (key == "type" && FILE_SYSTEMS.contains(&value.as_str()))
        })
    }

    /// Removes from a message of rclone everything that may be a credential.
    pub(super) fn redact(&self, message: &str) -> String {
        const SHORTEST_SECRET: usize = 6;

        let mut message = message.to_owned();
        for (key, value) in self.0.values().flatten() {
            if matches!(key.as_str(), "type" | "remote" | "host") {
                continue;
            }
            // A token is JSON, and a message would contain only one of its strings.
            for part in value.split('"').filter(|part| part.len() >= SHORTEST_SECRET) {
                message = message.replace(part, "***");
            }
        }

        // The query of a URL can hold a temporary key.
        let words = message.split(' ').filter_map(|word| word.split('?').next());
        words.collect::<Vec<_>>().join(" ")
    }
}

fn check_option(key: &str, value: &str) -> Result<()> {
    // A dot, as in `global.password_command`, sets an option of the whole program.
    let is_plain = key
        .chars()
        .all(|c| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '_')
        && !value.contains(char::is_control)
        && !value.starts_with('`')
        && !value.starts_with(r#"""""#);
    let runs_command = matches!(key, "ssh" | "set_env") || key.contains("command");
    let is_local = key.ends_with("_file")
        || matches!(key, "env_auth" | "key_use_agent" | "use_az" | "use_msi" | "unix_socket");

    // A comma adds options to a remote, and `%(key)s` inserts the value of another option.
    let hides_options = !places(key, value).is_empty() && value.contains([',', '%']);

    if !is_plain || runs_command || hides_options || (is_local && value != "false") {
        return Err(StorageError::Unusable(format!(
            "the rclone option \"{key:.40}\" can run a command or depends on this computer, so a \
             backup can't use it. Set up a remote that contains its own password, key or token"
        )));
    }
    Ok(())
}

/// Returns the places on which a remote such as `crypt` or `union` builds, according to an option.
fn places<'a>(key: &str, value: &'a str) -> Vec<&'a str> {
    match key {
        "remote" => vec![value],
        "upstreams" | "remotes" => value.split_whitespace().collect(),
        _ => Vec::new(),
    }
}

/// Returns the name of the remote in `remote:path`; `None` for an absolute path.
fn remote_of(place: &str) -> Option<&str> {
    place.split(':').next().filter(|_| !place.starts_with('/'))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn select(text: &str) -> Result<RcloneConfig> {
        RcloneConfig::parse(text)?.select("a")
    }

    #[test]
    fn only_the_remote_and_those_below_it_are_kept() {
        let config = select("[a]\ntype=crypt\nremote=b:x\n\n[b]\ntype=drive\n[c]\nssh=x").unwrap();

        assert_eq!(config.text(), "[a]\nremote = b:x\ntype = crypt\n[b]\ntype = drive");
        assert!(!config.is_file_system());
    }

    #[test]
    fn options_that_run_commands_or_read_files_are_refused() {
        for option in [
            "ssh = reboot",
            "\"ssh\" = reboot",
            "ssh: reboot now=1",
            "bearer_token_command = reboot",
            "global.metadata_mapper = reboot",
            "key_file = ~/.ssh/id_rsa",
            "env_auth = true",
            "remote = :sftp,ssh=reboot:",
            "remote = %(other)s",
            "remote = .",
            "upstreams = /tmp a,ssh=reboot:",
            "remote = b:\n[b]\nssh = reboot",
        ] {
            assert!(select(&format!("[a]\ntype = sftp\n{option}")).is_err(), "{option}");
        }
    }

    #[test]
    fn messages_lose_their_credentials() {
        let config = select("[a]\ntoken = {\"access_token\":\"hidden\"}").unwrap();

        assert_eq!(config.redact("bad hidden at https://a/b?key=1"), "bad *** at https://a/b");
    }
}
