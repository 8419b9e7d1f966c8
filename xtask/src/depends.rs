//! Dependency closure of a Debian package, and the package that owns a library.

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
        let Some((name, rest)) = line.split_once(" => ") else { continue };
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
    let legacy_path = resolved_path.strip_prefix("/usr").map(str::to_owned);
    [Some(resolved_path), legacy_path].into_iter().flatten().find_map(|path| {
        let answer = cmd("dpkg-query").args(&["-S", &path]).try_read()?;
        answer.split(':').next().map(str::to_owned)
    })
}

/// Follows dependencies through lines of package name, provided names and dependencies.
fn transitive_dependencies(declared: &str, list: &str) -> BTreeSet<String> {
    let mut needs: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    let mut providers: BTreeMap<String, Vec<&str>> = BTreeMap::new();
    for line in list.lines() {
        let mut fields = line.split('\t');
        let (Some(name), Some(provided), Some(depends)) =
            (fields.next(), fields.next(), fields.next())
        else {
            continue;
        };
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
        open.extend(needs.get(name.as_str()).cloned().unwrap_or_default());
        open.extend(providers.get(&name).into_iter().flatten().map(|&name| name.to_owned()));
    }
    reached
}

/// Package names in `a (>= 1), b:any | c`, including all alternatives.
fn names(depends: &str) -> Vec<String> {
    let name =
        |part: &str| part.split([' ', '(', ':']).find(|word| !word.is_empty()).map(str::to_owned);
    depends.split([',', '|']).filter_map(|part| name(part.trim())).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn closure_follows_dependencies_and_providers() {
        let list = "a\t\tb (>= 1) | x\nb\t\tc:any\nc\tvirtual\t\nd\tx\te\ne\t\t\nf\t\t\n";

        let reached = transitive_dependencies("a", list);

        assert!(["a", "b", "c", "d", "e", "x"].iter().all(|name| reached.contains(*name)));
        assert!(!reached.contains("f"));
    }
}
