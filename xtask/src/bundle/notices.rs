//! Licence notices of the crates and npm packages that the programs contain.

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

/// Source folders by the name, version and licence of their package.
type Sources = BTreeMap<String, PathBuf>;

/// Writes the notices for the panel and for `packages` (arguments of cargo) on the target `triple`
/// into `folder`, and returns the file. Packages with the same text share one copy of it.
pub(super) fn write(packages: &str, triple: &str, folder: &Path) -> Result<PathBuf, Failure> {
    javascript::install("ui")?;
    let panel = npm_packages(&read(&places::root().join("ui/package-lock.json"))?);
    let mut titles_by_text = BTreeMap::<String, BTreeSet<String>>::new();
    for (title, source) in crates(packages, triple)?.into_iter().chain(panel) {
        for text in notices(&source)? {
            titles_by_text.entry(text).or_default().insert(format!("{title}\n"));
        }
    }
    if triple == Target::Windows.triple() {
        for (title, path) in WINDOWS_NOTICES {
            let text = read(&places::root().join(path))?;
            titles_by_text.entry(text).or_default().insert(format!("{title}\n"));
        }
    }
    let section = |(text, titles): (String, BTreeSet<String>)| {
        format!("\n{}\n{}\n{text}\n", "=".repeat(80), String::from_iter(titles))
    };
    let sections: String = titles_by_text.into_iter().map(section).collect();
    let path = folder.join(FILE_NAME);
    fs::write(&path, format!("{INTRODUCTION}{sections}"))
        .map_err(|source| io_failure(&path, source))?;
    Ok(path)
}

/// Returns the crates of other projects that `packages` link.
fn crates(packages: &str, triple: &str) -> Result<Sources, Failure> {
    let metadata = cargo().words("metadata --locked --format-version 1 --filter-platform");
    let metadata = metadata.arg(triple).read()?;
    let folders: Vec<&str> =
        metadata.split('"').filter_map(|text| text.strip_suffix("/Cargo.toml")).collect();
    let tree = cargo().words("tree --locked --edges normal,no-proc-macro --prefix none");
    let tree = tree.words("--format {p}|{l}| --target").arg(triple).words(packages).read()?;
    let mut sources = Sources::new();
    for line in tree.lines() {
        let [package, licence, _] = *line.split('|').collect::<Vec<_>>() else { continue };
        // A member of the workspace ends with its path in parentheses.
        if package.ends_with(')') {
            continue;
        }
        let ending = format!("/{}", package.replace(" v", "-"));
        let folder = folders.iter().find(|folder| folder.ends_with(&ending));
        let folder = folder.ok_or_else(|| Failure::Missing(format!("{package} has no source")))?;
        sources.insert(format!("crate {package} ({licence})"), folder.into());
    }
    Ok(sources)
}

/// Returns the packages of the panel's lock file that are neither tools nor optional.
fn npm_packages(lock: &str) -> Sources {
    let package = |entry: &str| {
        let (name, fields) = entry.split_once('"')?;
        let field = |key| fields.split(&format!("\"{key}\": \"")).nth(1)?.split('"').next();
        let licence = field("license").unwrap_or("see the text");
        let title = format!("npm {name} v{} ({licence})", field("version")?);
        Some((title, places::root().join("ui/node_modules").join(name)))
    };
    // The indentation separates the flags of a package from those of its peers.
    let has_flag = |entry: &str, flag| entry.contains(&format!("\n      \"{flag}\": true"));
    lock.split("\"node_modules/")
        .skip(1)
        .filter(|entry| {
            !["dev", "devOptional", "optional"].iter().any(|flag| has_flag(entry, flag))
        })
        .filter_map(package)
        .collect()
}

/// Returns the notices of a package, with those of the code that it has vendored.
fn notices(source: &Path) -> Result<Vec<String>, Failure> {
    let mut texts = Vec::new();
    for path in files::below(source, "")? {
        if !path.strip_prefix(source).is_ok_and(is_notice) {
            continue;
        }
        // A hidden folder, such as `.licenses`, is listed in place of its files.
        let paths = if path.is_dir() { files::below(&path, "")? } else { vec![path] };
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
    let is_code = [".rs", ".js", ".ts", ".svelte"].iter().any(|ending| name.ends_with(ending));
    !is_code && NOTICE_NAMES.iter().any(|part| name.contains(part))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn panel_lists_its_runtime_and_fonts_but_no_tools() {
        let packages = npm_packages(&read(&places::root().join("ui/package-lock.json")).unwrap());

        let has = |name| packages.keys().any(|title| title.starts_with(&format!("npm {name} v")));
        assert!(["svelte", "clsx", "@fontsource-variable/inter"].into_iter().all(has));
        assert!(!has("eslint"));
    }

    #[test]
    fn code_is_not_taken_for_a_notice() {
        assert!(is_notice(Path::new("ring/LICENSE-BoringSSL")));
        assert!(is_notice(Path::new("LICENSES/MIT.txt")));
        assert!(!is_notice(Path::new("icons/copyright.svelte")));
    }
}
