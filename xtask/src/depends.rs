//! Dependency closure of a Debian package, and the package that owns a library.
//!
//! `deb` uses both to verify that installing Covey's package brings every library that it needs.
//! The answers come from the dpkg database of this machine.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    path::Path,
};

use crate::shell::{Failure, cmd};

/// Packages that installing `declared` pulls in, according to dpkg.
pub(crate) fn closure(declared: &str) -> Result<BTreeSet<String>, Failure> {
    const FORMAT: &str = "${Package}\t${Provides}\t${Pre-Depends},${Depends}\n";
    let list = cmd("dpkg-query").args(&["-W", "-f", FORMAT]).read()?;
    Ok(transitive_dependencies(declared, &list))
}

/// Shared libraries that a program links, with the package of each.
pub(crate) fn libraries(program: &Path) -> Result<Vec<(String, String)>, Failure> {
    let mut libraries = Vec::new();
    for line in cmd("ldd").arg(program).read()?.lines() {
        // `libfoo.so.1 => /lib/libfoo.so.1 (0x0000)`; the vDSO and the loader have no arrow.
        let Some((name, rest)) = line.split_once(" => ") else {
            continue;
        };
        let path = rest.split(" (").next().unwrap_or(rest);
        let package = owner(path).unwrap_or_else(|| format!("no package ({path})"));
        libraries.push((name.trim().to_owned(), package));
    }

    Ok(libraries)
}

/// Returns the package that installed a file. dpkg may list the file under its resolved path, or
/// under the path without `/usr`, from before `/lib` became a link to `/usr/lib`.
fn owner(path: &str) -> Option<String> {
    let resolved_path = fs::canonicalize(path).ok()?.to_string_lossy().into_owned();
    if let Some(package) = package_listing(&resolved_path) {
        return Some(package);
    }

    let legacy_path = resolved_path.strip_prefix("/usr")?;
    package_listing(legacy_path)
}

/// Returns the package that lists exactly this path.
fn package_listing(path: &str) -> Option<String> {
    let answer = cmd("dpkg-query").args(&["-S", path]).try_read()?;
    answer.split(':').next().map(str::to_owned)
}

/// Returns the packages that `declared` needs, directly or indirectly. Each line of `list` has the
/// name of a package, the names that it provides, and its dependencies, separated by tabs.
fn transitive_dependencies(declared: &str, list: &str) -> BTreeSet<String> {
    let mut needs: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    let mut providers: BTreeMap<String, Vec<&str>> = BTreeMap::new();
    for line in list.lines() {
        let mut fields = line.split('\t');
        let Some(name) = fields.next() else { continue };
        let Some(provided) = fields.next() else { continue };
        let Some(depends) = fields.next() else { continue };

        needs.insert(name, names(depends));
        for other in names(provided) {
            providers.entry(other).or_default().push(name);
        }
    }

    let mut reached = BTreeSet::new();
    let mut open = names(declared);
    while let Some(name) = open.pop() {
        if !reached.insert(name.clone()) {
            continue;
        }

        if let Some(dependencies) = needs.get(name.as_str()) {
            open.extend_from_slice(dependencies);
        }
        // A dependency may be a virtual package, which stands for the packages that provide it.
        if let Some(packages) = providers.get(&name) {
            open.extend(packages.iter().map(|&package| package.to_owned()));
        }
    }

    reached
}

/// Package names in `a (>= 1), b:any | c`, including all alternatives.
fn names(depends: &str) -> Vec<String> {
    let mut names = Vec::new();
    for part in depends.split([',', '|']) {
        if let Some(name) = part.trim().split([' ', '(', ':']).find(|word| !word.is_empty()) {
            names.push(name.to_owned());
        }
    }

    names
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn closure_follows_dependencies_and_providers() {
        let list = "a\t\tb (>= 1) | x\nb\t\tc:any\nc\tvirtual\t\nd\tx\te\ne\t\t\nf\t\t\n";

        let reached = transitive_dependencies("a", list);

        assert!(
            ["a", "b", "c", "d", "e", "x"]
                .iter()
                .all(|name| reached.contains(*name))
        );
        assert!(!reached.contains("f"));
    }
}
