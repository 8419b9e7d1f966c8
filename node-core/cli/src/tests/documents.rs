//! Every command line in the documents parses.

use std::{fs, path::Path};

use clap::{Parser as _, error::ErrorKind};

use super::Covey;

#[test]
fn command_lines_of_the_documents_parse() {
    let mut line_count = 0;
    for (path, text) in documents() {
        let mut fence = "";
        for (number, line) in (1..).zip(text.lines()) {
            if let Some(language) = line.strip_prefix("```") {
                fence = if fence.is_empty() { language } else { "" };
                continue;
            }
            let invocations = match fence {
                "sh" => commands(line),
                "console" => line.strip_prefix("$ ").map(commands).unwrap_or_default(),
                _ => Vec::new(),
            };
            for command in invocations {
                line_count += 1;
                let result = Covey::try_parse_from(command.into_iter().map(expand_word));
                if let Err(error) = result {
                    // Clap reports `--help` as an error that belongs on standard output.
                    assert!(!error.use_stderr(), "{path}:{number}: {error}");
                }
            }
        }
    }
    assert!(line_count > 80, "{line_count} command lines were found");
}

#[test]
fn commands_that_the_prose_names_exist() {
    for (path, text) in documents() {
        for (number, line) in (1..).zip(text.lines()) {
            let code = line.split('`').skip(1).step_by(2);
            // This is the prefix of a sealed bid's text, not a command.
            let code = code.filter(|code| !code.starts_with("covey sealed "));
            for command in code.flat_map(commands) {
                let Err(error) = Covey::try_parse_from(&command) else {
                    continue;
                };
                // Prose omits arguments, or uses placeholders such as NAME.
                let is_known = !matches!(
                    error.kind(),
                    ErrorKind::InvalidSubcommand | ErrorKind::UnknownArgument
                );
                assert!(is_known, "{path}:{number}: {error}");
            }
        }
    }
}

/// Replaces a shell variable by a number that is also valid as a handle; other words stay
/// unchanged.
fn expand_word(word: String) -> String {
    match word.split_once('$') {
        Some((prefix, _)) if prefix.is_empty() || prefix.ends_with(':') => {
            format!("{prefix}1000000000000001")
        }
        _ => word,
    }
}

/// Returns the documents for users, as `(path, text)`.
fn documents() -> Vec<(String, String)> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let folders = ["", "tutorials", "how-to", "reference", "explanation"]
        .map(|folder| fs::read_dir(root.join("docs").join(folder)).unwrap());
    let pages = folders.into_iter().flatten().map(|entry| entry.unwrap().path());
    let pages = pages.filter(|path| path.extension().is_some_and(|kind| kind == "md"));
    let others = ["README.md", "CONTRIBUTING.md", "ui/src/lib/format/shell.ts"];
    let pages = pages.chain(others.map(|path| root.join(path)));
    pages
        .map(|path| (path.display().to_string(), fs::read_to_string(&path).unwrap()))
        .collect()
}

/// Returns the invocations of `covey` in a shell line, each split into words.
fn commands(line: &str) -> Vec<Vec<String>> {
    let mut commands: Vec<Vec<String>> = vec![Vec::new()];
    let mut word: Option<String> = None;
    let mut quote = None;
    for c in line.chars().chain([' ']) {
        match (quote, c) {
            (Some(open_quote), c) if c == open_quote => quote = None,
            (Some(_), c) => word.get_or_insert_default().push(c),
            (None, '\'' | '"') => {
                quote = Some(c);
                word.get_or_insert_default();
            }
            (None, '#') if word.is_none() => break,
            (None, ' ' | '(' | ')' | '|' | '>' | '<' | ';' | '&') => {
                if let (Some(word), Some(command)) = (word.take(), commands.last_mut()) {
                    command.push(word);
                }
                if c != ' ' {
                    commands.push(Vec::new());
                }
            }
            (None, c) => word.get_or_insert_default().push(c),
        }
    }
    for command in &mut commands {
        if command.first().is_some_and(|first| first == "sudo") {
            command.remove(0);
        }
    }
    let is_covey = |command: &Vec<String>| command.first().is_some_and(|first| first == "covey");
    commands.into_iter().filter(is_covey).collect()
}

#[test]
fn invocations_are_extracted_from_a_shell_line() {
    let line = r##"n=$(covey a 'b #c' "$d") && covey e --f=g > h  # covey i"##;

    assert_eq!(commands(line), [vec!["covey", "a", "b #c", "$d"], vec!["covey", "e", "--f=g"]]);
}
