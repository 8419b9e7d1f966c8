//! Makes sure that a node uses its configured join key only once.
//!
//! A join key is an invite link in the settings or the environment, with which a node joins its
//! cluster unattended. Once the node has joined, it removes the key from its settings file, and
//! remembers not to use it again.

use std::{
    fs::{self, File},
    io::{self, Write as _},
    path::Path,
};

use covey_node_logic::records::InviteKey;
use covey_os::folder;
use covey_types::ids::hex;

use super::{InviteLink, StartOptions};

/// File in the data folder that records the id of the used key.
///
/// We can't delete a key that comes from an environment variable, so we see it at every start.
/// Without this record, a node that has left the cluster would join it again.
const USED_FILE: &str = "used-join-key";

/// Drops a join key that this node has used, and adds the addresses of an unused key to the peers.
pub(crate) fn apply(options: &mut StartOptions) {
    let used_id = fs::read_to_string(options.path(USED_FILE)).unwrap_or_default();
    let Some(link) = &options.join_key else { return };

    if hex(&link.key.id().0) == used_id {
        tracing::debug!("ignoring a join key that was already used");
        options.join_key = None;
    } else {
        options.peers.extend(link.addresses.iter().cloned());
    }
}

/// Removes `key` from the settings file, and records it as used even if that fails.
pub(crate) fn discard(data_dir: &Path, key: InviteKey) -> io::Result<()> {
    let removal = remove_from_settings(&data_dir.join(StartOptions::FILE), key);
    fs::write(data_dir.join(USED_FILE), hex(&key.id().0))?;
    removal
}

/// Replaces the settings file atomically by a copy without the line of `key`.
fn remove_from_settings(path: &Path, key: InviteKey) -> io::Result<()> {
    if !path.exists() {
        return Ok(());
    }

    // If the file is a symbolic link, replace its target and keep the link.
    let path = path.canonicalize()?;
    let text = fs::read_to_string(&path)?;
    let rest: String = text
        .split_inclusive('\n')
        .filter(|line| !sets_key(line, key))
        .collect();
    if rest == text {
        return Ok(());
    }

    let copy_path = path.with_extension("new");
    let mut copy = File::create(&copy_path)?;
    copy.set_permissions(fs::metadata(&path)?.permissions())?;
    copy.write_all(rest.as_bytes())?;
    copy.sync_all()?;

    fs::rename(&copy_path, &path)?;
    if let Some(parent) = path.parent() {
        folder::sync(parent)?;
    }
    Ok(())
}

/// Returns `true` if `line` sets `join_key` to a link with `key`.
fn sets_key(line: &str, key: InviteKey) -> bool {
    let Ok(table) = line.parse::<toml::Table>() else {
        return false;
    };
    let Some(toml::Value::String(text)) = table.get("join_key") else {
        return false;
    };

    text.parse::<InviteLink>().is_ok_and(|link| link.key == key)
}

#[cfg(test)]
mod tests {
    use covey_types::ClusterId;

    use super::*;

    #[test]
    fn used_key_leaves_the_settings_and_is_not_used_again() {
        let dir = tempfile::tempdir().unwrap();
        let key = InviteKey { cluster: ClusterId([7; 32]), secret: [9; 16] };
        let link = InviteLink { key, addresses: vec!["10.0.0.1:4700".to_owned()] };
        let path = dir.path().join(StartOptions::FILE);
        fs::write(&path, format!("# attic\njoin_key = \"{link}\" # new\nmdns = false\n")).unwrap();
        let mut options = StartOptions::in_folder(dir.path().to_owned()).unwrap();
        apply(&mut options);
        assert_eq!(options.peers, link.addresses);

        discard(dir.path(), key).unwrap();

        assert_eq!(fs::read_to_string(&path).unwrap(), "# attic\nmdns = false\n");
        apply(&mut options);
        assert_eq!(options.join_key, None);
    }
}
