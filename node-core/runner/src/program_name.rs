//! Names of programs in errors, which every member gets.
//!
//! A common mistake passes a whole command line as its first word, as in
//! `"redis-server --requirepass PASSWORD"`. An error about that "program" must not repeat it.

/// Returns the first word of a command without anything that may be an argument or a variable.
pub(crate) fn public(program: &str) -> String {
    let word = program.split_whitespace().next().unwrap_or_default();
    let name = word.split_inclusive('=').next().unwrap_or_default();
    let name = if name.contains("://") { "" } else { name };

    if name == program {
        name.to_owned()
    } else {
        format!("{name}…")
    }
}

/// Replaces `program` in `text` by its [`public`] name, also where it is quoted with escapes.
pub(crate) fn hide_arguments(text: &str, program: &str) -> String {
    let name = public(program);
    let escaped = program
        .replace('\\', "\\\\")
        .replace('"', "\\\"")
        .replace('\n', "\\n");
    text.replace(program, &name).replace(&escaped, &name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_name_of_a_program_remains() {
        assert_eq!(public("./bin/app"), "./bin/app");
        assert_eq!(public("redis-server --requirepass horse"), "redis-server…");
        assert_eq!(public("PASSWORD=horse app"), "PASSWORD=…");
        assert_eq!(public("mysql://ann:horse@db"), "…");

        let error = r#"exec: "app -p \"horse\"": stat app -p "horse": no such file"#;
        assert_eq!(
            hide_arguments(error, r#"app -p "horse""#),
            r#"exec: "app…": stat app…: no such file"#
        );
    }
}
