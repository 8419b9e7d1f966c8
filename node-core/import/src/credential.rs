//! Recognition of passwords, keys and tokens.

/// Endings of the words by which the name of a variable suggests a credential.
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
/// Beginnings of private keys, and of the tokens of widespread services.
const CREDENTIAL_PREFIXES: [&str; 8] =
    ["-----BEGIN", "AKIA", "eyJ", "ghp_", "github_pat_", "glpat-", "sk-", "xoxb-"];
/// Minimum length of a value that is recognized within a longer text. Shorter ones, such as `1`,
/// occur there by chance.
const MIN_PART_LEN: usize = 4;

/// Returns `true` if the name or the value of a variable suggests a credential.
pub(crate) fn is_credential(name: &str, value: &str) -> bool {
    let name = name.to_ascii_uppercase();
    let is_word = |word: &str| CREDENTIAL_WORDS.iter().any(|ending| word.ends_with(ending));
    let is_switch_or_path = name.ends_with("_FILE")
        || ["true", "false", "yes", "no"].iter().any(|word| value.eq_ignore_ascii_case(word));
    let login = value.split_once("://").and_then(|(_, rest)| rest.rsplit_once('@'));
    let password = login.and_then(|(login, _)| login.split_once(':'));
    name.split(['_', '.', '-']).any(is_word) && !is_switch_or_path
        || password.is_some_and(|(_, password)| !password.is_empty())
        || value.to_ascii_lowercase().contains("password=")
        || CREDENTIAL_PREFIXES.iter().any(|prefix| value.starts_with(prefix))
}

/// Returns `true` if `text` contains `value`.
pub(crate) fn occurs(value: &str, text: &str) -> bool {
    text == value || value.len() >= MIN_PART_LEN && text.contains(value)
}
