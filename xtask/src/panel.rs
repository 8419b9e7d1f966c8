//! Build of the panel, which the programs embed.

use crate::{files, javascript, places, shell::Failure};

/// Builds the panel into `ui/dist` if its sources have changed. Crates that embed the panel are
/// recompiled after a build.
pub(crate) fn build() -> Result<(), Failure> {
    if is_up_to_date()? {
        return Ok(());
    }

    javascript::install("ui")?;
    javascript::js("npm")?.words("run build").folder("ui").run()
}

/// Returns `true` if the panel was built after the last change of its sources.
fn is_up_to_date() -> Result<bool, Failure> {
    let ui = places::root().join("ui");
    let dist = ui.join("dist");

    // Without `assets`, `dist` holds only the placeholder page.
    if !dist.join("assets").exists() {
        return Ok(false);
    }
    let Some(built_at) = files::modified_at(&dist.join("index.html")) else {
        return Ok(false);
    };

    // The panel contains the guides, but not the documents for contributors.
    let docs = places::root().join("docs");
    let ignored = [dist, docs.join("internals"), docs.join("decisions")];
    let mut sources = [files::below(&ui, "")?, files::below(&docs, "")?].concat();
    sources.retain(|path| !ignored.iter().any(|folder| path.starts_with(folder)));

    Ok(sources
        .iter()
        .all(|path| files::modified_at(path).is_some_and(|at| at < built_at)))
}
