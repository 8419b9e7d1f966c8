//! `cargo xtask bindings`: writes the TypeScript types of all commands for the panel.
//!
//! The generator needs a second build of Covey's crates, which takes minutes. So the file ends with
//! a checksum of itself and of the Rust declarations that it was made from, and the lint compares
//! only that. The checksum is taken from the source text, so `deep` also runs the generator.

use std::fs;

use crate::{
    files, places,
    shell::{Failure, cargo, cmd, io_failure, print_line, read},
};

const FILE: &str = "ui/src/lib/ipc/bindings.ts";
/// Start of the last line of the file.
const CHECKSUM: &str = "// Checksum of this file and its sources: ";

/// Generates the file.
pub(crate) fn write() -> Result<(), Failure> {
    let path = places::root().join(FILE);
    fs::write(&path, generate()?).map_err(|source| io_failure(&path, source))?;

    print_line(&format!("Wrote {FILE}."));
    Ok(())
}

/// Checks that neither the file nor its sources have changed since it was generated.
pub(crate) fn check_checksum() -> Result<(), Failure> {
    let committed = read(&places::root().join(FILE))?;
    let body = committed.split(CHECKSUM).next().unwrap_or_default();
    compare_with(&with_checksum(body)?)
}

/// Checks that the generator reproduces the file.
pub(crate) fn check_generated() -> Result<(), Failure> {
    compare_with(&generate()?)
}

fn compare_with(expected: &str) -> Result<(), Failure> {
    if read(&places::root().join(FILE))?.lines().eq(expected.lines()) {
        return Ok(());
    }

    let lines = vec![format!("{FILE} is not current; run `cargo xtask bindings`")];
    Err(Failure::Findings { check: "bindings", lines })
}

fn generate() -> Result<String, Failure> {
    // With all crates selected, the libraries get the same features as in `run`, and are reused.
    cargo()
        .words("build --workspace --bin covey-bindings --features covey-extensions/typescript")
        .run()?;
    with_checksum(&cmd(&places::program("covey-bindings").to_string_lossy()).read()?)
}

fn with_checksum(body: &str) -> Result<String, Failure> {
    let body = body.trim_end();

    // A sum doesn't depend on the order, so a declaration can move without changing it.
    let mut sum = hash(body);
    for path in files::below(&places::root().join("node-core"), ".rs")? {
        for item in items(&read(&path)?).iter().filter(|item| is_source(item)) {
            sum = sum.wrapping_add(hash(item));
        }
    }

    Ok(format!("{body}\n\n{CHECKSUM}{sum:016x}\n"))
}

/// Splits formatted Rust code into its top-level items, each with its comments and attributes.
fn items(code: &str) -> Vec<String> {
    let mut items = Vec::new();
    let mut item = String::new();
    for line in code.lines() {
        if item.ends_with("\n\n") && !line.starts_with(' ') {
            items.push(std::mem::take(&mut item));
        }
        item.extend([line, "\n"]);
    }

    items.push(item);
    items
}

/// Returns `true` for a type that derives `TS`, and for a call of a macro, which may declare one.
fn is_source(item: &str) -> bool {
    let derives_ts = item.contains("#[derive(") && (item.contains("TS)") || item.contains("TS,"));
    derives_ts
        || item
            .lines()
            .any(|line| !line.starts_with(' ') && line.ends_with("! {"))
}

/// Returns the FNV-1a hash of `text` without its white space. Unlike the hashes of the standard
/// library, it is the same in every version of Rust.
fn hash(text: &str) -> u64 {
    let mut hash: u64 = 0xcbf2_9ce4_8422_2325;
    for byte in text.bytes().filter(|byte| !byte.is_ascii_whitespace()) {
        hash = (hash ^ u64::from(byte)).wrapping_mul(0x0100_0000_01b3);
    }

    hash
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn declarations_are_sources_and_functions_are_not() {
        let request = "/// Doc.\n#[derive(TS)]\nstruct Ping {\n    a: u8,\n\n    b: u8,\n}\n\n";
        let handler = "fn ping() {\n    select! {\n    }\n}\n\n";
        let table = "crate::commands! {\n    \"ping\";\n}\n";

        let mut sources = items(&[request, handler, table].concat());
        sources.retain(|item| is_source(item));

        assert_eq!(sources, [request, table]);
    }
}
