//! Tells the user when an agent starts again without their latest edits.
//!
//! `covey start` tells the node which files it has read, and `covey restart` asks the node whether
//! they have changed. This is only a hint, so neither command fails because of it.

use std::{env, path::Path};

use covey_node::control::{GetUnsentEdits, RecordAgentSources, Sources, UnsentEdits};
use covey_types::Name;

use crate::{client::Client, out::Out};

/// Number of files that a message lists by name, so that it fits on a line.
const MAX_LISTED: usize = 3;

/// Records the sources of the version that this process has just sent.
pub(super) async fn record(client: &Client, name: &Name, sources: Sources) {
    if sources == Sources::default() {
        return;
    }
    let Ok(folder) = env::current_dir() else { return };
    // JSON can't express other paths.
    let Some(folder) = folder.to_str().map(str::to_owned) else {
        return;
    };

    let arguments = env::args_os().skip(1).map(|word| word.to_string_lossy().into_owned());
    let command = resend_command(arguments);
    let request = RecordAgentSources { name: name.clone(), sources, command, folder };
    if let Err(error) = client.request(&request).await {
        tracing::debug!(%error, "the sources of the agent were not recorded");
    }
}

/// Prints a warning if the files of an agent have changed since they were sent.
pub(super) async fn warn_if_unsent(client: &Client, out: &Out, name: &Name) {
    let Ok(Some(edits)) = client.request(&GetUnsentEdits { name: name.clone() }).await else {
        return;
    };

    let UnsentEdits { files, mut command, folder } = edits;
    if !env::current_dir().is_ok_and(|current| current == Path::new(&folder)) {
        command = format!("cd {} && {command}", quote(&folder));
    }
    out.note(&format!(
        "warning: {name} doesn't have your changes to {}. To send them, run:\n  {command}",
        summarize(&files)
    ));
}

/// Lists the first files, and counts the others.
pub(super) fn summarize(files: &[String]) -> String {
    match files.split_at_checked(MAX_LISTED) {
        Some((first, rest)) if !rest.is_empty() => {
            format!("{} and {} more", first.join(", "), rest.len())
        }
        _ => files.join(", "),
    }
}

/// Turns the arguments of a `covey start` into the command that updates the agent once.
fn resend_command(mut arguments: impl Iterator<Item = String>) -> String {
    let mut words = vec!["covey".to_owned()];
    while let Some(word) = arguments.next() {
        match word.as_str() {
            "--" => break,
            "--watch" | "--replace" | "--json" => {}
            // The agent has its data by now.
            "--data-from" => drop(arguments.next()),
            _ if word.starts_with("--data-from=") => {}
            _ => words.push(quote(&word)),
        }
    }
    words.push("--replace".to_owned());

    let program: Vec<String> = arguments.map(|word| quote(&word)).collect();
    if !program.is_empty() {
        words.push("--".to_owned());
        words.extend(program);
    }
    words.join(" ")
}

fn quote(word: &str) -> String {
    // Only a NUL byte can't be quoted, and neither arguments nor paths have one.
    shlex::try_quote(word).unwrap_or_default().into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn suggested_command_replaces_the_agent_once_and_keeps_its_data() {
        let resend = |line| resend_command(shlex::split(line).unwrap().into_iter());

        assert_eq!(
            resend("demo start a --watch -- node --watch 'my app.js'"),
            "covey demo start a --replace -- node --watch 'my app.js'"
        );
        assert_eq!(
            resend("start --spec a.json --keep-data --data-from old"),
            "covey start --spec a.json --keep-data --replace"
        );
    }
}
