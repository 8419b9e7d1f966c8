//! Detection of executable files on Windows, where the extension marks a program.
//!
//! A specification often comes from a Unix computer, and names its command without an extension.
//! This module finds the file that such a command means.

use std::{
    env,
    path::{Path, PathBuf},
};

/// Extensions that `CreateProcess` executes. `PATHEXT` lists others, which need a shell.
const EXTENSIONS: [&str; 4] = ["com", "exe", "bat", "cmd"];
/// Windows programs that share only their name with a Unix program: `convert` changes a file
/// system, and `bash` starts a virtual machine. A command must include the extension to run them.
const HOMONYMS: [&str; 7] = ["bash", "convert", "expand", "find", "ping", "sort", "timeout"];

/// Returns the files in `folder` that `command` may name, in the order of `PATHEXT`.
pub(crate) fn candidates(folder: &Path, command: &str) -> Vec<PathBuf> {
    if has_program_extension(Path::new(command)) {
        return vec![folder.join(command)];
    }
    if is_impostor(folder, command) {
        return Vec::new();
    }

    let listed = env::var("PATHEXT")
        .unwrap_or_else(|_| EXTENSIONS.join(";"))
        .to_lowercase();
    let mut paths: Vec<PathBuf> = listed
        .split(';')
        .map(|extension| extension.trim_start_matches('.'))
        .filter(|extension| EXTENSIONS.contains(extension))
        .map(|extension| folder.join(format!("{command}.{extension}")))
        .collect();

    // Most installers of Python 3 provide only `python.exe`.
    if command == "python3" {
        paths.push(folder.join("python.exe"));
    }
    paths
}

/// Returns `true` if `folder` belongs to Windows, and its `command` is not the program that a
/// person means by that name.
fn is_impostor(folder: &Path, command: &str) -> bool {
    let Some(name) = folder.file_name() else { return false };
    if !name.eq_ignore_ascii_case("System32") && !name.eq_ignore_ascii_case("WindowsApps") {
        return false;
    }

    // Windows ships `python` stubs that only open the Microsoft Store. A real installation from the
    // Store also puts `pip.exe` here, which tells the two apart.
    let is_advertisement = command.starts_with("python") && !folder.join("pip.exe").exists();
    HOMONYMS.contains(&command) || is_advertisement
}

/// Returns `true` for every file, because files have no modes.
pub(crate) fn may_execute(path: &Path) -> bool {
    path.is_file()
}

/// Returns why the system cannot execute a file, and the remedy; `None` if the file is executable.
pub(crate) fn refusal(path: &Path, name: &str) -> Option<String> {
    if has_program_extension(path) {
        return None;
    }
    Some(format!("Windows cannot execute it: name its interpreter, as in `python3 {name}`"))
}

fn has_program_extension(path: &Path) -> bool {
    let Some(extension) = path.extension() else {
        return false;
    };
    EXTENSIONS.iter().any(|known| extension.eq_ignore_ascii_case(known))
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;
    use crate::runtime::program::files::find;

    #[test]
    fn command_of_unix_finds_its_counterpart_and_no_impostor() {
        let root = tempfile::tempdir().unwrap();
        let folders = ["system32", "WindowsApps", "bin"].map(|name| root.path().join(name));
        folders.iter().for_each(|folder| fs::create_dir(folder).unwrap());
        let files = "system32/sort.exe WindowsApps/python3.exe bin/python.exe bin/npx bin/npx.cmd";
        files
            .split(' ')
            .for_each(|file| fs::write(root.path().join(file), "").unwrap());
        let search_path = env::join_paths(folders).unwrap();

        for (command, file) in [
            ("npx", Some("bin/npx.cmd")),
            (r"bin\npx", Some("bin/npx.cmd")),
            ("python3", Some("bin/python.exe")),
            ("sort", None),
            ("sort.exe", Some("system32/sort.exe")),
        ] {
            let program = find(root.path(), command, None, Some(&search_path)).ok();

            assert_eq!(program, file.map(|file| root.path().join(file)), "{command}");
        }
    }
}
