//! Links what a `covey` with a static glibc would otherwise lack, and packs its relocations.

use std::{env, io, path, process::Command};

const RESOLVER: &str = "static_resolver.c";
/// Function of glibc with which `posix_spawn(3)` starts a program in another working folder.
const SPAWN_IN_FOLDER: &str = "posix_spawn_file_actions_addchdir_np";

/// Passes the arguments for a static program to the linker.
pub(crate) fn configure() -> io::Result<()> {
    println!("cargo::rerun-if-changed={RESOLVER}");
    let contains = |name: &str, part: &str| env::var(name).is_ok_and(|text| text.contains(part));
    if contains("TARGET", "-linux-gnu") && contains("CARGO_CFG_TARGET_FEATURE", "crt-static") {
        // Rust links through the C compiler, which also accepts source files.
        println!("cargo::rustc-link-arg-bins={}", path::absolute(RESOLVER)?.display());

        // Rust refers to this function weakly, which does not pull it out of a static library.
        // Without it, each start of a program or a job would `fork(2)` the whole node.
        println!("cargo::rustc-link-arg-bins=-Wl,--undefined={SPAWN_IN_FOLDER}");

        // Saves 2.6 MB. The program for ARM64 has a fixed address, and thus nothing to pack.
        if contains("TARGET", "x86_64") && glibc_reads_packed_relocations() {
            println!("cargo::rustc-link-arg-bins=-Wl,-z,pack-relative-relocs");
        }

        // A call on ARM64 reaches 128 MiB, and a debug build has more code. GNU ld doesn't extend
        // the calls of functions that glibc selects at run time, such as `memcpy`.
        if contains("TARGET", "aarch64") && contains("PROFILE", "debug") {
            link_with_lld()?;
        }
    }
    Ok(())
}

/// Selects the LLD that comes with Rust.
fn link_with_lld() -> io::Result<()> {
    let rustc = env::var("RUSTC").map_err(io::Error::other)?;
    let output = Command::new(rustc).args(["--print", "target-libdir"]).output()?;
    let host_libraries = String::from_utf8_lossy(&output.stdout);

    println!("cargo::rustc-link-arg-bins=-B{}/../bin/gcc-ld", host_libraries.trim());
    println!("cargo::rustc-link-arg-bins=-fuse-ld=lld");
    Ok(())
}

/// Returns `true` if this computer has glibc 2.36 or later, which supports `DT_RELR`.
fn glibc_reads_packed_relocations() -> bool {
    let Ok(output) = Command::new("getconf").arg("GNU_LIBC_VERSION").output() else {
        return false;
    };

    let version = String::from_utf8_lossy(&output.stdout);
    let minor = version.trim().trim_start_matches("glibc 2.").parse::<u32>();
    minor.is_ok_and(|minor| minor >= 36)
}
