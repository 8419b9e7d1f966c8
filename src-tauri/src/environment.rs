//! Environment of the web view, corrected before the web view starts.
//!
//! Changing the environment of a running process is not safe, so the program executes itself again
//! with the corrected environment, keeping its process id. The second start finds nothing to
//! correct.

#[cfg(target_os = "linux")]
pub(crate) use linux::{choose_renderer, has_c_locale};

/// Web views of other systems need no correction.
#[cfg(not(target_os = "linux"))]
pub(crate) fn choose_renderer() {}

#[cfg(target_os = "linux")]
mod linux {
    use std::{env, fs, os::unix::process::CommandExt as _, process::Command};

    const PLAIN_RENDERER_VARIABLE: &str = "WEBKIT_DISABLE_DMABUF_RENDERER";

    /// Returns `true` if the locale is like `C.UTF-8`. `WebKit` derives the language `C` from such
    /// a locale, and the formatters for dates and numbers reject that language.
    pub(crate) fn has_c_locale() -> bool {
        // The first of these variables that is set determines the locale.
        let Some(variable) = ["LC_ALL", "LC_CTYPE", "LANG"].into_iter().find(|name| is_set(name))
        else {
            return false;
        };

        env::var(variable).is_ok_and(|locale| locale.starts_with("C."))
    }

    /// Executes the program again with the plain renderer if the machine has no GPU render node in
    /// `/dev/dri`.
    ///
    /// Without one, the accelerated renderer is 3 to 5 times slower. A renderer that the user has
    /// set is kept.
    pub(crate) fn choose_renderer() {
        if env::var_os(PLAIN_RENDERER_VARIABLE).is_some() || has_render_node() {
            return;
        }

        let Ok(program) = env::current_exe() else { return };
        let mut command = Command::new(program);
        command.args(env::args_os().skip(1)).env(PLAIN_RENDERER_VARIABLE, "1");

        // `exec` returns only on failure; the window still opens, and draws slower.
        let error = command.exec();
        tracing::warn!(%error, "renderer could not be chosen");
    }

    fn has_render_node() -> bool {
        let Ok(entries) = fs::read_dir("/dev/dri") else {
            return false;
        };
        entries
            .flatten()
            .any(|entry| entry.file_name().to_string_lossy().starts_with("renderD"))
    }

    fn is_set(name: &str) -> bool {
        env::var_os(name).is_some_and(|value| !value.is_empty())
    }
}
