//! Links `static_resolver.c` into a `covey` with a static glibc, and packs its relocations.

use std::{env, io, path, process::Command};

const RESOLVER: &str = "static_resolver.c";

fn main() -> io::Result<()> {
    println!("cargo::rerun-if-changed={RESOLVER}");
    let contains = |name: &str, part: &str| env::var(name).is_ok_and(|text| text.contains(part));
    if contains("TARGET", "-linux-gnu") && contains("CARGO_CFG_TARGET_FEATURE", "crt-static") {
        // Rust links through the C compiler, which also accepts source files.
        println!("cargo::rustc-link-arg-bins={}", path::absolute(RESOLVER)?.display());

        // Saves 2.6 MB. The program for ARM64 has a fixed address, and thus nothing to pack.
        if contains("TARGET", "x86_64") && glibc_reads_packed_relocations() {
            println!("cargo::rustc-link-arg-bins=-Wl,-z,pack-relative-relocs");
        }
    }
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
