//! Tells a running node how it is started, so that any window can show and change that.

use covey_node::{
    StartOptions,
    observe::autostart::{AutostartEntry, AutostartState},
};
use covey_os::{desktop, profile};

use super::{Launcher, Service, Trigger, check_installable};
use crate::{CliResult, out::Out, package};

/// Origin of a running node.
#[derive(Debug)]
pub(crate) enum NodeOrigin {
    /// Child of the app, with its profile.
    App(String),
    /// Service of the package for headless computers.
    Package,
    /// `covey node` with a profile, which a service would run in the same way.
    Profile(String),
    /// `covey node` with a data folder or arguments that a service would lack.
    Custom,
}

impl NodeOrigin {
    /// Returns the origin of `covey node` with these `options`.
    pub(crate) fn of_headless(options: &StartOptions) -> Self {
        if package::owns(&options.data_dir) {
            return Self::Package;
        }

        let name = options.data_dir.file_name().unwrap_or_default().to_string_lossy();
        let is_profile = profile::data_dir(&name).is_ok_and(|folder| folder == options.data_dir);
        if is_profile && StartOptions::for_profile(&name).is_ok_and(|it| runs_alike(options, it)) {
            Self::Profile(name.into_owned())
        } else {
            Self::Custom
        }
    }
}

/// Returns `true` if a node with the `stored` options would behave like one with `options`.
fn runs_alike(options: &StartOptions, stored: StartOptions) -> bool {
    // The node remembers these from one start to the next.
    let StartOptions { name, labels, programs, join_key, .. } = options.clone();
    *options == StartOptions { name, labels, programs, join_key, ..stored }
}

fn launcher(profile: &str) -> CliResult<Box<dyn Launcher>> {
    Service::of(profile.to_owned())?.launcher()
}

impl AutostartEntry for NodeOrigin {
    fn state(&self) -> AutostartState {
        match self {
            Self::App(profile) if desktop::starts_at_login(&desktop::app_id(profile)) => {
                AutostartState::Login
            }
            Self::App(_) => AutostartState::OffInApp,
            Self::Package if package::is_enabled() => AutostartState::Boot,
            Self::Package => AutostartState::OffInPackage,
            Self::Profile(profile) => service_state(profile),
            Self::Custom => AutostartState::Unknown,
        }
    }

    fn enable(&self) -> Result<(), String> {
        let Self::Profile(profile) = self else {
            return Err("this Covey does not run as a service".to_owned());
        };

        launcher(profile)
            .and_then(|launcher| launcher.install(&Out::new(false)))
            .map_err(|error| error.to_string())
    }
}

fn service_state(profile: &str) -> AutostartState {
    let Ok(launcher) = launcher(profile) else {
        return AutostartState::Unknown;
    };

    if launcher.needs_root() {
        return AutostartState::NeedsSetup;
    }

    match launcher.trigger() {
        Some(Trigger::Boot) => AutostartState::Boot,
        Some(Trigger::Login) if cfg!(windows) => AutostartState::Login,
        Some(Trigger::Login) => AutostartState::NeedsLinger,
        // On macOS, the installation asks for a password on the terminal.
        None if cfg!(target_os = "macos") || check_installable(None).is_err() => {
            AutostartState::Unknown
        }
        None => AutostartState::Off,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn service_is_not_offered_if_it_would_lose_an_argument() {
        let stored = StartOptions::default;
        let named = StartOptions { name: Some("attic".to_owned()), ..stored() };
        let quiet = StartOptions { mdns: false, ..stored() };

        assert!(runs_alike(&named, stored()));
        assert!(!runs_alike(&quiet, stored()));
    }
}
