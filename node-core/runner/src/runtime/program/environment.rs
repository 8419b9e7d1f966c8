//! Environment variables that programs get from their node.
//!
//! A program starts with an empty environment, to which only the variables named here are copied.

use std::{fs, sync::LazyLock};

use rustix::process::getuid;

/// Environment variables that programs inherit: search path and folders, account, time zone, and
/// language.
const INHERITED: [&str; 9] =
    ["PATH", "HOME", "TMPDIR", "USER", "LOGNAME", "SHELL", "TZ", "LANG", "LANGUAGE"];
/// `USER`, `LOGNAME` and `SHELL` of the node's account, as defaults in case the node was started
/// without these variables.
static ACCOUNT: LazyLock<Vec<(&str, String)>> = LazyLock::new(|| {
    account_variables(&fs::read_to_string("/etc/passwd").unwrap_or_default(), getuid().as_raw())
});
/// Prefix of the locale variables, which programs inherit.
const LOCALE_PREFIX: &str = "LC_";
/// Suffix of the proxy variables, which programs inherit; matched case-insensitively.
const PROXY_SUFFIX: &str = "_proxy";

/// Returns `USER`, `LOGNAME` and `SHELL` of the account with the id `user`, from a `table` in the
/// format of `passwd(5)`.
fn account_variables(table: &str, user: u32) -> Vec<(&'static str, String)> {
    for line in table.lines() {
        let fields: Vec<&str> = line.split(':').collect();
        let &[name, _, id, _, _, _, shell] = fields.as_slice() else {
            continue;
        };

        if id.parse() == Ok(user) {
            return vec![
                ("USER", name.to_owned()),
                ("LOGNAME", name.to_owned()),
                ("SHELL", shell.to_owned()),
            ];
        }
    }

    Vec::new()
}

/// Returns `true` if programs inherit the environment variable `name`.
///
/// `docs/reference/agents.md` lists these variables.
pub(super) fn is_inherited(name: &str) -> bool {
    INHERITED.contains(&name)
        || name.starts_with(LOCALE_PREFIX)
        || name.to_ascii_lowercase().ends_with(PROXY_SUFFIX)
}

/// Returns fallback values for variables that are missing from the node's own environment.
pub(super) fn default_variables() -> Vec<(&'static str, String)> {
    ACCOUNT.clone()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn programs_get_time_zone_language_and_proxies_of_the_node() {
        for name in ["PATH", "TZ", "LANG", "LC_ALL", "LC_TIME", "https_proxy", "NO_PROXY"] {
            assert!(is_inherited(name), "{name}");
        }
        for name in ["COVEY_JOIN_KEY", "AWS_SECRET_ACCESS_KEY", "LD_PRELOAD", "TZDIR"] {
            assert!(!is_inherited(name), "{name}");
        }
    }

    #[test]
    fn programs_know_the_account_of_the_node() {
        let table = "root:x:0:0::/root:/bin/sh\nada:x:1000:1000:Ada:/home/ada:/bin/zsh\n";

        let variables = account_variables(table, 1_000);

        let expected = [("USER", "ada"), ("LOGNAME", "ada"), ("SHELL", "/bin/zsh")];
        assert_eq!(variables, expected.map(|(name, value)| (name, value.to_owned())));
        assert!(expected.iter().all(|(name, _)| is_inherited(name)));
    }

    #[test]
    fn documentation_lists_the_inherited_variables() {
        let page = include_str!("../../../../../docs/reference/agents.md");
        let (_, table) = page.split_once("| Inherited variables |").unwrap();
        let rows = table.lines().skip(2).take_while(|row| row.starts_with('|'));
        let names =
            rows.flat_map(|row| row.split('|').nth(1).unwrap().split('`').skip(1).step_by(2));
        // Skip full names of proxy variables, which the table gives only as examples.
        let documented_names =
            names.filter(|name| *name == PROXY_SUFFIX || !name.ends_with(PROXY_SUFFIX));

        let locale = format!("{LOCALE_PREFIX}*");
        let inherited_names = INHERITED.into_iter().chain([&*locale, PROXY_SUFFIX]);
        assert_eq!(documented_names.collect::<BTreeSet<_>>(), inherited_names.collect());
    }
}
