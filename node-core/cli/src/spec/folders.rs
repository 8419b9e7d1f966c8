//! Sends whole folders with a program, for `covey start --file FOLDER`.
//!
//! The user is told what is sent, because a folder easily includes something private or useless.

use std::{
    mem,
    path::{Path, PathBuf},
};

use covey_blobs::append_files;
use covey_node::{
    control::{PackAgentFiles, PackedFiles},
    maps::{check_paths, pack},
};
use covey_types::agent::{AgentSpec, Program, Runtime};

use crate::{CliError, CliResult, client::Client};

/// Entries of a folder that people rarely mean to send, each with the reason.
const HAZARDS: [(&str, &str); 4] = [
    (".env", "every computer of the cluster can read it; `--secret` is for passwords"),
    (".git", "the program needs no history"),
    (".venv", "it works only where it was made; `uv run` makes one on each computer"),
    ("node_modules", "it may not work on another system; `npm ci` makes one on each computer"),
];

/// Returns the folders among the values of `--file`.
pub(super) fn only_folders(files: &[String]) -> Vec<PathBuf> {
    files.iter().map(PathBuf::from).filter(|path| path.is_dir()).collect()
}

/// Returns notes for the user: which folders are sent, which `HAZARDS` they contain, and which
/// folders the command mentions although they are not sent.
pub(super) fn describe(spec: &AgentSpec, folders: &[PathBuf]) -> Vec<String> {
    let Runtime::Program(Program { command, folder: None, .. }) = &spec.runtime else {
        return Vec::new();
    };

    let mut lines = Vec::new();
    for folder in folders {
        lines.push(format!("folder of {}: {}", spec.name, folder.display()));
        for (name, reason) in HAZARDS {
            let entry = folder.join(name);
            if entry.exists() {
                lines.push(format!("warning: {} is sent too: {reason}", entry.display()));
            }
        }
    }

    let sent: Vec<PathBuf> = folders.iter().filter_map(|path| path.canonicalize().ok()).collect();
    for word in command.iter().skip(1) {
        if is_unsent_folder(Path::new(word), &sent) {
            lines.push(format!("the folder {word} is not sent; `--file {word}` sends it"));
        }
    }

    lines
}

/// Whether `path` is a relative path to a folder that the agent won't get, because it is not inside
/// any of the `sent` folders. The paths in `sent` must be canonical.
fn is_unsent_folder(path: &Path, sent: &[PathBuf]) -> bool {
    let names_folder = path.is_relative() && path.file_name().is_some() && path.is_dir();
    if !names_folder {
        return false;
    }

    let Ok(real_path) = path.canonicalize() else {
        return false;
    };
    !sent.iter().any(|folder| real_path.starts_with(folder))
}

/// Adds the folders among `paths` to a program's files. Small folders are
/// embedded in the specification. Large ones are stored on the node, and `program.tree` has their
/// id.
pub(crate) async fn send(client: &Client, spec: &mut AgentSpec, paths: &[String]) -> CliResult<()> {
    let folders = only_folders(paths);
    if folders.is_empty() {
        return Ok(());
    }

    let Runtime::Program(program @ Program { folder: None, .. }) = &mut spec.runtime else {
        let text = "`--file` needs a program that runs without `--folder` and `--image`";
        return Err(CliError::Usage(text.to_owned()));
    };
    check_paths(&folders)?;

    let files = mem::take(&mut program.files);
    let upload = client.store_files(move |archive| {
        pack(archive, &folders)?;
        append_files(archive, &files)
    });
    let tree = Some(upload.await?.id);

    // The node decides whether the upload is small enough to go into the specification. The upload
    // has everything, so there are no further files or paths to add.
    let request = PackAgentFiles { tree, files: Vec::new(), paths: Vec::new() };
    let PackedFiles { files, tree } = client.request(&request).await?;
    program.files = files;
    program.tree = tree;
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::fs;

    use covey_types::Name;

    use super::*;

    #[test]
    fn sent_folders_are_listed_with_their_hazards() {
        let folder = tempfile::tempdir().unwrap();
        fs::write(folder.path().join(".env"), "").unwrap();
        let path = folder.path().display().to_string();
        let folders = only_folders(&[path.clone(), format!("{path}/.env")]);

        let lines = describe(&spec(&["node"]), &folders);

        let [list, warning] = &*lines else { panic!("{lines:?}") };
        assert_eq!(*list, format!("folder of a: {path}"));
        assert!(warning.contains(".env is sent too"), "{warning}");
    }

    /// Tests run in the folder of the crate, which contains `src`.
    #[test]
    fn folder_in_the_command_is_named_unless_it_is_sent() {
        let spec = spec(&["serve", "src", ".", "/"]);

        assert_eq!(describe(&spec, &[]), ["the folder src is not sent; `--file src` sends it"]);
        assert_eq!(describe(&spec, &["./src".into()]), ["folder of a: ./src"]);
    }

    fn spec(words: &[&str]) -> AgentSpec {
        let command = words.iter().copied().map(str::to_owned).collect();
        let program = Program { command, ..Program::default() };
        AgentSpec::new(Name::new("a").unwrap(), Runtime::Program(program))
    }
}
