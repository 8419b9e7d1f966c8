//! Uploads the files, the standard input and long commands of jobs to the node's content store, as
//! tar archives.

use std::{
    collections::BTreeMap,
    ffi::{OsStr, OsString},
    fs::{self, File, Metadata},
    io::{self, ErrorKind, Read as _, Seek as _},
    path::{Component, Path, PathBuf},
    time::Duration,
};

use covey_types::{ContentId, job::JobSpec};
use tar::{Builder, Header};
use tokio::{task::spawn_blocking, time::timeout};

use crate::{CliError, CliResult, client::Client, out::Out};

/// Time after which the command prints that it waits for the end of standard input.
const INPUT_NOTE_DELAY: Duration = Duration::from_secs(1);
/// Maximum size in bytes of the command in a specification, as JSON. This is half the limit for the
/// parameters of a task.
const MAX_COMMAND_LEN: usize = 16 << 10;

/// Uploads files and folders to the node; returns `None` if `paths` is empty.
pub(crate) async fn send(client: &Client, paths: Vec<PathBuf>) -> CliResult<Option<ContentId>> {
    if paths.is_empty() {
        return Ok(None);
    }
    let mut names = BTreeMap::new();
    for path in &paths {
        let read_error =
            |error| CliError::Usage(format!("cannot read {}: {error}", path.display()));
        fs::metadata(path).map_err(read_error)?;
        if let Some(earlier) =
            names.insert(sent_name(path), path).filter(|earlier| *earlier != path)
        {
            let first_path = earlier.display();
            let second_path = path.display();
            return Err(CliError::Usage(format!(
                "{first_path} and {second_path} would have one name in the job"
            )));
        }
    }
    let upload =
        client.store_files(move |archive| paths.iter().try_for_each(|path| add(archive, path)));
    Ok(Some(upload.await?.id))
}

/// Sends standard input to the node, if it is a pipe or a file with any content.
pub(super) async fn send_input(client: &Client, out: &Out) -> CliResult<Option<ContentId>> {
    if !has_input() {
        return Ok(None);
    }
    let mut read_task = spawn_blocking(|| {
        // Buffer the input in a file, because the tar header needs its length in advance.
        let mut file = tempfile::tempfile()?;
        let length = io::copy(&mut io::stdin().lock(), &mut file)?;
        file.rewind()?;
        Ok((file, length))
    });
    let result = match timeout(INPUT_NOTE_DELAY, &mut read_task).await {
        Ok(result) => result,
        Err(_) => {
            out.note("waiting for the end of standard input; `-n` sends none ...");
            read_task.await
        }
    };
    let read_error = |source| CliError::Io { what: "read standard input", source };
    let (file, length): (File, u64) =
        result.map_err(io::Error::other).flatten().map_err(read_error)?;
    if length == 0 {
        return Ok(None);
    }
    let upload = client.store_files(move |archive| {
        let mut header = Header::new_gnu();
        header.set_mode(0o600);
        header.set_size(length);
        archive.append_data(&mut header, "stdin", file)
    });
    Ok(Some(upload.await?.id))
}

/// Returns `base_spec` with the command `words`.
///
/// The first word that exceeds `MAX_COMMAND_LEN` or is not UTF-8, and all words after it, are
/// uploaded to the node as a file instead.
pub(super) async fn with_command(
    client: &Client,
    words: &[OsString],
    base_spec: JobSpec,
) -> CliResult<JobSpec> {
    let mut size = 0;
    let inline_words = words.iter().map_while(|word| {
        let word = word.to_str()?;
        size += serde_json::Value::from(word).to_string().len() + 1;
        (size <= MAX_COMMAND_LEN).then(|| word.to_owned())
    });
    let command: Vec<String> = inline_words.collect();
    if command.is_empty() {
        return Err(CliError::Usage("the name of the program is too long, or no UTF-8".to_owned()));
    }
    let rest = words.iter().skip(command.len());
    let rest: Vec<u8> = rest.flat_map(|word| [word.as_encoded_bytes(), b"\0"].concat()).collect();
    if rest.is_empty() {
        return Ok(JobSpec { command, ..base_spec });
    }
    let upload = client.store_files(move |archive| {
        let mut header = Header::new_gnu();
        header.set_mode(0o600);
        header.set_size(rest.len() as u64);
        archive.append_data(&mut header, JobSpec::ARGUMENTS_FILE, &*rest)
    });
    Ok(JobSpec { command, arguments: Some(upload.await?.id), ..base_spec })
}

/// Adds a file, or a folder with everything in it. Links in the folder are not followed, because
/// they may be dangling or form a cycle.
fn add(archive: &mut Builder<impl io::Write>, path: &Path) -> io::Result<()> {
    archive.follow_symlinks(false);
    add_entry(archive, path, &fs::metadata(path)?, &sent_name(path))
}

/// Adds a file, folder or link under the path `name`. Sockets, pipes and devices are left out, and so are
/// files in a folder that vanish meanwhile.
fn add_entry(
    archive: &mut Builder<impl io::Write>,
    path: &Path,
    metadata: &Metadata,
    name: &Path,
) -> io::Result<()> {
    let with_path =
        |error: io::Error| io::Error::new(error.kind(), format!("{}: {error}", path.display()));
    if metadata.is_symlink() {
        archive.append_path_with_name(path, name)?;
    } else if metadata.is_file() {
        let mut file = File::open(path).map_err(with_path)?;
        let mut header = Header::new_gnu();
        header.set_metadata(metadata);
        // Read exactly the length that the header states: the file may grow meanwhile, like a log.
        archive
            .append_data(&mut header, name, file.by_ref().take(metadata.len()))
            .map_err(with_path)?;
        if file.stream_position()? < metadata.len() {
            return Err(with_path(io::Error::other("the file became shorter while it was read")));
        }
    } else if metadata.is_dir() {
        if name != Path::new("") {
            archive.append_dir(name, path)?;
        }
        for entry in fs::read_dir(path).map_err(with_path)? {
            let entry = entry.map_err(with_path)?;
            let path = entry.path();
            let name = name.join(entry.file_name());
            let entry_metadata = entry.metadata();
            match entry_metadata
                .and_then(|entry_metadata| add_entry(archive, &path, &entry_metadata, &name))
            {
                Err(error) if error.kind() == ErrorKind::NotFound => {}
                result => result?,
            }
        }
    }
    Ok(())
}

/// Returns the path of a sent file in the folder of its job. A path within the current folder stays
/// the same; any other path is reduced to its file name.
pub(super) fn sent_name(path: &Path) -> PathBuf {
    if is_inside(path) {
        return path.components().filter(|part| *part != Component::CurDir).collect();
    }
    path.file_name().map(OsStr::to_owned).unwrap_or_default().into()
}

/// Returns `true` for a path that stays in the current folder.
pub(super) fn is_inside(path: &Path) -> bool {
    path.components().all(|part| matches!(part, Component::Normal(_) | Component::CurDir))
}

/// Returns `true` if standard input is a pipe or a file, and no terminal or device.
#[cfg(unix)]
fn has_input() -> bool {
    use std::os::{fd::AsFd as _, unix::fs::FileTypeExt as _};

    let input = io::stdin().as_fd().try_clone_to_owned().map(File::from);
    let kind = input.and_then(|input| Ok(input.metadata()?.file_type()));
    kind.is_ok_and(|kind| kind.is_fifo() || kind.is_file() || kind.is_socket())
}

/// Returns `true` if standard input is not a terminal.
#[cfg(not(unix))]
fn has_input() -> bool {
    !io::IsTerminal::is_terminal(&io::stdin())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_in_the_current_folder_stay_the_same() {
        for (path, name) in [("./a/b.png", "a/b.png"), ("/srv/c.png", "c.png"), ("../d", "d")] {
            assert_eq!(sent_name(Path::new(path)), Path::new(name));
        }
    }

    #[cfg(unix)]
    #[test]
    fn links_in_a_sent_folder_stay_links() {
        use std::os::unix::fs::symlink;

        let folder = tempfile::tempdir().unwrap();
        let target = folder.path().join("target");
        fs::create_dir(&target).unwrap();
        fs::write(target.join("file"), "text").unwrap();
        for (name, to) in [("itself", "."), ("nowhere", "missing")] {
            symlink(to, target.join(name)).unwrap();
        }
        symlink("target", folder.path().join("sent")).unwrap();
        let mut archive = Builder::new(Vec::new());

        add(&mut archive, &folder.path().join("sent")).unwrap();
        add(&mut archive, &folder.path().join("sent/file")).unwrap();

        let archive = archive.into_inner().unwrap();
        let mut archive = tar::Archive::new(&archive[..]);
        let mut entry_types = BTreeMap::new();
        for entry in archive.entries().unwrap() {
            let entry = entry.unwrap();
            entry_types.insert(entry.path().unwrap().into_owned(), entry.header().entry_type());
        }
        let file = tar::EntryType::Regular;
        let link = tar::EntryType::Symlink;
        let expected = [
            ("file", file),
            ("sent", tar::EntryType::Directory),
            ("sent/file", file),
            ("sent/itself", link),
            ("sent/nowhere", link),
        ];
        let expected = expected.map(|(name, kind)| (PathBuf::from(name), kind));
        assert_eq!(entry_types, BTreeMap::from(expected));
    }

    #[cfg(unix)]
    #[test]
    fn sockets_in_a_sent_folder_are_left_out() {
        let folder = tempfile::tempdir().unwrap();
        let _socket = std::os::unix::net::UnixListener::bind(folder.path().join("socket")).unwrap();
        let mut archive = Builder::new(Vec::new());

        add(&mut archive, folder.path()).unwrap();

        let archive = archive.into_inner().unwrap();
        assert_eq!(tar::Archive::new(&archive[..]).entries().unwrap().count(), 1);
    }

    #[test]
    fn file_that_changes_meanwhile_does_not_damage_the_archive() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("log");
        fs::write(&path, [7; 100]).unwrap();
        let metadata = fs::metadata(&path).unwrap();
        let mut archive = Builder::new(Vec::new());
        let mut add = |length: usize, name: &str| {
            fs::write(&path, vec![7; length]).unwrap();
            add_entry(&mut archive, &path, &metadata, Path::new(name))
        };

        add(5_000, "longer").unwrap();
        add(100, "same").unwrap();
        assert!(add(99, "shorter").is_err());

        let archive = archive.into_inner().unwrap();
        let mut archive = tar::Archive::new(&archive[..]);
        let entries = archive.entries().unwrap().take(2);
        let names: Vec<PathBuf> =
            entries.map(|entry| entry.unwrap().path().unwrap().into_owned()).collect();
        assert_eq!(names, [Path::new("longer"), Path::new("same")]);
    }
}
