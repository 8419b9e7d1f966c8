//! Embeds the panel, or a placeholder, so that the program builds before the panel does.

use std::{collections::hash_map::DefaultHasher, env, fs, hash::Hasher as _, io, path::Path};

const PLACEHOLDER: &str = "<!doctype html>
<html lang=\"en\">
<head><meta charset=\"utf-8\"><title>Covey</title></head>
<body><p>The panel was not built: run <code>cargo xtask run</code></p></body>
</html>
";

/// Level of Zstandard. Higher ones take seconds, and gain little.
const COMPRESSION_LEVEL: i32 = 12;

/// Writes the list of files that `src/main.rs` includes.
pub(crate) fn embed() -> io::Result<()> {
    let panel = Path::new("../../ui/dist");
    println!("cargo::rerun-if-changed={}", panel.display());
    let page = panel.join("index.html");
    if !page.try_exists()? {
        fs::create_dir_all(panel)?;
        fs::write(page, PLACEHOLDER)?;
    }

    let out = env::var_os("OUT_DIR").ok_or_else(|| io::Error::other("cargo sets OUT_DIR"))?;
    let mut files = Vec::new();
    collect_files(&panel.canonicalize()?, "", Path::new(&out), &mut files)?;
    fs::write(Path::new(&out).join("panel.rs"), format!("&[{}]", files.concat()))
}

/// Appends the files below `folder`, as values of `PanelFile`. Writes their compressed content
/// into the folder `out`.
fn collect_files(
    folder: &Path,
    prefix: &str,
    out: &Path,
    files: &mut Vec<String>,
) -> io::Result<()> {
    let mut entries = fs::read_dir(folder)?.collect::<io::Result<Vec<_>>>()?;
    // A stable order makes builds reproducible.
    entries.sort_by_key(fs::DirEntry::file_name);
    for entry in entries {
        let path = entry.path();
        let name = format!("{prefix}{}", entry.file_name().to_string_lossy());
        if path.is_dir() {
            collect_files(&path, &format!("{name}/"), out, files)?;
            continue;
        }

        let content = fs::read(&path)?;
        let compressed = out.join(format!("{}.zst", files.len()));
        fs::write(&compressed, zstd::bulk::compress(&content, COMPRESSION_LEVEL)?)?;

        let mut hasher = DefaultHasher::new();
        hasher.write(&content);
        let tag = format!("\"{:016x}\"", hasher.finish());
        files.push(format!(
            "PanelFile {{ name: {name:?}, tag: {tag:?}, \
             compressed: include_bytes!({compressed:?}) }},\n"
        ));
    }
    Ok(())
}
