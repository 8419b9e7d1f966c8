//! Recognition of passwords, keys and tokens.
//!
//! These heuristics decide which variables become secrets, which values a diff hides, and when an
//! export warns about its contents.

/// A variable looks like a credential if a word in its name ends in one of these, as in `APIKEY`.
const CREDENTIAL_WORDS: [&str; 14] = [
    "AUTH",
    "CREDENTIAL",
    "CREDENTIALS",
    "DSN",
    "KEY",
    "KEYS",
    "PASS",
    "PASSPHRASE",
    "PASSWD",
    "PASSWORD",
    "PWD",
    "SALT",
    "SECRET",
    "TOKEN",
];
/// Prefixes of private keys and of well-known API tokens.
const CREDENTIAL_PREFIXES: [&str; 8] =
    ["-----BEGIN", "AKIA", "eyJ", "ghp_", "github_pat_", "glpat-", "sk-", "xoxb-"];
/// Minimum length of a value that is recognized within a longer text. Shorter ones, such as `1`,
/// occur there by chance.
const MIN_PART_LEN: usize = 4;

/// Returns `true` if the name or the value of a variable suggests a credential.
pub(crate) fn is_credential(name: &str, value: &str) -> bool {
    let name = name.to_ascii_uppercase();
    let has_credential_name = name
        .split(['_', '.', '-'])
        .any(|word| CREDENTIAL_WORDS.iter().any(|ending| word.ends_with(ending)));

    // Despite their names, `USE_AUTH=true` and `PASSWORD_FILE=/run/pw` reveal nothing.
    let is_switch = ["true", "false", "yes", "no"]
        .iter()
        .any(|word| value.eq_ignore_ascii_case(word));
    let is_path = name.ends_with("_FILE");
    if has_credential_name && !is_switch && !is_path {
        return true;
    }

    password_in_url(value).is_some_and(|password| !password.is_empty())
        || value.to_ascii_lowercase().contains("password=")
        || CREDENTIAL_PREFIXES.iter().any(|prefix| value.starts_with(prefix))
}

/// Returns the password in a URL of the form `scheme://user:password@host`.
fn password_in_url(url: &str) -> Option<&str> {
    let (_scheme, rest) = url.split_once("://")?;
    let (login, _host) = rest.rsplit_once('@')?;
    let (_user, password) = login.split_once(':')?;
    Some(password)
}

/// Returns `true` if `text` contains `value`. A very short value must equal the whole text.
pub(crate) fn occurs(value: &str, text: &str) -> bool {
    text == value || (value.len() >= MIN_PART_LEN && text.contains(value))
}
