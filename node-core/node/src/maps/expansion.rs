//! Expansion of the command of a map into its jobs.
//!
//! The syntax follows GNU parallel: `gzip {} ::: a.txt b.txt` is one job for each argument, which
//! takes the place of the replacement string `{}`. A job runs in a folder of its own, possibly on
//! another computer, so the paths of sent files are rewritten to the names that they have there.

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
    /// Local files and folders that the job gets.
    pub send: Vec<PathBuf>,
    /// Files that the job returns.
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
        for separator in UNSUPPORTED_SEPARATORS {
            if words.iter().any(|word| word == separator) {
                let text =
                    format!("'{separator}' is not supported: use '{SEPARATOR}' or standard input");
                return Err(JobSetupError(text));
            }
        }

        let mut parts = words.split(|word| word == SEPARATOR);
        let mut command_words = Vec::new();
        for word in parts.next().unwrap_or_default() {
            let Some(text) = word.to_str() else {
                return Err(JobSetupError(format!("{} is not valid UTF-8", word.display())));
            };
            command_words.push(text.to_owned());
        }
        if command_words.is_empty() {
            return Err(JobSetupError(format!("a command is missing before '{SEPARATOR}'")));
        }

        let lists: Vec<_> = parts.map(<[_]>::to_vec).collect();
        let list_count = lists.len().max(1);
        let mut command = script::parse_command(&command_words, list_count)?;

        // Without any replacement string, append the arguments as `{1} {2} …`.
        if command.iter().all(Template::is_literal) {
            for number in 1..=list_count {
                command.push(Template::parse(&format!("{{{number}}}"), list_count)?);
            }
        }

        let send = parse_templates(send, list_count)?;
        let fetch = parse_templates(fetch, list_count)?;
        Ok(Self { command, send, fetch, lists })
    }

    /// Returns the number of jobs.
    pub fn count(&self) -> usize {
        self.lists.iter().map(Vec::len).fold(1, usize::saturating_mul)
    }

    /// Returns the job with the zero-based `index`.
    ///
    /// A sent file from outside the current folder arrives in the job's folder under its file name
    /// only: `/music/a.wav` becomes `a.wav`. The argument is shortened to match, because the
    /// original path may not exist on the computer that runs the job.
    ///
    /// # Errors
    ///
    /// An argument does not fit its place in the command or in a pattern.
    pub fn job(&self, index: usize) -> Result<MapJob, JobSetupError> {
        let mut arguments = self.arguments(index);

        let original_values = job_values(&arguments, index);
        let mut send = Vec::new();
        for template in &self.send {
            send.push(PathBuf::from(os_string(template.apply(&original_values)?)));
        }

        // Shorten the arguments. The folder that is stripped from an argument (`/music` above) is
        // its *origin*. We remember it, so that results can be written back there.
        let mut origins = Vec::new();
        for (list, argument) in arguments.iter_mut().enumerate() {
            let origin = self.origin(list, Path::new(argument), &send);
            if let Some(folder) = origin
                && let Ok(rest) = Path::new(argument).strip_prefix(folder)
            {
                *argument = as_operand(rest);
            }
            origins.push(origin);
        }

        let command = self.expand_command(&job_values(&arguments, index), &send)?;
        let fetch = self.expand_fetch(&arguments, index, &origins)?;
        Ok(MapJob { command, send, fetch })
    }

    /// Returns the words of the command of a job that gets the files `send`.
    fn expand_command(
        &self,
        values: &JobValues,
        send: &[PathBuf],
    ) -> Result<Vec<OsString>, JobSetupError> {
        let mut words = Vec::new();
        for template in &self.command {
            let word = os_string(template.apply(values)?);
            let path = Path::new(&word);

            // Shorten a path such as `/srv/{}` too, if it occurs both in `--send` and in the
            // command.
            let is_sent = !template.is_literal() && send.iter().any(|sent_path| sent_path == path);
            if is_sent && !is_inside(path) {
                words.push(as_operand(&sent_name(path)));
            } else {
                words.push(word);
            }
        }

        Ok(words)
    }

    /// Returns the patterns of the files that a job returns. If a pattern begins with the folder of
    /// an argument, as in `{.}.mp3`, its files go back to the origin of that argument.
    fn expand_fetch(
        &self,
        arguments: &[OsString],
        index: usize,
        origins: &[Option<&Path>],
    ) -> Result<Vec<FetchPattern>, JobSetupError> {
        // Escape glob characters in arguments, such as the brackets in `a [1].wav`.
        let escaped: Vec<OsString> = arguments
            .iter()
            .map(|argument| OsString::from(Pattern::escape(&argument.to_string_lossy())))
            .collect();
        let values = job_values(&escaped, index);

        let mut patterns = Vec::new();
        for template in &self.fetch {
            let origin = template.folder_list().and_then(|list| *origins.get(list)?);
            let folder = origin.unwrap_or(Path::new("."));
            let pattern = template.apply(&values)?;
            patterns.push(FetchPattern::new(&String::from_utf8_lossy(&pattern), folder)?);
        }

        Ok(patterns)
    }

    /// Returns the arguments of a job: the last list changes fastest.
    #[must_use]
    pub fn arguments(&self, mut index: usize) -> Vec<OsString> {
        // Read the index as a mixed-radix number, with one digit for each list. For the lists
        // `a b` and `x y z`, the index 4 is 1 * 3 + 1, which gives `b y`.
        let mut arguments = Vec::new();
        for list in self.lists.iter().rev() {
            let length = list.len().max(1);
            arguments.extend(list.get(index % length).cloned());
            index /= length;
        }

        arguments.reverse();
        arguments
    }

    /// Returns the folder to strip from `argument`, such as `/music` if `/music/a.wav` is sent.
    /// Returns `None` if the argument stays as it is: its file is within the current folder, or is
    /// not sent.
    fn origin<'s>(&self, list: usize, argument: &Path, send: &'s [PathBuf]) -> Option<&'s Path> {
        for (template, path) in self.send.iter().zip(send) {
            if is_inside(path) {
                continue;
            }

            // A sibling is a sent file that is named after the argument, such as `{.}.srt`.
            let is_sibling =
                template.folder_list() == Some(list) && path.parent() == argument.parent();
            if argument.starts_with(path) || is_sibling {
                // For a path without a file name, such as `..`, the folder's contents are sent.
                return if path.file_name().is_some() {
                    path.parent()
                } else {
                    Some(path.as_path())
                };
            }
        }

        None
    }
}

/// Splits the standard input into arguments: at null bytes, or at line ends of any system.
pub fn split_input(input: &[u8], separator: u8) -> Vec<OsString> {
    let mut arguments = Vec::new();
    for line in input.split_inclusive(|byte| *byte == separator) {
        let mut argument = line.trim_suffix(&[separator]);
        if separator == b'\n' {
            argument = argument.trim_suffix(b"\r");
        }
        arguments.push(os_string(argument.to_vec()));
    }

    arguments
}

fn parse_templates(texts: &[String], list_count: usize) -> Result<Vec<Template>, JobSetupError> {
    texts.iter().map(|text| Template::parse(text, list_count)).collect()
}

/// Returns the values for the replacement strings of the job at `index`.
fn job_values(arguments: &[OsString], index: usize) -> JobValues {
    JobValues {
        arguments: arguments
            .iter()
            .map(|argument| argument.as_encoded_bytes().to_vec())
            .collect(),
        number: index + 1,
    }
}

/// Puts `./` before a path that is empty or starts with `-`, so that programs read it as a path.
fn as_operand(path: &Path) -> OsString {
    let is_plain = path
        .as_os_str()
        .as_encoded_bytes()
        .first()
        .is_some_and(|first| *first != b'-');
    if is_plain {
        path.into()
    } else {
        Path::new(".").join(path).into()
    }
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
        let job = map("gzip {} ::: /srv/a[1].md", "{}", "{.}.* {/}.log")
            .unwrap()
            .job(0)
            .unwrap();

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
