//! Detection of executable file formats.
//!
//! If the kernel rejects a file, `execvp(3)` passes it to a shell, which would run the lines of
//! another language as commands. The format is therefore checked first.

use std::{
    fs::File,
    io::{self, Read as _},
    path::Path,
};

/// Bytes that the kernel inspects (`BINPRM_BUF_SIZE`).
const HEAD: u64 = 256;

/// Returns why the system cannot execute a file, and the remedy; `None` if the file is executable.
/// `name` appears in the message.
pub(crate) fn refusal(path: &Path, name: &str) -> Option<String> {
    // A program that is executable but not readable is not a script.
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
        let missing = !Path::new(interpreter).exists();
        return missing.then(|| {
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
    File::open(path)?.take(HEAD).read_to_end(&mut head)?;
    Ok(head)
}

/// Returns `true` if a file is built for this machine: for the class and machine of this executable
/// (`elf(5)`), or for its 32-bit variant, which 64-bit kernels also run.
#[cfg(target_os = "linux")]
fn is_native(file: &[u8]) -> bool {
    /// Intel 80386 and ARM.
    const OF_32_BITS: [[u8; 2]; 2] = [[3, 0], [40, 0]];

    let kind = |head: &[u8]| Some((*head.get(4)?, <[u8; 2]>::try_from(head.get(18..20)?).ok()?));
    let own = head(Path::new("/proc/self/exe")).unwrap_or_default();
    let family = if cfg!(target_arch = "x86_64") { OF_32_BITS[0] } else { OF_32_BITS[1] };
    file.starts_with(b"\x7fELF") && (kind(file) == kind(&own) || kind(file) == Some((1, family)))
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
    formats.any(|format| is_of(&format, path, head))
}

/// Returns `true` if a file matches a format in the kernel's description.
fn is_of(format: &str, path: &Path, head: &[u8]) -> bool {
    let field = |name: &str| format.lines().find_map(|line| line.strip_prefix(name));
    let bytes = |name: &str| -> Option<Vec<u8>> {
        let digits = field(name)?.as_bytes().chunks(2).map(str::from_utf8);
        digits.map(|two| u8::from_str_radix(two.ok()?, 16).ok()).collect()
    };
    if !format.starts_with("enabled") {
        return false;
    }
    if let Some(extension) = field("extension .") {
        return path.extension().is_some_and(|own| own == extension);
    }
    let (Some(offset), Some(magic)) = (field("offset "), bytes("magic ")) else { return false };
    let mask = bytes("mask ").unwrap_or_else(|| vec![0xff; magic.len()]);
    let own = offset.parse().ok().and_then(|offset: usize| head.get(offset..)).unwrap_or_default();
    let alike = |((own, magic), mask): ((&u8, &u8), &u8)| own & mask == magic & mask;
    own.len() >= magic.len() && own.iter().zip(&magic).zip(&mask).all(alike)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn system_executes_programs_and_scripts_that_name_their_interpreter() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("f.py");
        let refused = |contents: &[u8]| {
            std::fs::write(&path, contents).unwrap();
            refusal(&path, "f.py").unwrap_or_default()
        };

        assert_eq!(refusal(Path::new("/bin/sh"), "sh"), None);
        assert_eq!(refused(b"#! /bin/sh -e\nexit"), "");
        assert!(refused(b"#!/no/such/python\n").contains("\"/no/such/python\", which is missing"));
        assert!(refused(b"#!/bin/sh\r\nexit\r\n").contains("carriage return"));
        assert!(refused(b"import sys\n").contains("`python3 f.py`"));
        assert!(refused(b"").contains("`python3 f.py`"));
        let foreign = [b"\x7fELF\x02\x01\x01".as_slice(), &[0; 11], &[0xf3, 0]].concat();
        assert!(refused(&foreign).contains("no program for"));
    }

    #[test]
    fn registered_formats_are_detected_by_extension_or_magic() {
        let qemu = "enabled\ninterpreter /usr/bin/qemu\nflags: OCF\noffset 0\nmagic 7f454c46020100\n\
                    mask ffffffffffff00\n";
        let path = Path::new("a.jar");

        assert!(is_of(qemu, path, b"\x7fELF\x02\x01\x09\x00"));
        assert!(!is_of(qemu, path, b"\x7fELF\x01\x01\x09\x00"));
        assert!(!is_of(&qemu.replace("enabled", "disabled"), path, b"\x7fELF\x02\x01\x09\x00"));
        assert!(is_of("enabled\ninterpreter /usr/bin/jexec\nextension .jar\n", path, b""));
        assert!(!is_of("enabled\n", path, b"any"));
    }
}
