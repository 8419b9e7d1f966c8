//! Sends the modules that a Python script imports from its own folder.
//!
//! The imports are found by reading lines, because this computer may have no Python. A line in a
//! string can therefore send a module too many, and a computed import is missed.

use std::{collections::BTreeSet, path::Path};

use covey_node::control::Sources;
use covey_types::agent::SpecFile;

use super::read_file;
use crate::CliResult;

/// Adds the modules and packages that `script` imports, directly or not, to `files`. `script` is a
/// word of the command: a path relative to `folder`, whose file is among `files` already.
pub(super) fn add_imports(
    folder: &Path,
    script: &str,
    files: &mut Vec<SpecFile>,
    sources: &mut Sources,
) -> CliResult<()> {
    let Ok(script_path) = std::path::absolute(folder.join(script)) else {
        return Ok(());
    };
    let Some(root) = script_path.parent() else {
        return Ok(());
    };

    // The modules go beside the script, which is at the top if it had to be renamed.
    let script = script.replace('\\', "/");
    let script = script.trim_start_matches("./");
    let prefix = match script.rsplit_once('/') {
        Some((parent, _)) if files.iter().any(|file| file.path == script) => format!("{parent}/"),
        _ => String::new(),
    };

    let mut pending = imported_names(&read_file(&script_path, String::new(), sources)?.contents);
    let mut visited = BTreeSet::new();
    while let Some(name) = pending.pop() {
        if !visited.insert(name.clone()) {
            continue;
        }

        let module = module_sources(root, &name);
        for path in module.list().keys() {
            let relative = path.trim_prefix(root).to_string_lossy();
            let file =
                read_file(path, format!("{prefix}{}", relative.replace('\\', "/")), sources)?;

            pending.extend(imported_names(&file.contents));
            if files.iter().all(|sent| sent.path != file.path) {
                files.push(file);
            }
        }

        sources.paths.extend(module.paths);
        sources.script_folders.extend(module.script_folders);
    }

    Ok(())
}

/// Returns the places of the module `name`, even if it does not exist: it may be written later.
fn module_sources(root: &Path, name: &str) -> Sources {
    let package = root.join(name);
    let marker = package.join("__init__.py");

    let mut sources = Sources::default();
    sources.add(&package.with_extension("py"));
    sources.add(&marker);
    if marker.is_file() {
        sources.script_folders.insert(package);
    }
    sources
}

/// Returns the top-level names that `code` imports. Relative imports need no attention, because a
/// package is sent whole.
fn imported_names(code: &[u8]) -> Vec<String> {
    let mut names = Vec::new();

    for line in String::from_utf8_lossy(code).lines() {
        let statements = line.split('#').next().unwrap_or_default();
        for statement in statements.split(';') {
            match statement.trim().split_once(' ') {
                Some(("import", modules)) => names.extend(modules.split(',').map(first_name)),
                Some(("from", rest)) if rest.contains(" import") => names.push(first_name(rest)),
                _ => {}
            }
        }
    }

    names.retain(|name| !name.is_empty());
    names
}

/// Returns the identifier with which `text` begins.
fn first_name(text: &str) -> String {
    text.trim()
        .chars()
        .take_while(|c| c.is_alphanumeric() || *c == '_')
        .collect()
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[test]
    fn imported_modules_and_packages_are_sent_beside_their_script() {
        let folder = tempfile::tempdir().unwrap();
        let app = folder.path().join("app");
        fs::create_dir_all(app.join("shop")).unwrap();
        for (name, code) in [
            ("main.py", "import later, rates as r  # , private\n"),
            ("rates.py", "import main\ndef f():\n    from shop.tax import private\n"),
            ("shop/__init__.py", "from . import tax"),
            ("shop/tax.py", ""),
            ("shop/orders.db", ""),
            ("private.py", ""),
        ] {
            fs::write(app.join(name), code).unwrap();
        }
        let mut sources = Sources::default();
        let script = read_file(&app.join("main.py"), "app/main.py".to_owned(), &mut sources);
        let mut files = vec![script.unwrap()];

        add_imports(folder.path(), "app/main.py", &mut files, &mut sources).unwrap();

        let paths: Vec<_> = files.iter().map(|file| file.path.as_str()).collect();
        assert_eq!(
            paths,
            ["app/main.py", "app/rates.py", "app/shop/__init__.py", "app/shop/tax.py"]
        );
        assert!(sources.paths.contains(&app.join("later.py")));
    }
}
