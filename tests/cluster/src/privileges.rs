//! Availability of network namespaces.

use std::process::{Command, Stdio};

/// Environment variable that, if set to 1, makes tests fail instead of being skipped without
/// namespaces.
const REQUIRE_VARIABLE: &str = "COVEY_REQUIRE_NETNS";

/// Returns `true` if namespaces are available; otherwise prints the reason, or panics where they
/// are required.
pub(crate) fn has_namespaces() -> bool {
    let Some(reason) = unavailability_reason() else { return true };
    let required = std::env::var_os(REQUIRE_VARIABLE).is_some_and(|value| value == "1");
    assert!(!required, "network namespaces are required here, and there are none: {reason}");
    eprintln!("SKIPPED: it needs network namespaces, and there are none: {reason}");
    false
}

/// Returns the reason why namespaces are not available, if there is one.
fn unavailability_reason() -> Option<String> {
    if !cfg!(target_os = "linux") {
        return Some("this is not Linux".to_owned());
    }
    if !rustix::process::geteuid().is_root() {
        return Some("this user is not root".to_owned());
    }
    ["ip", "nft"].into_iter().find_map(|program| {
        let status = Command::new(program).arg("-V").stdout(Stdio::null()).status();
        status.is_err().then(|| format!("there is no program `{program}`"))
    })
}
