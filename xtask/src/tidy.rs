//! Checks beyond compiler and clippy: missing docs, imports, import cycles,
//! dependencies of crates, owners of tasks, the code map, and the references of the documents.
//!
//! Each rule is a function of a file's path and text. A finding is a line that begins with
//! `path:line`, which a terminal can open.

mod code_map;
mod crates;
mod cycles;
mod docs_index;
mod documents;
mod imports;
mod labels;
mod spawns;
mod text;

use std::collections::BTreeMap;

use crate::{
    files, places,
    shell::{Failure, print_line, read},
};

/// Checks every file of the tree.
pub(crate) fn tidy() -> Result<(), Failure> {
    let tracked = files::tracked()?;
    let page = read(&places::root().join(code_map::PAGE))?;
    let mut lines = code_map::findings(&page, &tracked);

    // These rules look at one file at a time.
    let mut contents = BTreeMap::new();
    for path in tracked.iter().filter(|path| text::is_source(path)) {
        let content = read(&places::root().join(path))?;
        lines.extend(text::findings(path, &content));
        lines.extend(imports::findings(path, &content));
        lines.extend(crates::findings(path, &content));
        lines.extend(spawns::findings(path, &content));
        contents.insert(path.clone(), content);
    }

    // These rules compare files with each other.
    lines.extend(documents::findings(&tracked, &contents));
    lines.extend(docs_index::findings(&contents));
    lines.extend(cycles::findings(&contents));
    lines.extend(labels::findings(&contents));

    print_line(&format!("  {} files read", contents.len()));
    if lines.is_empty() {
        Ok(())
    } else {
        Err(Failure::Findings { check: "tidy", lines })
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn crates_without_io_have_the_same_bans() {
        let types = include_str!("../../node-core/types/clippy.toml");
        let state = include_str!("../../node-core/cluster-logic/clippy.toml");
        let core = include_str!("../../node-core/node-logic/clippy.toml");

        assert!(types == state && state == core, "their clippy.toml differ");
    }
}
