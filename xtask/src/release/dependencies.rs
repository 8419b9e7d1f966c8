//! List of all code of other projects in the release's programs, with versions and licences.
//!
//! The list lets a reader check a release against a security advisory. So it also names the C
//! libraries inside crates, and the C library that the static programs contain.

use std::collections::{BTreeMap, BTreeSet};

use crate::{
    bundle::{
        DESKTOP_PACKAGES,
        debian::Package,
        headless::Architecture,
        notices::{self, Dependency},
    },
    cross,
    shell::{Failure, cargo, cmd, read},
};

const HEADER: &str = "kind\tname\tversion\tlicence\tpackages\n";

/// C library whose source code a crate contains. The crate's licence covers it, unless stated.
#[derive(Debug)]
struct Bundled {
    crate_name: &'static str,
    name: &'static str,
    licence: Option<&'static str>,
    /// Header file in the crate, and its macros that make up the version.
    header: &'static str,
    macros: &'static [&'static str],
}

const BUNDLED: [Bundled; 4] = [
    Bundled {
        crate_name: "aws-lc-sys",
        name: "AWS-LC",
        licence: None,
        header: "aws-lc/include/openssl/base.h",
        macros: &["AWSLC_VERSION_NUMBER_STRING"],
    },
    Bundled {
        crate_name: "libmimalloc-sys",
        name: "mimalloc",
        licence: None,
        header: "mimalloc/include/mimalloc.h",
        macros: &["MI_MALLOC_VERSION"],
    },
    Bundled {
        crate_name: "libsqlite3-sys",
        name: "SQLite",
        licence: Some("blessing"),
        header: "sqlite3/sqlite3.h",
        macros: &["SQLITE_VERSION"],
    },
    Bundled {
        crate_name: "zstd-sys",
        name: "Zstandard",
        licence: None,
        header: "zstd/lib/zstd.h",
        macros: &["ZSTD_VERSION_MAJOR", "ZSTD_VERSION_MINOR", "ZSTD_VERSION_RELEASE"],
    },
];

/// Crates whose C code has no version apart from the crate's.
const OWN_C_CODE: [&str; 2] = ["blake3", "ring"];

/// Returns the list, with one line for each dependency and tabs between its fields.
///
/// # Errors
///
/// Also if a crate compiles C code that this module does not know.
pub(super) fn list() -> Result<String, Failure> {
    let mut packages_by_row = BTreeMap::<String, BTreeSet<String>>::new();
    for (package, crates, architecture) in [
        (Package::DESKTOP, DESKTOP_PACKAGES, Architecture::Amd64),
        (Package::HEADLESS, cross::PACKAGES, Architecture::Amd64),
        (Package::HEADLESS, cross::PACKAGES, Architecture::Arm64),
    ] {
        let mut rows = source_rows(crates, &architecture.triple())?;
        if package == Package::HEADLESS {
            rows.extend(static_rows(architecture)?);
        }

        let label = format!("{package}:{}", architecture.debian_name());
        for row in rows {
            packages_by_row.entry(row).or_default().insert(label.clone());
        }
    }

    let mut text = HEADER.to_owned();
    for (row, packages) in packages_by_row {
        text.extend([&row, "\t", &Vec::from_iter(packages).join(" "), "\n"]);
    }

    Ok(text)
}

/// Returns the rows of all that is compiled from source into `crates` and the panel.
pub(crate) fn source_rows(crates: &str, triple: &str) -> Result<Vec<String>, Failure> {
    let compiler = cmd("rustc").arg("--version").read()?;
    let rust_version = compiler.split(' ').nth(1).unwrap_or_default();
    let mut rows = vec![row("rust", "std", rust_version, "MIT OR Apache-2.0")];

    let users_of_cc = cargo()
        .words("tree --locked --invert cc --depth 1 --edges normal,build --prefix none --target")
        .arg(triple)
        .words(crates)
        .read()?;

    for dependency in notices::dependencies(crates, triple)? {
        let Dependency { kind, name, version, licence, .. } = &dependency;
        rows.push(row(kind, name, version, licence));

        let compiles_c = users_of_cc.lines().any(|line| line == format!("{name} v{version}"));
        if compiles_c && !OWN_C_CODE.contains(&name.as_str()) {
            rows.push(bundled_row(&dependency)?);
        }
    }

    Ok(rows)
}

/// Returns the row of the C library in a crate.
fn bundled_row(dependency: &Dependency) -> Result<String, Failure> {
    let unknown = || {
        let name = &dependency.name;
        Failure::Missing(format!("describe the C code of the crate {name} in {}", file!()))
    };
    let library = BUNDLED
        .iter()
        .find(|library| library.crate_name == dependency.name)
        .ok_or_else(unknown)?;

    let header = read(&dependency.folder.join(library.header))?;
    let mut parts = Vec::new();
    for name in library.macros {
        parts.push(macro_value(&header, name).ok_or_else(unknown)?);
    }

    let licence = library.licence.unwrap_or(&dependency.licence);
    Ok(row("c", library.name, &dotted_version(&parts), licence))
}

/// Joins the parts of a version. mimalloc has a single number, in which 30703 stands for 3.7.3.
fn dotted_version(parts: &[&str]) -> String {
    let version = parts.join(".");
    match version.parse::<u32>() {
        Ok(number) => format!("{}.{}.{}", number / 10_000, number / 100 % 100, number % 100),
        Err(_) => version,
    }
}

/// Returns the value of `#define NAME VALUE`, without quotes.
fn macro_value<'a>(header: &'a str, name: &str) -> Option<&'a str> {
    let (_, rest) = header.split_once(&format!("#define {name} "))?;
    Some(rest.split_whitespace().next()?.trim_matches('"'))
}

/// Returns the rows of the system's libraries that a static program contains. Their versions are
/// those of this computer's packages, whose sources the distribution keeps.
fn static_rows(architecture: Architecture) -> Result<[String; 2], Failure> {
    let glibc_package = match architecture {
        Architecture::Amd64 => "libc6-dev:amd64",
        Architecture::Arm64 => "libc6-dev-arm64-cross",
    };
    let glibc = cmd("dpkg-query").args(&["-Wf", "${Version}", glibc_package]).read()?;
    let compiler = format!("{}-linux-gnu-gcc", architecture.machine());
    let gcc = cmd(&compiler).arg("-dumpfullversion").read()?;

    Ok([
        row("c", "glibc", &glibc, "LGPL-2.1-or-later"),
        row("c", "libgcc", gcc.trim(), "GPL-3.0-or-later WITH GCC-exception-3.1"),
    ])
}

fn row(kind: &str, name: &str, version: &str, licence: &str) -> String {
    [kind, name, version, licence].join("\t")
}
