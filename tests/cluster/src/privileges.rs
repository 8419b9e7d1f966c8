//! What a test needs of the machine. A test that cannot run reports why, and `cargo xtask test`
//! names it in its verdict.

use std::{fs, process::Command};

/// Reports the test as skipped, and returns `None`.
#[must_use]
pub fn skip<T>(reason: &str) -> Option<T> {
    eprintln!("SKIPPED: {reason}");
    None
}

/// Skips the test unless it runs as the root of the machine, who can mount disks and become other
/// users. The root of a user namespace can do neither.
#[must_use]
pub fn require_root() -> Option<()> {
    let user_map = fs::read_to_string("/proc/self/uid_map").unwrap_or_default();
    let has_one_user = user_map.split_whitespace().last() == Some("1");
    if has_one_user || !rustix::process::geteuid().is_root() {
        return skip("this user is not root");
    }
    Some(())
}

/// Skips the test unless it can create hosts, switches and packet filters.
pub(crate) fn require_namespaces() -> Option<()> {
    let script = "ip link add type bridge && nft add table probe";
    let probe = Command::new("unshare")
        .args(["--net", "--mount", "sh", "-c", script])
        .output();

    match probe {
        Ok(output) if output.status.success() => Some(()),
        Ok(output) => {
            let error = String::from_utf8_lossy(&output.stderr);
            skip(&format!("no network namespaces; {}", error.trim()))
        }
        Err(error) => skip(&format!("no network namespaces; unshare: {error}")),
    }
}
