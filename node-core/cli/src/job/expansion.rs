//! Expansion of the command line of `covey map` into its jobs.

use std::{
    ffi::OsString,
    path::{Path, PathBuf},
};

use glob::Pattern;

use super::{
    download::FetchPattern,
    files::{is_inside, sent_name},
    replacement::{Replacement, Template},
    script,
};
use crate::{CliError, CliResult};

/// Word before each list of arguments.
const SEPARATOR: &str = ":::";
/// Other separators of GNU parallel, which would become arguments.
const UNSUPPORTED: [&str; 3] = [":::+", "::::", "::::+"];

/// Command and paths with replacement strings, and the lists of arguments.
#[derive(Debug)]
pub(super) struct MapCommand {
    command: Vec<Template>,
    send: Vec<Template>,
    fetch: Vec<Template>,
    /// Each combination of one argument per list is a job.
    pub(super) lists: Vec<Vec<OsString>>,
}

/// Job that a [`MapCommand`] expands to.
#[derive(Debug)]
pub(super) struct MapJob {
    pub(super) command: Vec<OsString>,
    pub(super) send: Vec<PathBuf>,
    pub(super) fetch: Vec<FetchPattern>,
}

impl MapCommand {
    /// Reads the words after `--`, and the paths of the options. Without a separator, `lists` is
    /// empty, and the command expects one list.
    pub(super) fn parse(words: &[OsString], send: &[String], fetch: &[String]) -> CliResult<Self> {
        let is_used = |other: &&&str| words.iter().any(|word| word == **other);
        if let Some(other) = UNSUPPORTED.iter().find(is_used) {
            let text = format!("'{other}' is not supported: use '{SEPARATOR}' or standard input");
            return Err(CliError::Usage(text));
        }
        let mut parts = words.split(|word| word == SEPARATOR);
        let text = |word: &OsString| {
            let invalid = || CliError::Usage(format!("{} is not valid UTF-8", word.display()));
            word.to_str().map(str::to_owned).ok_or_else(invalid)
        };
        let command = parts.next().unwrap_or_default().iter().map(text);
        let command = command.collect::<CliResult<Vec<_>>>()?;
        if command.is_empty() {
            return Err(CliError::Usage(format!("a command is missing before '{SEPARATOR}'")));
        }
        let lists: Vec<_> = parts.map(<[_]>::to_vec).collect();
        let count = lists.len().max(1);
        let parse = |texts: &[String]| -> CliResult<Vec<Template>> {
            texts.iter().map(|text| Template::parse(text, count)).collect()
        };
        let mut command = script::parse_command(&command, count)?;
        if command.iter().all(Template::is_literal) {
            command.extend(parse(&(1..=count).map(|n| format!("{{{n}}}")).collect::<Vec<_>>())?);
        }
        Ok(Self { command, send: parse(send)?, fetch: parse(fetch)?, lists })
    }

    /// Returns the number of jobs.
    pub(super) fn count(&self) -> usize {
        self.lists.iter().map(Vec::len).fold(1, usize::saturating_mul)
    }

    /// Returns the job at `place`, from 0.
    ///
    /// Of a sent file outside of the current folder, the job has the name alone. Its argument is
    /// shortened alike, or the command would work on the original.
    pub(super) fn job(&self, place: usize) -> CliResult<MapJob> {
        let mut arguments = self.arguments(place);
        let stated = replacement(&arguments, place);
        let send = self.send.iter().map(|path| Ok(os_string(path.apply(&stated)?).into()));
        let send = send.collect::<CliResult<Vec<PathBuf>>>()?;
        let mut origins = Vec::new();
        for (list, argument) in arguments.iter_mut().enumerate() {
            let origin = self.origin(list, Path::new(argument), &send);
            if let Some(rest) = origin.and_then(|from| Path::new(argument).strip_prefix(from).ok())
            {
                *argument = operand(rest);
            }
            origins.push(origin);
        }
        let local = replacement(&arguments, place);
        let word = |template: &Template| {
            let word = os_string(template.apply(&local)?);
            let path = Path::new(&word);
            // A path such as `/srv/{}`, both in `--send` and in the command.
            let is_sent = !template.is_literal() && send.iter().any(|sent| sent == path);
            Ok(if is_sent && !is_inside(path) { operand(&sent_name(path)) } else { word })
        };
        // The characters of an argument stand for themselves, as the brackets in `a [1].wav`.
        let escape = |argument: &OsString| Pattern::escape(&argument.to_string_lossy()).into();
        let escaped = replacement(&arguments.iter().map(escape).collect::<Vec<_>>(), place);
        let pattern = |template: &Template| {
            let origin = template.folder_list().and_then(|list| *origins.get(list)?);
            let pattern = template.apply(&escaped)?;
            FetchPattern::new(&String::from_utf8_lossy(&pattern), origin.unwrap_or(Path::new(".")))
        };
        Ok(MapJob {
            command: self.command.iter().map(word).collect::<CliResult<_>>()?,
            fetch: self.fetch.iter().map(pattern).collect::<CliResult<_>>()?,
            send,
        })
    }

    /// Returns the arguments of a job: the last list changes fastest.
    fn arguments(&self, mut place: usize) -> Vec<OsString> {
        let mut arguments = Vec::new();
        for list in self.lists.iter().rev() {
            let length = list.len().max(1);
            arguments.extend(list.get(place % length).cloned());
            place /= length;
        }
        arguments.reverse();
        arguments
    }

    /// Returns the folder that the job's folder stands for in the path `argument`; `None` if that is
    /// the current folder, or if the argument names nothing that is sent.
    fn origin<'s>(&self, list: usize, argument: &Path, send: &'s [PathBuf]) -> Option<&'s Path> {
        let is_meant = |(template, path): &(&Template, &PathBuf)| {
            let is_beside =
                template.folder_list() == Some(list) && path.parent() == argument.parent();
            !is_inside(path) && (argument.starts_with(path) || is_beside)
        };
        let (_, path) = self.send.iter().zip(send).find(is_meant)?;
        // Of a path such as `..`, the contents are sent.
        if path.file_name().is_some() { path.parent() } else { Some(path) }
    }
}

/// Splits the standard input into arguments: at null bytes, or at line ends of any system.
pub(super) fn split_input(input: &[u8], separator: u8) -> Vec<OsString> {
    let argument = |line: &[u8]| {
        let line = line.strip_suffix(&[separator]).unwrap_or(line);
        os_string(line.strip_suffix(b"\r").filter(|_| separator == b'\n').unwrap_or(line).to_vec())
    };
    input.split_inclusive(|byte| *byte == separator).map(argument).collect()
}

fn replacement(arguments: &[OsString], place: usize) -> Replacement {
    let arguments = arguments.iter().map(|argument| argument.as_encoded_bytes().to_vec());
    Replacement { arguments: arguments.collect(), number: place + 1 }
}

/// Returns a relative path in a form that no program reads as an option.
fn operand(path: &Path) -> OsString {
    let is_plain = path.as_os_str().as_encoded_bytes().first().is_some_and(|first| *first != b'-');
    if is_plain { path.into() } else { Path::new(".").join(path).into() }
}

fn os_string(bytes: Vec<u8>) -> OsString {
    #[cfg(unix)]
    return std::os::unix::ffi::OsStringExt::from_vec(bytes);
    #[cfg(not(unix))]
    return String::from_utf8(bytes).unwrap_or_default().into();
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn argument_is_added_to_a_command_without_replacement_strings() {
        assert_eq!(commands("gzip -t ::: a", "", ""), ["gzip -t a"]);
        assert_eq!(commands("echo {#} ::: a", "", ""), ["echo 1"]);
    }

    #[test]
    fn several_lists_yield_all_combinations_in_the_order_of_gnu_parallel() {
        let combined = commands("e {2}{1} ::: a b ::: 1 2", "", "");

        assert_eq!(combined, ["e 1a", "e 2a", "e 1b", "e 2b"]);
        assert_eq!(commands("e ::: a ::: 1", "", ""), ["e a 1"]);
        assert!(map("e ::: a :::+ 1", "", "").is_err());
    }

    #[test]
    fn argument_names_the_file_that_was_sent() {
        let sent = commands("gzip {} ::: /srv/x/a ../b sub/c /srv/-d", "{}", "");

        assert_eq!(sent, ["gzip a", "gzip b", "gzip sub/c", "gzip ./-d"]);
        assert_eq!(commands("gzip {} ::: /srv/x/a", "{//}", ""), ["gzip x/a"]);
        assert_eq!(commands("gzip {}.wav ::: /srv/x/a", "{}.wav", ""), ["gzip a.wav"]);
        assert_eq!(commands("gzip /srv/{} ::: a", "/srv/{}", ""), ["gzip a"]);
        assert_eq!(commands("gzip {} ::: /srv/a", "/srv/other", ""), ["gzip /srv/a"]);
    }

    #[test]
    fn result_returns_to_the_folder_that_its_pattern_names() {
        let job = map("gzip {} ::: /srv/a[1].md", "{}", "{.}.* {/}.log").unwrap().job(0).unwrap();

        let folders: Vec<_> = job.fetch.iter().map(|fetch| &*fetch.folder).collect();
        assert_eq!(folders, [Path::new("/srv"), Path::new(".")]);
        assert!(Pattern::new(&job.fetch[0].pattern).unwrap().matches("a[1].gz"));
        assert!(map("gzip {} ::: /srv/a", "", "{}.gz").unwrap().job(0).is_err());
    }

    #[test]
    fn input_is_split_into_lines_or_at_null_bytes() {
        assert_eq!(split_input(b"a\r\n\nb", b'\n'), ["a", "", "b"]);
        assert_eq!(split_input(b"a\nb\r\0c\0", 0), ["a\nb\r", "c"]);
        assert!(split_input(b"", b'\n').is_empty());
    }

    fn map(line: &str, send: &str, fetch: &str) -> CliResult<MapCommand> {
        let texts = |text: &str| text.split_whitespace().map(str::to_owned).collect::<Vec<_>>();
        let words: Vec<OsString> = line.split(' ').map(Into::into).collect();
        MapCommand::parse(&words, &texts(send), &texts(fetch))
    }

    fn commands(line: &str, send: &str, fetch: &str) -> Vec<OsString> {
        let map = map(line, send, fetch).unwrap();
        let command = |place| map.job(place).unwrap().command.join(OsString::from(" ").as_os_str());
        (0..map.count()).map(command).collect()
    }
}
