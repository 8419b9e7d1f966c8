//! Replacement strings in code, such as the script of `sh -c`.
//!
//! A map runs one command for many arguments, and a replacement string such as `{}` marks where
//! each argument goes. Arguments are often file names, which must never be run as code.
//!
//! An argument is never pasted into a script. It is assigned to a variable at the start of the
//! script, where the quoting rules are known, and each replacement string becomes a reference to
//! that variable. If [`ScriptScanner`] misjudges a script, the shell may split an argument into
//! words, but never executes it. For example, `wc -c < {}` with the argument `a b.txt` becomes
//! `covey_1='a b.txt'; wc -c < "${covey_1}"`.

use super::{
    JobSetupError,
    replacement::{Template, TemplatePart},
};

/// Shells with the syntax of POSIX.
const SHELLS: [&str; 8] = ["sh", "bash", "dash", "ash", "ksh", "mksh", "zsh", "yash"];
/// Other interpreters, each with the letters of its options that take code, like `-c` and `-e`.
const INTERPRETERS: [(&str, &str); 9] = [
    ("fish", "c"),
    ("csh", "c"),
    ("tcsh", "c"),
    ("py", "c"),
    ("python", "c"),
    ("perl", "eE"),
    ("ruby", "e"),
    ("node", "ep"),
    ("php", "r"),
];

/// Syntactic context in a script.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum ScriptContext {
    SingleQuotes,
    DoubleQuotes,
    Backquotes,
    Parentheses,
    Arithmetic,
    Comment,
    /// Here-document. It is assumed to last until the end of the script, because the scanner does
    /// not track the delimiter.
    HereDocument,
}

/// Tracks the context in a script of a POSIX shell.
#[derive(Debug, Default)]
struct ScriptScanner {
    /// Open contexts, the innermost last.
    open: Vec<ScriptContext>,
    /// Whether the scanner is inside a word, where `#` does not begin a comment.
    is_in_word: bool,
    /// `true` after `<<`, so that the next line begins a here-document.
    has_here_document: bool,
}

/// Parses the words of a command into templates, and prevents code injection by arguments.
///
/// The script of a POSIX shell is rewritten to read its arguments from variables. A replacement
/// string in the code of another interpreter is an error.
pub(super) fn parse_command(
    words: &[String],
    list_count: usize,
) -> Result<Vec<Template>, JobSetupError> {
    let mut templates = Vec::new();
    for word in words {
        let mut template = Template::parse(word, list_count)?;
        // At the start of a word, a file name such as `-r` would be read as an option.
        if let Some(TemplatePart::Value(placeholder)) = template.0.first_mut() {
            placeholder.guard_against_options();
        }
        templates.push(template);
    }

    if has_windows_shell(words) || scripts(words).any(script_has_windows_shell) {
        return Err(JobSetupError(
            "this shell would run each argument as code: put the code into a file, as in \
             `./convert.cmd {}` or `powershell -File convert.ps1 {}`"
                .to_owned(),
        ));
    }

    for (index, word) in words.iter().enumerate() {
        let Some(letters) = code_options(word) else { continue };
        let Some(code_index) = find_code(words, index + 1, letters) else {
            continue;
        };
        let Some(code) = templates.get_mut(code_index) else {
            continue;
        };

        if SHELLS.contains(&program_name(word)) {
            *code = move_arguments_to_variables(code)?;
        } else if pastes_argument(code) {
            return Err(JobSetupError(format!(
                "{{}} in the code of {word} would run each argument as code: put it after the code, \
                 and read it there as an argument, as in `python3 -c 'import sys; \
                 print(sys.argv[1])' {{}}`"
            )));
        }
    }

    Ok(templates)
}

/// Refuses a shell line that has a replacement string in the code for another shell or interpreter.
///
/// In `python3 -c "print('{}')"`, for example, the outer shell would paste the argument into the
/// Python code.
pub(super) fn check_nested_code(line: &str) -> Result<(), JobSetupError> {
    let line = line.replace(['|', '&', ';', '(', ')', '`'], " ");
    let words = shlex::split(&line).unwrap_or_default();

    for (index, word) in words.iter().enumerate() {
        let Some(letters) = code_options(word) else { continue };
        let Some(code_index) = find_code(&words, index + 1, letters) else {
            continue;
        };
        let Some(code) = words.get(code_index) else { continue };

        let list_count = 1;
        if pastes_argument(&Template::parse(code, list_count)?) {
            return Err(JobSetupError(format!(
                "{{}} in the code of {word} would run the name of each file as code: put it after \
                 the code, and read it there as an argument"
            )));
        }
    }

    Ok(())
}

/// Returns `true` if `template` inserts an argument as it is, without quoting it.
fn pastes_argument(template: &Template) -> bool {
    template.0.iter().any(|part| matches!(part, TemplatePart::Value(_)))
}

/// Returns the scripts that a command passes to POSIX shells.
fn scripts(words: &[String]) -> impl Iterator<Item = &str> {
    words
        .iter()
        .enumerate()
        .filter(|(_, word)| SHELLS.contains(&program_name(word)))
        .filter_map(move |(index, _)| words.get(find_code(words, index + 1, "c")?))
        .map(String::as_str)
}

/// Applies [`has_windows_shell`] to each command of a script. Ignores quotes, and so also reads
/// nested scripts.
fn script_has_windows_shell(script: &str) -> bool {
    let script = script.replace("\\\n", "").replace(['"', '\''], "");
    script.split(['|', '&', ';', '(', ')', '`', '\n']).any(|command| {
        let words: Vec<String> = command.split_whitespace().map(str::to_owned).collect();
        has_windows_shell(&words)
    })
}

/// Whether a command starts a Windows shell that would parse all its arguments as code. The shell
/// may also be started through another program, as in `timeout 9 cmd /c`.
///
/// Unless it is the first word, a shell's name may be just an argument, as in `grep powershell {}`.
/// In that position it counts only if something that looks like code follows.
fn has_windows_shell(words: &[String]) -> bool {
    let words: Vec<String> = words.iter().map(|word| word.to_lowercase()).collect();

    words.iter().enumerate().any(|(index, program)| {
        let arguments = words.get(index + 1..).unwrap_or_default();
        let has_text = arguments.iter().any(|word| !word.starts_with(['-', '{', '<', '>']));

        match program_name(program) {
            // The options of `cmd` need no spaces between them, as in `/d/ctype`.
            "cmd" if index == 0 => arguments.iter().any(|word| word.starts_with('/')),
            "cmd" => arguments
                .iter()
                .take_while(|word| word.starts_with('/'))
                .flat_map(|word| word.split(['/', ' ']))
                .any(|option| matches!(option, "c" | "k" | "r")),
            // Without `-command` or `-file`, `powershell` expects code, and `pwsh` expects a file.
            "powershell" => powershell_takes_code(arguments).unwrap_or(index == 0 || has_text),
            "pwsh" => powershell_takes_code(arguments).unwrap_or(false),
            _ => false,
        }
    })
}

/// Returns whether PowerShell is given code (`-command`) or a script file (`-file`), or `None` if
/// its options include neither.
///
/// Options may be abbreviated. The first of the two decides, because a later `-file`, as in
/// `dir -file`, is part of the code.
fn powershell_takes_code(arguments: &[String]) -> Option<bool> {
    let mut may_be_value = false;
    for word in arguments {
        if word.starts_with(['-', '/']) {
            let option = word.trim_start_matches(['-', '/']);
            if "commandwithargs".starts_with(option) || option == "cwa" {
                return Some(true);
            }

            if "file".starts_with(option) {
                return Some(false);
            }

            // Switches such as `-noprofile` take no value; any other option may.
            may_be_value = !option.starts_with("no") && !matches!(option, "sta" | "mta");
        } else if may_be_value {
            may_be_value = false;
        } else {
            break;
        }
    }

    None
}

/// Returns the name of a program without its folder and its version.
fn program_name(word: &str) -> &str {
    let name = word
        .rsplit(['/', '\\'])
        .next()
        .unwrap_or(word)
        .trim_end_matches(".exe");
    name.trim_end_matches(|c: char| c.is_ascii_digit() || c == '.')
}

/// Returns the letters of the options that take code; `None` unless `word` is a shell or an
/// interpreter.
fn code_options(word: &str) -> Option<&'static str> {
    let name = program_name(word);
    if SHELLS.contains(&name) {
        return Some("c");
    }

    let (_, letters) = INTERPRETERS
        .into_iter()
        .find(|(interpreter, _)| *interpreter == name)?;
    Some(letters)
}

/// Finds the word that holds an interpreter's inline code, such as `CODE` in `sh -e -c CODE`.
///
/// The interpreter's options start at index `first`, and the code is the first word after them.
/// Returns `None` if none of the options announces code with one of the `letters`.
fn find_code(words: &[String], first: usize, letters: &str) -> Option<usize> {
    let mut rest = words.iter().enumerate().skip(first);
    let mut has_code = false;

    while let Some((index, word)) = rest.next() {
        let Some(flags) = word.strip_prefix(['-', '+']) else {
            // This is the first word after the options.
            return if has_code { Some(index) } else { None };
        };

        let is_short = flags.chars().all(|c| c.is_ascii_alphanumeric());
        has_code |= is_short && flags.contains(|c| letters.contains(c));
        has_code |= matches!(flags, "-eval" | "-print" | "-command");

        // Skip the value of an option that takes one, as in `-euo pipefail`.
        if (is_short && flags.ends_with(['o', 'O', 'W', 'X'])) || flags == "-rcfile" {
            rest.next();
        }
    }

    None
}

/// Rewrites `script` to assign each argument to a variable `covey_N` first, and to reference that
/// variable in place of the replacement string.
fn move_arguments_to_variables(script: &Template) -> Result<Template, JobSetupError> {
    let mut scanner = ScriptScanner::default();
    let mut body = Template::default();
    let mut variables = Vec::new();

    for part in &script.0 {
        let TemplatePart::Value(mut placeholder) = *part else {
            if let TemplatePart::Text(text) = part {
                scanner.scan(text);
            }
            body.0.push(part.clone());
            continue;
        };

        // The reference that we insert is part of a word, so a `#` right after it is no comment.
        scanner.is_in_word = true;

        // The reference needs double quotes, so that the shell does not split the argument.
        let quote = match scanner.open.last() {
            Some(ScriptContext::SingleQuotes | ScriptContext::HereDocument) => {
                return Err(JobSetupError(
                    "{} is within single quotes or a here-document of the script: write it without \
                     quotes, as in `sh -c 'wc -c < {}'`; Covey quotes each argument"
                        .to_owned(),
                ));
            }
            // Bash executes commands hidden in the variables of an arithmetic expression, so only
            // an integer is allowed here.
            Some(ScriptContext::Arithmetic) => {
                body.0.push(TemplatePart::Integer(placeholder));
                continue;
            }
            Some(ScriptContext::DoubleQuotes) => "",
            Some(
                ScriptContext::Backquotes | ScriptContext::Parentheses | ScriptContext::Comment,
            )
            | None => "\"",
        };

        // At the start of a word, a file name such as `-r` would be read as an option.
        if let Some(TemplatePart::Text(before)) = body.0.last() {
            let is_already_quoted = quote.is_empty();
            let before_word = if is_already_quoted {
                before.strip_suffix('"')
            } else {
                Some(before.as_str())
            };
            if before_word.is_some_and(|text| text.ends_with(char::is_whitespace)) {
                placeholder.guard_against_options();
            }
        }

        // Equal replacement strings share one variable.
        if !variables.contains(&placeholder) {
            variables.push(placeholder);
        }
        let number = 1 + variables
            .iter()
            .take_while(|variable| **variable != placeholder)
            .count();
        body.push_text(&format!("{quote}${{covey_{number}}}{quote}"));
    }

    // Put the assignments in front of the script.
    let mut rewritten_script = Template::default();
    for (index, placeholder) in variables.into_iter().enumerate() {
        rewritten_script.push_text(&format!("covey_{}=", index + 1));
        rewritten_script.0.push(TemplatePart::Quoted(placeholder));
        rewritten_script.push_text("; ");
    }
    rewritten_script.0.extend(body.0);

    Ok(rewritten_script)
}

impl ScriptScanner {
    /// Advances over the next piece of the script.
    fn scan(&mut self, text: &str) {
        let mut rest = text.as_bytes();
        while let Some(first) = rest.first() {
            let length = self.step(rest);
            self.is_in_word = !b" \t\n;&|(".contains(first);
            rest = rest.get(length..).unwrap_or_default();
        }
    }

    /// Consumes the token at the beginning of `rest`, and returns its length.
    fn step(&mut self, rest: &[u8]) -> usize {
        use ScriptContext::{
            Arithmetic, Backquotes, Comment, DoubleQuotes, HereDocument, Parentheses, SingleQuotes,
        };

        // Each arm yields the length of the token, and the contexts that the token opens.
        let (length, new_contexts): (usize, &[ScriptContext]) = match (self.open.last(), rest) {
            (Some(SingleQuotes), [b'\'', ..])
            | (Some(DoubleQuotes), [b'"', ..])
            | (Some(Backquotes), [b'`', ..])
            | (Some(Parentheses | Arithmetic), [b')', ..]) => {
                self.open.pop();
                (1, &[])
            }
            // The newline is scanned again outside the comment, where it may begin a here-document.
            (Some(Comment), [b'\n', ..]) => {
                self.open.pop();
                (0, &[])
            }
            (Some(SingleQuotes | Comment | HereDocument), _) => (1, &[]),
            (_, [b'\\', ..]) => (2, &[]),
            // Arithmetic is pushed twice, because each of the two closing parentheses pops once.
            (_, [b'$', b'(', b'(', ..]) => (3, &[Arithmetic, Arithmetic]),
            (_, [b'$', b'(', ..]) => (2, &[Parentheses]),
            (_, [b'`', ..]) => (1, &[Backquotes]),
            (Some(Arithmetic), [b'(', ..]) => (1, &[Arithmetic]),
            (Some(DoubleQuotes | Arithmetic), _) => (1, &[]),
            (_, [b'(', b'(', ..]) => (2, &[Arithmetic, Arithmetic]),
            (_, [b'(', ..]) => (1, &[Parentheses]),
            (_, [b'\'', ..]) => (1, &[SingleQuotes]),
            (_, [b'"', ..]) => (1, &[DoubleQuotes]),
            (_, [b'#', ..]) if !self.is_in_word => (1, &[Comment]),
            (_, [b'<', b'<', b'<', ..]) => (3, &[]),
            (_, [b'<', b'<', ..]) => {
                self.has_here_document = true;
                (2, &[])
            }
            (_, [b'\n', ..]) if self.has_here_document => (1, &[HereDocument]),
            _ => (1, &[]),
        };

        self.open.extend(new_contexts);
        length
    }
}

#[cfg(test)]
#[cfg(unix)]
mod tests {
    use std::{ffi::OsString, os::unix::ffi::OsStringExt as _, process::Command};

    use super::*;
    use crate::maps::replacement::JobValues;

    const HOSTILE_ARGUMENTS: [&[u8]; 9] = [
        b"x; echo INJECTED",
        b"$(echo INJECTED)",
        b"`echo INJECTED`",
        b"it's",
        b"a  \"b\"",
        b"*",
        b"new\nline\\",
        b"caf\xe9",
        b"",
    ];

    #[test]
    fn shell_gets_each_argument_as_it_is() {
        for shell in [&["sh", "-c"][..], &["env", "/bin/bash", "-euo", "pipefail", "-c", "--"]] {
            for script in [
                "printf '<%s>' {}",
                r#"printf %s "<{}>""#,
                r#"printf %s "$(printf '<%s>' {})""#,
                "# it's a comment\nf() { printf '<%s>' \"$1\"; }; (f {})",
            ] {
                for argument in HOSTILE_ARGUMENTS {
                    let output = run(&[shell, &[script]].concat(), argument).unwrap();

                    assert_eq!(output, [b"<", argument, b">"].concat(), "{script}");
                }
            }
        }
    }

    #[test]
    fn arithmetic_expression_accepts_only_integers() {
        let command = ["bash", "-c", "echo $(( ({} + 1) * 2 )) {}"];

        assert_eq!(run(&command, b"20").unwrap(), b"42 20\n");
        assert!(run(&command, b"a[$(echo INJECTED)]").is_err());
    }

    #[test]
    fn argument_in_other_code_is_refused() {
        let is_accepted = |words: &[&str]| parse(words).is_ok();

        assert!(!is_accepted(&["CMD.exe", "/C", "type", "{}"]));
        assert!(!is_accepted(&["powershell", "Get-Content", "{}"]));
        assert!(is_accepted(&["powershell", "-File", "convert.ps1", "{}"]));
        assert!(is_accepted(&["powershell", "-ep", "Bypass", "-File", "a.ps1", "-c", "{}"]));
        assert!(!is_accepted(&["powershell", "-NoProfile", "dir", "-File", "{}"]));
        assert!(!is_accepted(&["pwsh", "-Comm", "dir", "{}"]));
        assert!(!is_accepted(&["cmd", "/d/r", "type", "{}"]));
        assert!(!is_accepted(&["py", "-c", "print('{}')"]));
        assert!(!is_accepted(&["sh", "-c", "awk '{print {}}'"]));
        assert!(!is_accepted(&["sh", "-c", "cat <<END\n{}\nEND"]));
        assert!(!is_accepted(&["sh", "-c", "cat <<END # note\n{}\nEND"]));
        assert!(!is_accepted(&["python3.12", "-uc", "print('{}')"]));
        assert!(is_accepted(&["python3", "-c", "import sys", "{}"]));
        assert!(is_accepted(&["python3", "train.py", "-c", "{}"]));
    }

    #[test]
    fn windows_shell_behind_another_program_is_refused() {
        let is_accepted = |words: &[&str]| parse(words).is_ok();

        assert!(!is_accepted(&["timeout", "9", "cmd", "/d", "/C", "type"]));
        assert!(!is_accepted(&["env", "A=1", "pwsh", "-c", "dir {}"]));
        assert!(!is_accepted(&["uv", "run", "powershell", "Get-Content", "{}"]));
        assert!(!is_accepted(&["sh", "-c", "cmd //c type {} | sort"]));
        assert!(!is_accepted(&["sh", "-c", "date;'powershell.exe' \"cd a; dir {}\""]));
        assert!(is_accepted(&["sh", "-c", "powershell -File a.ps1 {} | sort"]));
        assert!(is_accepted(&["sh", "-c", "grep powershell {} | sort"]));
        assert!(is_accepted(&["cp", "-r", "./cmd", "/code/{}"]));
    }

    fn parse(words: &[&str]) -> Result<Vec<Template>, JobSetupError> {
        parse_command(&words.iter().map(|word| (*word).to_owned()).collect::<Vec<_>>(), 1)
    }

    fn run(words: &[&str], argument: &[u8]) -> Result<Vec<u8>, JobSetupError> {
        let job = JobValues { arguments: vec![argument.to_vec()], number: 1 };
        let words = parse(words)?
            .into_iter()
            .map(|word| word.apply(&job).map(OsString::from_vec));
        let words = words.collect::<Result<Vec<_>, JobSetupError>>()?;
        let output = Command::new("env").args(words).output();
        Ok(output.map_err(|error| JobSetupError(error.to_string()))?.stdout)
    }
}
