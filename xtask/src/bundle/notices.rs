//! Licence notices of the crates and npm packages that the programs contain.
//!
//! Every package of Covey ships these notices in one file. They are collected from the sources of
//! the dependencies. `xtask` uses only the standard library, so it searches JSON as plain text.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::{Path, PathBuf},
};

use crate::{
    cross::Target,
    files, javascript, places,
    shell::{Failure, cargo, io_failure, read},
};

const FILE_NAME: &str = "THIRD-PARTY-NOTICES.txt";
const INTRODUCTION: &str = "\
Covey is built from the Rust standard library (MIT OR Apache-2.0) and the packages below.
Their source code is at https://crates.io/crates/NAME and https://www.npmjs.com/package/NAME.
";
const NO_NOTICE: &str = "These packages include no notice; the named licences apply.";
/// Parts of the names of files and folders with notices, in lower case.
const NOTICE_NAMES: [&str; 5] = ["license", "licence", "copying", "copyright", "notice"];

/// Parts of the programs for Windows that are not crates, each with the file of its notice.
const WINDOWS_NOTICES: [(&str, &str); 3] = [
    ("WebView2Loader.dll (BSD-3-Clause)", "packaging/windows/WebView2Loader-LICENSE.txt"),
    ("runtime of MinGW-w64", "/usr/share/doc/mingw-w64-common/copyright"),
    ("runtime of GCC", "/usr/share/doc/gcc-mingw-w64-base/copyright"),
];

/// Crate or npm package of another project that a program contains.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Dependency {
    /// `crate` or `npm`.
    pub(crate) kind: &'static str,
    pub(crate) name: String,
    pub(crate) version: String,
    pub(crate) licence: String,
    /// Folder of the source code.
    pub(crate) folder: PathBuf,
}

/// Returns the dependencies of the panel and of `packages` (arguments of cargo) on the target
/// `triple`.
pub(crate) fn dependencies(packages: &str, triple: &str) -> Result<BTreeSet<Dependency>, Failure> {
    javascript::install("ui")?;

    let mut dependencies = crates(packages, triple)?;
    dependencies.extend(npm_packages(&read(&places::root().join("ui/package-lock.json"))?));

    // A release lists the dependencies before its builds, but reads their notices only afterwards.
    for Dependency { folder, .. } in &dependencies {
        fs::metadata(folder).map_err(|source| io_failure(folder, source))?;
    }

    Ok(dependencies)
}

/// Writes the notices for the panel and for `packages` (arguments of cargo) on the target `triple`
/// into `folder`, and returns the file. Packages with the same text share one copy of it.
pub(super) fn write(packages: &str, triple: &str, folder: &Path) -> Result<PathBuf, Failure> {
    let mut titles_by_text = BTreeMap::<String, BTreeSet<String>>::new();
    for Dependency { kind, name, version, licence, folder } in dependencies(packages, triple)? {
        for text in notices(&folder)? {
            let title = format!("{kind} {name} v{version} ({licence})\n");
            titles_by_text.entry(text).or_default().insert(title);
        }
    }

    if triple == Target::Windows.triple() {
        for (title, path) in WINDOWS_NOTICES {
            let text = read(&places::root().join(path))?;
            titles_by_text.entry(text).or_default().insert(format!("{title}\n"));
        }
    }

    let separator = "=".repeat(80);
    let mut content = INTRODUCTION.to_owned();
    for (text, titles) in titles_by_text {
        let heading = String::from_iter(titles);
        content.push_str(&format!("\n{separator}\n{heading}\n{text}\n"));
    }

    let path = folder.join(FILE_NAME);
    fs::write(&path, content).map_err(|source| io_failure(&path, source))?;
    Ok(path)
}

/// Returns the crates of other projects that `packages` link.
fn crates(packages: &str, triple: &str) -> Result<BTreeSet<Dependency>, Failure> {
    // The metadata says where the sources are, and the tree says which crates are linked.
    let metadata = cargo()
        .words("metadata --locked --format-version 1 --filter-platform")
        .arg(triple)
        .read()?;
    let folders: Vec<&str> = metadata
        .split('"')
        .filter_map(|text| text.strip_suffix("/Cargo.toml"))
        .collect();
    let tree = cargo()
        .words("tree --locked --edges normal,no-proc-macro --prefix none")
        .words("--format {p}|{l}| --target")
        .arg(triple)
        .words(packages)
        .read()?;

    let mut crates = BTreeSet::new();
    for line in tree.lines() {
        let fields: Vec<&str> = line.split('|').collect();
        let [package, licence, _] = fields.as_slice() else {
            continue;
        };
        // A member of the workspace ends with its path in parentheses.
        if package.ends_with(')') {
            continue;
        }

        // The sources of `serde v1.0.0` are in a folder `serde-1.0.0`.
        let (name, version) = package.split_once(" v").unwrap_or_default();
        let ending = format!("/{name}-{version}");
        let Some(folder) = folders.iter().find(|folder| folder.ends_with(&ending)) else {
            return Err(Failure::Missing(format!("{package} has no source")));
        };
        crates.insert(Dependency {
            kind: "crate",
            name: name.to_owned(),
            version: version.to_owned(),
            licence: (*licence).to_owned(),
            folder: folder.into(),
        });
    }

    Ok(crates)
}

/// Returns the packages of the panel's lock file that are neither tools nor optional. It also
/// leaves out those that nothing depends on, which npm calls extraneous and does not install.
fn npm_packages(lock: &str) -> Vec<Dependency> {
    let mut packages = Vec::new();
    for entry in lock.split("\"node_modules/").skip(1) {
        if ["dev", "devOptional", "optional", "extraneous"]
            .iter()
            .any(|flag| has_flag(entry, flag))
        {
            continue;
        }

        let Some((path, fields)) = entry.split_once('"') else {
            continue;
        };
        let Some(version) = string_field(fields, "version") else {
            continue;
        };
        let licence = string_field(fields, "license").unwrap_or("see the text");

        // A second version of a package lies in the `node_modules` of the package that needs it.
        let name = path.rsplit("node_modules/").next().unwrap_or(path);
        packages.push(Dependency {
            kind: "npm",
            name: name.to_owned(),
            version: version.to_owned(),
            licence: licence.to_owned(),
            folder: places::root().join("ui/node_modules").join(path),
        });
    }

    packages
}

/// Returns `true` if an entry of the lock file sets `flag`.
fn has_flag(entry: &str, flag: &str) -> bool {
    // The indentation separates the flags of a package from the flags of its peers.
    entry.contains(&format!("\n      \"{flag}\": true"))
}

/// Returns the first string value of `key` in an entry of the lock file.
fn string_field<'a>(entry: &'a str, key: &str) -> Option<&'a str> {
    let (_, rest) = entry.split_once(&format!("\"{key}\": \""))?;
    rest.split('"').next()
}

/// Returns the notices of a package, with those of the code that it has vendored.
fn notices(source: &Path) -> Result<Vec<String>, Failure> {
    let mut texts = Vec::new();
    for path in files::below(source, "")? {
        if !path.strip_prefix(source).is_ok_and(is_notice) {
            continue;
        }

        // A hidden folder, such as `.licenses`, is listed in place of its files.
        let paths = if path.is_dir() {
            files::below(&path, "")?
        } else {
            vec![path]
        };
        for path in paths {
            let bytes = fs::read(&path).map_err(|source| io_failure(&path, source))?;
            texts.push(String::from_utf8_lossy(&bytes).trim().replace('\r', ""));
        }
    }

    if texts.is_empty() {
        // The crates of libp2p have their notice only at the head of each source file.
        let code = fs::read_to_string(source.join("src/lib.rs")).unwrap_or_default();
        let head = code.split("\n\n").next().filter(|head| head.contains("Copyright"));
        texts.push(head.unwrap_or(NO_NOTICE).to_owned());
    }

    Ok(texts)
}

fn is_notice(path: &Path) -> bool {
    let name = path.to_string_lossy().to_lowercase();
    let is_code = [".rs", ".js", ".ts", ".svelte"]
        .iter()
        .any(|ending| name.ends_with(ending));
    !is_code && NOTICE_NAMES.iter().any(|part| name.contains(part))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn panel_lists_its_runtime_and_fonts_but_no_tools() {
        let packages = npm_packages(&read(&places::root().join("ui/package-lock.json")).unwrap());

        let has = |name: &str| packages.iter().any(|package| package.name == name);
        assert!(
            ["svelte", "esm-env", "@fontsource-variable/inter"]
                .into_iter()
                .all(has)
        );
        assert!(!has("eslint"));
    }

    #[test]
    fn package_that_npm_does_not_install_is_left_out() {
        let lock = r#"
    "node_modules/used": {
      "version": "1.0.0"
    },
    "node_modules/unused": {
      "version": "1.0.0",
      "extraneous": true
    }"#;

        let names: Vec<String> = npm_packages(lock).into_iter().map(|it| it.name).collect();
        assert_eq!(names, ["used"]);
    }

    #[test]
    fn code_is_not_taken_for_a_notice() {
        assert!(is_notice(Path::new("ring/LICENSE-BoringSSL")));
        assert!(is_notice(Path::new("LICENSES/MIT.txt")));
        assert!(!is_notice(Path::new("icons/copyright.svelte")));
    }
}
