//! Replacement strings such as `{}` and `{/.}`, as in GNU parallel.
//!
//! Each word of a map's command is parsed once into a `Template`, which is then applied to the
//! arguments of every job. Arguments are bytes, because the names of files need not be UTF-8.

use super::JobSetupError;

/// Argument of a job, as raw bytes.
type Argument = Vec<u8>;

/// Values for the replacement strings of one job: one argument from each list, and the job's
/// number.
#[derive(Clone, Debug)]
pub(super) struct JobValues {
    pub(super) arguments: Vec<Argument>,
    /// Value of `{#}`: the position of the job in its map, counted from 1.
    pub(super) number: usize,
}

/// Text with replacement strings.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Template(pub(super) Vec<TemplatePart>);

/// Part of a [`Template`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum TemplatePart {
    Text(String),
    /// Number of the job.
    Number,
    /// Value as it is.
    Value(Placeholder),
    /// Value as one quoted word of a POSIX shell.
    Quoted(Placeholder),
    /// Value that has to be an integer.
    Integer(Placeholder),
}

/// Replacement string that stands for an argument.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Placeholder {
    /// Zero-based index of the argument list.
    pub(super) list: usize,
    pub(super) form: PathForm,
    /// `true` if the value is a file name that begins a word of the command. A leading `-` would
    /// then be read as an option, so it is written as `./-`.
    pub(super) begins_word: bool,
}

/// Part of a path. The examples are for `music/song.wav`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PathForm {
    /// `{}`: `music/song.wav`.
    Whole,
    /// `{.}`: `music/song`.
    WithoutExtension,
    /// `{/}`: `song.wav`.
    Name,
    /// `{//}`: `music`.
    Folder,
    /// `{/.}`: `song`.
    Stem,
}

impl Template {
    /// Parses the replacement strings `{}`, `{.}`, `{/}`, `{//}`, `{/.}` and `{#}`, and their forms
    /// with a list number up to `list_count`, such as `{2}` and `{1/.}`. The shell variables `${1}`
    /// and `${#}` stay text.
    pub(super) fn parse(text: &str, list_count: usize) -> Result<Self, JobSetupError> {
        let mut template = Self::default();
        let mut rest = text;

        while let Some((before, after)) = rest.split_once('{') {
            template.push_text(before);

            let is_variable = before.ends_with('$')
                && after.starts_with(|c: char| c == '#' || c.is_ascii_digit());
            if !is_variable
                && let Some((inside, after_closing)) = after.split_once('}')
                && let Some(part) = TemplatePart::parse(inside, list_count)?
            {
                template.0.push(part);
                rest = after_closing;
            } else {
                template.push_text("{");
                rest = after;
            }
        }

        template.push_text(rest);
        Ok(template)
    }

    /// Appends text, and merges it with a preceding part of text.
    pub(super) fn push_text(&mut self, text: &str) {
        match self.0.last_mut() {
            Some(TemplatePart::Text(last)) => last.push_str(text),
            _ if text.is_empty() => {}
            _ => self.0.push(TemplatePart::Text(text.to_owned())),
        }
    }

    /// Returns `true` for a text without replacement strings.
    pub(super) fn is_literal(&self) -> bool {
        self.0.iter().all(|part| matches!(part, TemplatePart::Text(_)))
    }

    /// If this path begins with an argument's folder, returns the index of that argument's list.
    /// For example, `{2.}.mp3` gives `Some(1)`, while `{/}` and `out/{}` give `None`.
    pub(super) fn folder_list(&self) -> Option<usize> {
        let Some(TemplatePart::Value(Placeholder { list, form, .. })) = self.0.first() else {
            return None;
        };

        match form {
            PathForm::Whole | PathForm::WithoutExtension | PathForm::Folder => Some(*list),
            PathForm::Name | PathForm::Stem => None,
        }
    }

    /// Returns the text for one job.
    pub(super) fn apply(&self, job: &JobValues) -> Result<Vec<u8>, JobSetupError> {
        let mut bytes = Vec::new();
        for part in &self.0 {
            match part {
                TemplatePart::Text(text) => bytes.extend(text.bytes()),
                TemplatePart::Number => bytes.extend(job.number.to_string().bytes()),
                TemplatePart::Value(placeholder) => bytes.extend(placeholder.value(job)),
                TemplatePart::Quoted(placeholder) => {
                    bytes.extend(single_quoted(&placeholder.value(job)));
                }
                TemplatePart::Integer(placeholder) => {
                    let raw_value = placeholder.value(job);
                    let value = String::from_utf8_lossy(&raw_value);
                    if value.parse::<i64>().is_err() {
                        let text =
                            format!("{value:?} is not an integer, and the shell computes with it");
                        return Err(JobSetupError(text));
                    }
                    bytes.extend(value.bytes());
                }
            }
        }

        Ok(bytes)
    }
}

impl TemplatePart {
    /// Reads the text between two braces; `None` if it is no replacement string.
    fn parse(inside: &str, list_count: usize) -> Result<Option<Self>, JobSetupError> {
        let suffix = inside.trim_start_matches(|c: char| c.is_ascii_digit());
        let form = match suffix {
            "#" if inside == suffix => return Ok(Some(Self::Number)),
            "" => PathForm::Whole,
            "." => PathForm::WithoutExtension,
            "/" => PathForm::Name,
            "//" => PathForm::Folder,
            "/." => PathForm::Stem,
            _ => return Ok(None),
        };

        let number: usize = match inside.strip_suffix(suffix).unwrap_or_default() {
            "" if list_count > 1 => {
                return Err(JobSetupError(format!(
                    "{{{suffix}}} is ambiguous with {list_count} lists of arguments: write \
                     {{1{suffix}}} or {{2{suffix}}}"
                )));
            }
            "" => 1,
            // A number that overflows becomes 0, which the range check below rejects.
            digits => digits.parse().unwrap_or(0),
        };
        if !(1..=list_count).contains(&number) {
            return Ok(None);
        }

        Ok(Some(Self::Value(Placeholder { list: number - 1, form, begins_word: false })))
    }
}

impl Placeholder {
    /// Makes a file name such as `-r` expand to `./-r`. This applies only to `{/}` and `{/.}`,
    /// because a whole argument may be meant as an option.
    pub(super) fn guard_against_options(&mut self) {
        self.begins_word = matches!(self.form, PathForm::Name | PathForm::Stem);
    }

    fn value(self, job: &JobValues) -> Vec<u8> {
        let path = job.arguments.get(self.list).map(Vec::as_slice).unwrap_or_default();
        let name = split_at_last(path, b'/').map_or(path, |(_, name)| name);
        let value = match self.form {
            PathForm::Whole => path,
            PathForm::WithoutExtension => without_extension(path),
            PathForm::Name => name,
            PathForm::Folder => folder(path),
            PathForm::Stem => without_extension(name),
        };

        if self.begins_word && value.starts_with(b"-") {
            [b"./".as_slice(), value].concat()
        } else {
            value.to_vec()
        }
    }
}

/// Quotes a value as one word of a POSIX shell.
fn single_quoted(value: &[u8]) -> Vec<u8> {
    let mut word = vec![b'\''];
    for &byte in value {
        if byte == b'\'' {
            // Nothing can be escaped within single quotes, so they are closed and opened again.
            word.extend_from_slice(br"'\''");
        } else {
            word.push(byte);
        }
    }

    word.push(b'\'');
    word
}

/// Returns the folder of a path, as `dirname` does.
fn folder(path: &[u8]) -> &[u8] {
    match split_at_last(without_trailing_slashes(path), b'/') {
        Some(([], _)) => b"/",
        Some((folder, _)) => without_trailing_slashes(folder),
        None => b".",
    }
}

/// Returns a path without trailing slashes; the root stays `/`.
fn without_trailing_slashes(mut path: &[u8]) -> &[u8] {
    while let [rest @ .., b'/'] = path
        && !rest.is_empty()
    {
        path = rest;
    }
    path
}

fn without_extension(path: &[u8]) -> &[u8] {
    match split_at_last(path, b'.') {
        Some((start, extension)) if !extension.contains(&b'/') => start,
        _ => path,
    }
}

/// Returns the bytes before and after the last `separator`; `None` if there is no separator.
fn split_at_last(bytes: &[u8], separator: u8) -> Option<(&[u8], &[u8])> {
    let mut parts = bytes.rsplitn(2, |byte| *byte == separator);
    let last = parts.next()?;
    Some((parts.next()?, last))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn strings_are_replaced_as_in_gnu_parallel() {
        assert_eq!(expand(&["a.b/c d.wav"], "{}|{.}|{/}"), "a.b/c d.wav|a.b/c d|c d.wav");
        assert_eq!(expand(&["a.b/c d.wav"], "{//}|{/.}|{#}"), "a.b|c d|7");
        assert_eq!(expand(&["a.b/c"], "{.}|{/.}"), "a.b/c|c");
        assert_eq!(expand(&["{#}"], "{//}|{}|{x}|{{}}|{"), ".|{#}|{x}|{{#}}|{");
        assert_eq!(expand(&["/a"], "{//}"), "/");
        assert_eq!(expand(&["d/", "a/b/", "a//b"], "{1//} {2//} {3//}"), ". a a");
    }

    #[test]
    fn numbered_strings_select_a_list() {
        assert_eq!(expand(&["a/b.c", "d"], "{2} {1/.} {3} {0} ${1} ${#}"), "d b {3} {0} ${1} ${#}");
        assert!(Template::parse("{.}", 2).is_err());
    }

    fn expand(arguments: &[&str], text: &str) -> String {
        let template = Template::parse(text, arguments.len()).unwrap();
        let arguments = arguments
            .iter()
            .map(|argument| argument.as_bytes().to_vec())
            .collect();
        String::from_utf8(template.apply(&JobValues { arguments, number: 7 }).unwrap()).unwrap()
    }
}
