//! Expansion of the command of a map into its jobs.

use std::{
    ffi::OsString,
    path::{Path, PathBuf},
};

use glob::Pattern;

use super::{
    JobSetupError,
    download::FetchPattern,
    files::{is_inside, sent_name},
    replacement::{JobValues, Template},
    script,
};

/// Word before each list of arguments.
const SEPARATOR: &str = ":::";
/// Separators of GNU parallel that Covey rejects, because they would otherwise pass as arguments.
const UNSUPPORTED_SEPARATORS: [&str; 3] = [":::+", "::::", "::::+"];

/// Command and paths with replacement strings, and the lists of arguments.
#[derive(Debug)]
pub struct MapCommand {
    command: Vec<Template>,
    send: Vec<Template>,
    fetch: Vec<Template>,
    /// Each combination of one argument per list is a job.
    pub lists: Vec<Vec<OsString>>,
}

/// Job that a [`MapCommand`] expands to.
#[derive(Debug)]
pub struct MapJob {
    pub command: Vec<OsString>,
    pub send: Vec<PathBuf>,
    pub fetch: Vec<FetchPattern>,
}

impl MapCommand {
    /// Parses the words after `--`, and the paths of `--send` and `--fetch`. Without a `:::`,
    /// `lists` is empty, and the caller must add the single list from standard input.
    ///
    /// # Errors
    ///
    /// The command is missing, or would run an argument as code.
    pub fn parse(
        words: &[OsString],
        send: &[String],
        fetch: &[String],
    ) -> Result<Self, JobSetupError> {
        let is_used = |separator: &&&str| words.iter().any(|word| word == **separator);
        if let Some(separator) = UNSUPPORTED_SEPARATORS.iter().find(is_used) {
            let text =
                format!("'{separator}' is not supported: use '{SEPARATOR}' or standard input");
            return Err(JobSetupError(text));
        }
        let mut parts = words.split(|word| word == SEPARATOR);
        let to_text = |word: &OsString| {
            let utf8_error = || JobSetupError(format!("{} is not valid UTF-8", word.display()));
            word.to_str().map(str::to_owned).ok_or_else(utf8_error)
        };
        let command = parts.next().unwrap_or_default().iter().map(to_text);
        let command = command.collect::<Result<Vec<_>, JobSetupError>>()?;
        if command.is_empty() {
            return Err(JobSetupError(format!("a command is missing before '{SEPARATOR}'")));
        }
        let lists: Vec<_> = parts.map(<[_]>::to_vec).collect();
        let list_count = lists.len().max(1);
        let parse = |texts: &[String]| -> Result<Vec<Template>, JobSetupError> {
            texts.iter().map(|text| Template::parse(text, list_count)).collect()
        };
        let mut command = script::parse_command(&command, list_count)?;
        // Without any replacement string, append the arguments as `{1} {2} …`.
        if command.iter().all(Template::is_literal) {
            command
                .extend(parse(&(1..=list_count).map(|n| format!("{{{n}}}")).collect::<Vec<_>>())?);
        }
        Ok(Self { command, send: parse(send)?, fetch: parse(fetch)?, lists })
    }

    /// Returns the number of jobs.
    pub fn count(&self) -> usize {
        self.lists.iter().map(Vec::len).fold(1, usize::saturating_mul)
    }

    /// Returns the job with the zero-based `index`.
    ///
    /// A sent file from outside the current folder arrives in the job's folder under its file name
    /// only. The argument is shortened to match; otherwise the command would use the original path.
    ///
    /// # Errors
    ///
    /// An argument does not fit its place in the command or in a pattern.
    pub fn job(&self, index: usize) -> Result<MapJob, JobSetupError> {
        let mut arguments = self.arguments(index);
        let original_values = replacement(&arguments, index);
        let send = self.send.iter().map(|path| Ok(os_string(path.apply(&original_values)?).into()));
        let send = send.collect::<Result<Vec<PathBuf>, JobSetupError>>()?;
        let mut origins = Vec::new();
        for (list, argument) in arguments.iter_mut().enumerate() {
            let origin = self.origin(list, Path::new(argument), &send);
            if let Some(rest) = origin.and_then(|from| Path::new(argument).strip_prefix(from).ok())
            {
                *argument = as_operand(rest);
            }
            origins.push(origin);
        }
        let job_values = replacement(&arguments, index);
        let expand_word = |template: &Template| {
            let word = os_string(template.apply(&job_values)?);
            let path = Path::new(&word);
            // Shorten a path such as `/srv/{}` too, if it occurs both in `--send` and in the
            // command.
            let is_sent = !template.is_literal() && send.iter().any(|sent_path| sent_path == path);
            Ok(if is_sent && !is_inside(path) { as_operand(&sent_name(path)) } else { word })
        };
        // Escape glob characters in arguments, such as the brackets in `a [1].wav`.
        let escape = |argument: &OsString| Pattern::escape(&argument.to_string_lossy()).into();
        let escaped_values = replacement(&arguments.iter().map(escape).collect::<Vec<_>>(), index);
        let expand_pattern = |template: &Template| {
            let origin = template.folder_list().and_then(|list| *origins.get(list)?);
            let pattern = template.apply(&escaped_values)?;
            FetchPattern::new(&String::from_utf8_lossy(&pattern), origin.unwrap_or(Path::new(".")))
        };
        Ok(MapJob {
            command: self.command.iter().map(expand_word).collect::<Result<_, JobSetupError>>()?,
            fetch: self.fetch.iter().map(expand_pattern).collect::<Result<_, JobSetupError>>()?,
            send,
        })
    }

    /// Returns the arguments of a job: the last list changes fastest.
    #[must_use]
    pub fn arguments(&self, mut index: usize) -> Vec<OsString> {
        let mut arguments = Vec::new();
        for list in self.lists.iter().rev() {
            let length = list.len().max(1);
            arguments.extend(list.get(index % length).cloned());
            index /= length;
        }
        arguments.reverse();
        arguments
    }

    /// Returns the local folder from which the file `argument` is sent, and which the job's folder
    /// therefore replaces in that path. Returns `None` for a file within the current folder, or one
    /// that is not sent.
    fn origin<'s>(&self, list: usize, argument: &Path, send: &'s [PathBuf]) -> Option<&'s Path> {
        let covers_argument = |(template, path): &(&Template, &PathBuf)| {
            let is_sibling =
                template.folder_list() == Some(list) && path.parent() == argument.parent();
            !is_inside(path) && (argument.starts_with(path) || is_sibling)
        };
        let (_, path) = self.send.iter().zip(send).find(covers_argument)?;
        // For a path without a file name, such as `..`, the contents of the folder are sent.
        if path.file_name().is_some() { path.parent() } else { Some(path) }
    }
}

/// Splits the standard input into arguments: at null bytes, or at line ends of any system.
pub fn split_input(input: &[u8], separator: u8) -> Vec<OsString> {
    let argument = |line: &[u8]| {
        let line = line.strip_suffix(&[separator]).unwrap_or(line);
        os_string(line.strip_suffix(b"\r").filter(|_| separator == b'\n').unwrap_or(line).to_vec())
    };
    input.split_inclusive(|byte| *byte == separator).map(argument).collect()
}

fn replacement(arguments: &[OsString], index: usize) -> JobValues {
    let arguments = arguments.iter().map(|argument| argument.as_encoded_bytes().to_vec());
    JobValues { arguments: arguments.collect(), number: index + 1 }
}

/// Returns a relative path in a form that no program reads as an option.
fn as_operand(path: &Path) -> OsString {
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
        let command_lines = commands("e {2}{1} ::: a b ::: 1 2", "", "");

        assert_eq!(command_lines, ["e 1a", "e 2a", "e 1b", "e 2b"]);
        assert_eq!(commands("e ::: a ::: 1", "", ""), ["e a 1"]);
        assert!(map("e ::: a :::+ 1", "", "").is_err());
    }

    #[test]
    fn argument_is_rewritten_to_the_path_of_the_sent_file() {
        let command_lines = commands("gzip {} ::: /srv/x/a ../b sub/c /srv/-d", "{}", "");

        assert_eq!(command_lines, ["gzip a", "gzip b", "gzip sub/c", "gzip ./-d"]);
        assert_eq!(commands("gzip {} ::: /srv/x/a", "{//}", ""), ["gzip x/a"]);
        assert_eq!(commands("gzip {}.wav ::: /srv/x/a", "{}.wav", ""), ["gzip a.wav"]);
        assert_eq!(commands("gzip /srv/{} ::: a", "/srv/{}", ""), ["gzip a"]);
        assert_eq!(commands("gzip {} ::: /srv/a", "/srv/other", ""), ["gzip /srv/a"]);
    }

    #[test]
    fn name_of_a_file_never_becomes_an_option() {
        assert_eq!(commands("cp {/} {/.}.b x{/} ::: d/-r.a", "", ""), ["cp ./-r.a ./-r.b x-r.a"]);
        let words = ["sh", "-c", "rm {/}", ":::", "d/-r"].map(OsString::from);
        let job = MapCommand::parse(&words, &[], &[]).unwrap().job(0).unwrap();
        assert_eq!(job.command[2], "covey_1='./-r'; rm \"${covey_1}\"");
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

    fn map(line: &str, send: &str, fetch: &str) -> Result<MapCommand, JobSetupError> {
        let texts = |text: &str| text.split_whitespace().map(str::to_owned).collect::<Vec<_>>();
        let words: Vec<OsString> = line.split(' ').map(Into::into).collect();
        MapCommand::parse(&words, &texts(send), &texts(fetch))
    }

    fn commands(line: &str, send: &str, fetch: &str) -> Vec<OsString> {
        let map = map(line, send, fetch).unwrap();
        let command = |index| map.job(index).unwrap().command.join(OsString::from(" ").as_os_str());
        (0..map.count()).map(command).collect()
    }
}
