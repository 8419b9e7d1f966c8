//! `cargo xtask run`: from a fresh machine to the open window.

use std::{collections::BTreeSet, env, path::Path};

use crate::{
    bundle,
    jobs::libtest::string_field,
    packages::{self, COMPILER, NODE_JS, Need, WINDOW},
    panel,
    shell::{Failure, cargo, cmd, print_line},
};

/// Builds the panel, the app and the command line, and opens the window. Without a display or the
/// window's libraries, starts a headless node, which prints the address of its panel. `options` go
/// to the app.
///
/// Uses the dev profile, like the tests, so one build serves both; numerical hot spots are
/// optimised in that profile. A release build takes some forty minutes more.
pub(crate) fn run(options: &[String]) -> Result<(), Failure> {
    let options: &[String] = match options {
        [dashes, rest @ ..] if dashes == "--" => rest,
        all => all,
    };

    let required = [COMPILER, NODE_JS].concat();
    let optional = if has_display() { WINDOW } else { &[] };
    let missing = packages::offer(&[&required, optional].concat());
    if let Err(reason) = packages::require(&required, &missing) {
        let text = format!("Covey cannot be built: {reason}. Install that, and try again.");
        return Err(Failure::Missing(text));
    }

    print_line("A first build compiles everything, which takes 10 to 20 minutes.");
    panel::build()?;
    let program = match reason_for_browser(has_display(), &missing) {
        None => cmd(&build(bundle::APP)?),
        Some(reason) => {
            let covey = build("covey")?;
            print_line(&format!(
                "\nCovey starts without its window ({reason}).\n\
                 Open the address below in a browser on this computer.\n\
                 To see a cluster, click \"Try the demo\" there, or run `{covey} demo`."
            ));
            cmd(&covey).arg("node")
        }
    };

    print_line(
        "\nThis build is unoptimised: fine for trying Covey, but slow with real data.\n\
         To install Covey, build a package with `cargo xtask bundle`: docs/how-to/install.md\n",
    );
    program.args(options).run()
}

/// Returns the reason why the window cannot open; `None` if it can.
fn reason_for_browser(has_display: bool, missing: &BTreeSet<Need>) -> Option<String> {
    if !has_display {
        return Some("there is no display".to_owned());
    }

    packages::require(WINDOW, missing)
        .err()
        .map(|failure| failure.to_string())
}

/// Builds `program` with the programs that it starts, and returns its path.
///
/// The caller starts that file, because `cargo run` would choose other features and compile again.
fn build(program: &str) -> Result<String, Failure> {
    // With all crates selected, `cargo xtask test` reuses this build. Only the dependencies of the
    // named programs are compiled.
    let mut call = cargo().words("build --workspace --message-format=json-render-diagnostics");
    for name in BTreeSet::from_iter(bundle::PROGRAMS.into_iter().chain([program])) {
        call = call.arg("--bin").arg(name);
    }

    match find_executable(&call.read_messages()?, program) {
        Some(path) => Ok(path.to_owned()),
        None => Err(Failure::Missing(format!("cargo has not built {program}"))),
    }
}

/// Returns the path of `program` in the JSON messages of cargo.
fn find_executable<'a>(messages: &'a str, program: &str) -> Option<&'a str> {
    let mut paths = messages.lines().filter_map(|line| string_field(line, "executable"));
    paths.find(|path| Path::new(path).file_stem().is_some_and(|stem| stem == program))
}

fn has_display() -> bool {
    !cfg!(target_os = "linux") || is_set("DISPLAY") || is_set("WAYLAND_DISPLAY")
}

fn is_set(variable: &str) -> bool {
    env::var_os(variable).is_some_and(|value| !value.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn browser_replaces_a_window_without_display_or_libraries() {
        let web_view = BTreeSet::from_iter(WINDOW.last().copied());

        assert_eq!(reason_for_browser(true, &BTreeSet::new()), None);
        assert_eq!(reason_for_browser(false, &BTreeSet::new()).unwrap(), "there is no display");
        assert_eq!(reason_for_browser(true, &web_view).unwrap(), "webkit2gtk-4.1 not installed");
    }

    #[test]
    fn started_program_is_the_one_that_cargo_reports() {
        let messages = r#"{"executable":null}
            {"executable":"/elsewhere/covey-guard"}
            {"executable":"/elsewhere/covey"}"#;

        assert_eq!(find_executable(messages, "covey"), Some("/elsewhere/covey"));
    }
}
