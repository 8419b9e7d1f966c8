//! Replacement strings, as in GNU parallel.

use std::path::Path;

/// Argument of one job, and the number of the job.
#[derive(Clone, Copy, Debug)]
pub(super) struct Replacement<'a> {
    pub(super) argument: &'a str,
    pub(super) number: usize,
}

impl Replacement<'_> {
    /// Replaces the strings `{}`, `{.}`, `{/}`, `{//}`, `{/.}` and `{#}` in `template`.
    pub(super) fn apply(self, template: &str) -> String {
        let Self { argument, number } = self;
        let name = argument.rsplit_once('/').map_or(argument, |(_, name)| name);
        let folder = match Path::new(argument).parent().and_then(Path::to_str) {
            Some("") | None => ".",
            Some(folder) => folder,
        };
        let number = number.to_string();
        let values = [
            ("{}", argument),
            ("{.}", without_extension(argument)),
            ("{/}", name),
            ("{//}", folder),
            ("{/.}", without_extension(name)),
            ("{#}", &*number),
        ];
        let (mut text, mut rest) = (String::new(), template);
        while let Some(place) = rest.find('{') {
            let (before, from) = rest.split_at(place);
            text.push_str(before);
            let found =
                values.iter().find_map(|(form, value)| Some((from.strip_prefix(form)?, value)));
            let (after, value) = found.unwrap_or((from.strip_prefix('{').unwrap_or(from), &"{"));
            text.push_str(value);
            rest = after;
        }
        text + rest
    }

    /// Replaces the strings in the words of a command; adds the argument to a command without any.
    pub(super) fn apply_to_command(self, command: &[String]) -> Vec<String> {
        let words: Vec<String> = command.iter().map(|word| self.apply(word)).collect();
        let added = (words == command).then(|| self.argument.to_owned());
        words.into_iter().chain(added).collect()
    }
}

fn without_extension(path: &str) -> &str {
    match path.rsplit_once('.') {
        Some((start, extension)) if !extension.contains('/') => start,
        Some(_) | None => path,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn strings_are_replaced_as_in_gnu_parallel() {
        let of = |argument, template| Replacement { argument, number: 7 }.apply(template);

        assert_eq!(of("a.b/c d.wav", "{}|{.}|{/}"), "a.b/c d.wav|a.b/c d|c d.wav");
        assert_eq!(of("a.b/c d.wav", "{//}|{/.}|{#}"), "a.b|c d|7");
        assert_eq!(of("a.b/c", "{.}|{/.}"), "a.b/c|c");
        assert_eq!(of("{#}", "{//}|{}|{x}|{"), ".|{#}|{x}|{");
        assert_eq!(of("/a", "{//}"), "/");
    }

    #[test]
    fn argument_is_added_to_a_command_without_replacement_strings() {
        let command = |words: &[&str]| {
            let words: Vec<String> = words.iter().map(|word| (*word).to_owned()).collect();
            Replacement { argument: "a b", number: 1 }.apply_to_command(&words)
        };

        assert_eq!(command(&["gzip", "-t"]), ["gzip", "-t", "a b"]);
        assert_eq!(command(&["sh", "-c", "echo {#}"]), ["sh", "-c", "echo 1"]);
    }
}
