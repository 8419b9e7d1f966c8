//! Links `static_resolver.c` into a `covey` with a static glibc.

use std::{env, io, path};

const RESOLVER: &str = "static_resolver.c";

fn main() -> io::Result<()> {
    println!("cargo::rerun-if-changed={RESOLVER}");
    let contains = |name: &str, part: &str| env::var(name).is_ok_and(|text| text.contains(part));
    if contains("TARGET", "-linux-gnu") && contains("CARGO_CFG_TARGET_FEATURE", "crt-static") {
        // Rust links through the C compiler, which also accepts source files.
        println!("cargo::rustc-link-arg-bins={}", path::absolute(RESOLVER)?.display());
    }
    Ok(())
}
