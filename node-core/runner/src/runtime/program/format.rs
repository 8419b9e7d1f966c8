//! Detection of executable file formats.
//!
//! If the kernel rejects a file, `execvp(3)` passes it to a shell, which would run the lines of
//! another language as commands. The format is therefore checked first.

use std::{
    fs::File,
    io::{self, Read as _},
    os::unix::fs::PermissionsExt as _,
    path::{Path, PathBuf},
};

/// Number of bytes at the start of a file that the kernel inspects (`BINPRM_BUF_SIZE`).
const HEAD_LEN: u64 = 256;

/// Returns the files in `folder` that `command` may name.
pub(crate) fn candidates(folder: &Path, command: &str) -> Vec<PathBuf> {
    vec![folder.join(command)]
}

/// Returns `true` for a file whose mode permits its execution.
pub(crate) fn may_execute(path: &Path) -> bool {
    path.metadata().is_ok_and(|file| file.is_file() && file.permissions().mode() & 0o111 != 0)
}

/// Returns why the system cannot execute a file, and the remedy; `None` if the file is executable.
/// `name` appears in the message.
pub(crate) fn refusal(path: &Path, name: &str) -> Option<String> {
    // An unreadable file is accepted: it may be an execute-only binary, and cannot be a working
    // script.
    let head = head(path).ok()?;
    if let Some(line) = head.strip_prefix(b"#!") {
        let line = line.split(|byte| *byte == b'\n').next().unwrap_or_default();
        if line.ends_with(b"\r") {
            return Some(format!(
                "its first line ends with a carriage return (\\r), as lines do on Windows (CRLF): \
                 convert the file, as with `dos2unix {name}`"
            ));
        }
        let line = String::from_utf8_lossy(line);
        let interpreter = line.split_ascii_whitespace().next().unwrap_or_default();
        let is_missing = !Path::new(interpreter).exists();
        return is_missing.then(|| {
            format!("its first line names the interpreter {interpreter:?}, which is missing here")
        });
    }
    if is_native(&head) || is_registered(path, &head) {
        return None;
    }
    let os = std::env::consts::OS;
    let arch = std::env::consts::ARCH;
    Some(if head.contains(&0) {
        format!("it is no program for {os} on {arch}")
    } else {
        format!(
            "the system cannot execute it: name its interpreter, as in `python3 {name}`, or begin \
             it with a line such as `#!/usr/bin/env python3`"
        )
    })
}

fn head(path: &Path) -> io::Result<Vec<u8>> {
    let mut head = Vec::new();
    File::open(path)?.take(HEAD_LEN).read_to_end(&mut head)?;
    Ok(head)
}

/// Returns `true` if a file is built for this machine: for the class and machine of this executable
/// (`elf(5)`), or for its 32-bit variant, which 64-bit kernels also run.
#[cfg(target_os = "linux")]
fn is_native(file: &[u8]) -> bool {
    /// ELF machine codes of Intel 80386 and of 32-bit ARM.
    const MACHINES_32_BIT: [[u8; 2]; 2] = [[3, 0], [40, 0]];

    let class_and_machine =
        |head: &[u8]| Some((*head.get(4)?, <[u8; 2]>::try_from(head.get(18..20)?).ok()?));
    let own_head = head(Path::new("/proc/self/exe")).unwrap_or_default();
    let machine_32_bit =
        if cfg!(target_arch = "x86_64") { MACHINES_32_BIT[0] } else { MACHINES_32_BIT[1] };
    file.starts_with(b"\x7fELF")
        && (class_and_machine(file) == class_and_machine(&own_head)
            || class_and_machine(file) == Some((1, machine_32_bit)))
}

/// Returns `true` for Mach-O files, of 64 bits or of several architectures.
#[cfg(not(target_os = "linux"))]
fn is_native(file: &[u8]) -> bool {
    file.starts_with(&[0xcf, 0xfa, 0xed, 0xfe]) || file.starts_with(&[0xca, 0xfe, 0xba, 0xbe])
}

/// Returns `true` if an interpreter is registered for a file (`binfmt_misc`), as for emulators.
fn is_registered(path: &Path, head: &[u8]) -> bool {
    let formats = std::fs::read_dir("/proc/sys/fs/binfmt_misc").into_iter().flatten().flatten();
    let mut formats = formats.filter_map(|format| std::fs::read_to_string(format.path()).ok());
    formats.any(|format| matches_format(&format, path, head))
}

/// Returns `true` if a file matches `format`, which is the text of an entry in `binfmt_misc`.
fn matches_format(format: &str, path: &Path, head: &[u8]) -> bool {
    let field = |name: &str| format.lines().find_map(|line| line.strip_prefix(name));
    let bytes = |name: &str| -> Option<Vec<u8>> {
        let digits = field(name)?.as_bytes().chunks(2).map(str::from_utf8);
        digits.map(|pair| u8::from_str_radix(pair.ok()?, 16).ok()).collect()
    };
    if !format.starts_with("enabled") {
        return false;
    }
    if let Some(extension) = field("extension .") {
        return path.extension().is_some_and(|actual| actual == extension);
    }
    let (Some(offset), Some(magic)) = (field("offset "), bytes("magic ")) else { return false };
    let mask = bytes("mask ").unwrap_or_else(|| vec![0xff; magic.len()]);
    let file_bytes =
        offset.parse().ok().and_then(|offset: usize| head.get(offset..)).unwrap_or_default();
    let byte_matches =
        |((file_bytes, magic), mask): ((&u8, &u8), &u8)| file_bytes & mask == magic & mask;
    file_bytes.len() >= magic.len() && file_bytes.iter().zip(&magic).zip(&mask).all(byte_matches)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn system_executes_programs_and_scripts_that_name_their_interpreter() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("f.py");
        let refusal_for = |contents: &[u8]| {
            std::fs::write(&path, contents).unwrap();
            refusal(&path, "f.py").unwrap_or_default()
        };

        assert_eq!(refusal(Path::new("/bin/sh"), "sh"), None);
        assert_eq!(refusal_for(b"#! /bin/sh -e\nexit"), "");
        assert!(
            refusal_for(b"#!/no/such/python\n").contains("\"/no/such/python\", which is missing")
        );
        assert!(refusal_for(b"#!/bin/sh\r\nexit\r\n").contains("carriage return"));
        assert!(refusal_for(b"import sys\n").contains("`python3 f.py`"));
        assert!(refusal_for(b"").contains("`python3 f.py`"));
        let foreign_elf = [b"\x7fELF\x02\x01\x01".as_slice(), &[0; 11], &[0xf3, 0]].concat();
        assert!(refusal_for(&foreign_elf).contains("no program for"));
    }

    #[test]
    fn registered_formats_are_detected_by_extension_or_magic() {
        let qemu = "enabled\ninterpreter /usr/bin/qemu\nflags: OCF\noffset 0\nmagic 7f454c46020100\n\
                    mask ffffffffffff00\n";
        let path = Path::new("a.jar");

        assert!(matches_format(qemu, path, b"\x7fELF\x02\x01\x09\x00"));
        assert!(!matches_format(qemu, path, b"\x7fELF\x01\x01\x09\x00"));
        assert!(!matches_format(
            &qemu.replace("enabled", "disabled"),
            path,
            b"\x7fELF\x02\x01\x09\x00"
        ));
        assert!(matches_format("enabled\ninterpreter /usr/bin/jexec\nextension .jar\n", path, b""));
        assert!(!matches_format("enabled\n", path, b"any"));
    }
}
