//! `cargo xtask run`: from a fresh machine to the open window.

use std::env;

use crate::{
    files, javascript, packages, places,
    shell::{Failure, cargo, print_line},
};

/// Builds the panel, the app and the command line, and opens the window. Without a display, starts
/// a headless node, which prints the address of its panel. `options` go to the app.
///
/// Uses the dev profile, like the tests, so one build serves both; numerical hot spots are
/// optimised in that profile. A release build takes some forty minutes more.
pub(crate) fn run(options: &[String]) -> Result<(), Failure> {
    let options: &[String] = match options {
        [dashes, rest @ ..] if dashes == "--" => rest,
        all => all,
    };

    let headless = !has_display();
    let build_packages = if headless { packages::COMPILER } else { packages::WINDOW };
    packages::ensure(&[build_packages, packages::NODE_JS].concat())?;
    build_panel()?;

    // With all crates selected, `cargo xtask test` reuses this build. Only the dependencies of the
    // named programs are compiled.
    let build =
        cargo().words("build --workspace --bin covey --bin covey-guard --bin covey-address-helper");
    if headless {
        print_line("no display: a headless node, with the panel in any browser of this machine");
        build.run()?;
        print_line(
            "to see a cluster: press \"Try the demo\" there, or run `target/debug/covey demo`",
        );
        cargo().words("run --quiet --bin covey -- node").args(options).run()
    } else {
        print_line("the app: a first build compiles everything, which takes 10 to 20 minutes");
        build.words("--bin covey-desktop").run()?;
        cargo()
            .words("run --quiet --bin covey-desktop --")
            .args(options)
            .run()
    }
}

/// Builds the panel into `ui/dist` if its sources have changed. Crates that embed the panel are
/// recompiled after a build.
pub(crate) fn build_panel() -> Result<(), Failure> {
    if is_panel_up_to_date()? {
        return Ok(());
    }

    javascript::install("ui")?;
    javascript::js("npm")?.words("run build").folder("ui").run()
}

/// Returns `true` if the panel was built after the last change of its sources.
fn is_panel_up_to_date() -> Result<bool, Failure> {
    let ui = places::root().join("ui");
    let dist = ui.join("dist");

    // Without `assets`, `dist` holds only the placeholder page.
    if !dist.join("assets").exists() {
        return Ok(false);
    }
    let Some(built_at) = files::modified_at(&dist.join("index.html")) else {
        return Ok(false);
    };

    let mut sources = files::below(&ui, "")?;
    sources.retain(|path| !path.starts_with(&dist));
    Ok(sources
        .iter()
        .all(|path| files::modified_at(path).is_some_and(|at| at < built_at)))
}

fn has_display() -> bool {
    !cfg!(target_os = "linux") || is_set("DISPLAY") || is_set("WAYLAND_DISPLAY")
}

fn is_set(variable: &str) -> bool {
    env::var_os(variable).is_some_and(|value| !value.is_empty())
}
