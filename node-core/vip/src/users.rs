//! Names of local users. A static executable cannot load the name services of the system.

use std::fs;

/// Returns the name of a user, or else the user id as text.
pub(crate) fn name_of(uid: u32) -> String {
    let user = local_users().into_iter().find(|(_, id)| *id == uid);
    user.map_or_else(|| uid.to_string(), |(name, _)| name)
}

/// Returns the id of a user that is given by name or id.
pub(crate) fn id_of(user: &str) -> Option<u32> {
    let entry = local_users().into_iter().find(|(name, _)| name == user);
    entry.map(|(_, id)| id).or_else(|| user.parse().ok())
}

fn local_users() -> Vec<(String, u32)> {
    let text = fs::read_to_string("/etc/passwd").unwrap_or_default();
    let parse = |line: &str| {
        let mut fields = line.split(':');
        Some((fields.next()?.to_owned(), fields.nth(1)?.parse().ok()?))
    };
    text.lines().filter_map(parse).collect()
}
