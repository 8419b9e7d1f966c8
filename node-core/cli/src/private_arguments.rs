//! Keeps passwords out of usage errors, which quote the argument that is wrong.
//!
//! People paste such errors into forums, and scripts write them to logs.

use std::ffi::OsString;

use covey_types::secret::quotable;

/// Returns `error` without those of the `arguments` that may contain a password.
pub(crate) fn hide(error: &str, arguments: &[OsString]) -> String {
    let words: Vec<&str> = arguments.iter().filter_map(|word| word.to_str()).collect();
    let takes_password = words
        .windows(2)
        .any(|verb| matches!(verb, ["secret", "set"] | ["registry", "login"]));
    let is_about_variable =
        takes_password || error.contains("'--env ") || error.contains("'--secret ");

    let mut text = error.to_owned();
    for word in words {
        let value = match word.split_once('=') {
            Some((option, value)) if option.starts_with("--") => value,
            _ => word,
        };
        if takes_password && !value.starts_with("--") {
            text = text.replace(&format!("argument '{value}'"), "argument '…'");
        }

        let public = match value.split_once('=') {
            Some((name, _)) if is_about_variable => format!("{}=…", quotable(name)),
            _ => quotable(value),
        };
        text = text.replace(&format!("'{value}'"), &format!("'{public}'"));
    }
    text
}

#[cfg(test)]
mod tests {
    use clap::Parser as _;

    use super::*;
    use crate::args::Covey;

    #[test]
    fn usage_errors_repeat_no_password() {
        for line in [
            "setting set smtps://ann:horse@a.example",
            "start a --env =horse -- app",
            "start a --secret=A=horse -- app",
            "secret set A=horse",
            "secret set A horse",
        ] {
            let arguments: Vec<OsString> = ["covey"]
                .into_iter()
                .chain(line.split(' '))
                .map(OsString::from)
                .collect();
            let error = Covey::try_parse_from(&arguments).err().unwrap().to_string();

            assert!(error.contains("horse"), "{error}");
            assert!(!hide(&error, &arguments).contains("horse"), "{line}");
        }
    }
}
