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

/// Returns the files in `folder` that `command` may refer to. Unlike on Windows, there is only one.
pub(crate) fn candidates(folder: &Path, command: &str) -> Vec<PathBuf> {
    vec![folder.join(command)]
}

/// Returns `true` for a file whose mode permits its execution.
pub(crate) fn may_execute(path: &Path) -> bool {
    path.metadata()
        .is_ok_and(|file| file.is_file() && file.permissions().mode() & 0o111 != 0)
}

/// Returns why the system cannot execute a file, and the remedy; `None` if the file is executable.
/// `name` appears in the message.
pub(crate) fn refusal(path: &Path, name: &str) -> Option<String> {
    // An unreadable file is accepted: it may be an execute-only binary, and cannot be a working
    // script.
    let head = head(path).ok()?;

    if let Some(script) = head.strip_prefix(b"#!") {
        return script_refusal(script, name);
    }
    if is_native(&head) || is_registered(path, &head) {
        return None;
    }

    // A zero byte tells a binary file from a script that lacks its `#!` line.
    if head.contains(&0) {
        let os = std::env::consts::OS;
        let arch = std::env::consts::ARCH;
        return Some(format!("it is not a program for {os} on {arch}"));
    }

    Some(format!(
        "the system cannot execute it: name its interpreter, as in `python3 {name}`, or begin it \
         with a line such as `#!/usr/bin/env python3`"
    ))
}

/// Returns why the interpreter of a script cannot be started. `script` begins after the `#!`.
fn script_refusal(script: &[u8], name: &str) -> Option<String> {
    let first_line = script.split(|byte| *byte == b'\n').next().unwrap_or_default();
    if first_line.ends_with(b"\r") {
        return Some(format!(
            "its first line ends with a carriage return (\\r), as lines do on Windows (CRLF): \
             convert the file, as with `dos2unix {name}`"
        ));
    }

    let text = String::from_utf8_lossy(first_line);
    let interpreter = text.split_ascii_whitespace().next().unwrap_or_default();
    if Path::new(interpreter).exists() {
        return None;
    }

    Some(format!("its first line names the interpreter {interpreter:?}, which is missing here"))
}

/// Reads the first `HEAD_LEN` bytes of a file.
fn head(path: &Path) -> io::Result<Vec<u8>> {
    let mut head = Vec::new();
    File::open(path)?.take(HEAD_LEN).read_to_end(&mut head)?;
    Ok(head)
}

/// Returns `true` for an ELF file that this machine can run. It must have the same architecture as
/// our own executable, or the matching 32-bit architecture, which 64-bit kernels also run.
#[cfg(target_os = "linux")]
fn is_native(file: &[u8]) -> bool {
    const CLASS_32_BIT: u8 = 1;
    const INTEL_80386: [u8; 2] = [3, 0];
    const ARM_32_BIT: [u8; 2] = [40, 0];

    if !file.starts_with(b"\x7fELF") {
        return false;
    }

    let own_head = head(Path::new("/proc/self/exe")).unwrap_or_default();
    let machine_32_bit = if cfg!(target_arch = "x86_64") {
        INTEL_80386
    } else {
        ARM_32_BIT
    };
    let target = class_and_machine(file);
    target == class_and_machine(&own_head) || target == Some((CLASS_32_BIT, machine_32_bit))
}

/// Returns the fields `EI_CLASS` and `e_machine` of an ELF header.
#[cfg(target_os = "linux")]
fn class_and_machine(head: &[u8]) -> Option<(u8, [u8; 2])> {
    let class = *head.get(4)?;
    let machine = <[u8; 2]>::try_from(head.get(18..20)?).ok()?;
    Some((class, machine))
}

/// Returns `true` for Mach-O files, of 64 bits or of several architectures.
#[cfg(not(target_os = "linux"))]
fn is_native(file: &[u8]) -> bool {
    file.starts_with(&[0xcf, 0xfa, 0xed, 0xfe]) || file.starts_with(&[0xca, 0xfe, 0xba, 0xbe])
}

/// Returns `true` if an interpreter is registered for a file (`binfmt_misc`), as for emulators.
fn is_registered(path: &Path, head: &[u8]) -> bool {
    let Ok(entries) = std::fs::read_dir("/proc/sys/fs/binfmt_misc") else {
        return false;
    };

    entries
        .flatten()
        .filter_map(|entry| std::fs::read_to_string(entry.path()).ok())
        .any(|format| matches_format(&format, path, head))
}

/// Returns `true` if a file matches `format`, which is the text of an entry in `binfmt_misc`.
fn matches_format(format: &str, path: &Path, head: &[u8]) -> bool {
    if !format.starts_with("enabled") {
        return false;
    }

    // An entry matches either by the extension, or by masked bytes at an offset.
    if let Some(extension) = field(format, "extension .") {
        return path.extension().is_some_and(|actual| actual == extension);
    }

    let Some(offset) = field(format, "offset ") else {
        return false;
    };
    let Some(magic) = hex_field(format, "magic ") else {
        return false;
    };
    let mask = hex_field(format, "mask ").unwrap_or_else(|| vec![0xff; magic.len()]);

    let file_bytes = offset
        .parse()
        .ok()
        .and_then(|start: usize| head.get(start..))
        .unwrap_or_default();
    if file_bytes.len() < magic.len() {
        return false;
    }

    let differing_bits = file_bytes
        .iter()
        .zip(&magic)
        .map(|(actual, expected)| actual ^ expected);
    differing_bits.zip(&mask).all(|(bits, mask)| bits & mask == 0)
}

/// Returns the rest of the line of `format` that starts with `prefix`.
fn field<'a>(format: &'a str, prefix: &str) -> Option<&'a str> {
    format.lines().find_map(|line| line.strip_prefix(prefix))
}

/// Decodes a [`field`] that consists of hexadecimal digits.
fn hex_field(format: &str, prefix: &str) -> Option<Vec<u8>> {
    let mut bytes = Vec::new();
    for pair in field(format, prefix)?.as_bytes().chunks(2) {
        let digits = str::from_utf8(pair).ok()?;
        bytes.push(u8::from_str_radix(digits, 16).ok()?);
    }
    Some(bytes)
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
        assert!(refusal_for(&foreign_elf).contains("not a program for"));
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
