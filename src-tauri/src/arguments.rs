//! Command line of the app.

use clap::Parser;
use covey_os::profile::DEFAULT_PROFILE;

use crate::links;

/// The computers on a LAN as one cluster, in a window
#[derive(Clone, Debug, PartialEq, Eq, Parser)]
#[command(name = "covey-desktop", version)]
pub(crate) struct Arguments {
    /// Profile to run: each profile is a separate node with its own data folder and ports
    #[arg(long, value_name = "NAME", default_value = DEFAULT_PROFILE)]
    pub(crate) profile: String,
    /// Start in the tray, without a window
    #[arg(long, conflicts_with = "headless")]
    pub(crate) hidden: bool,
    /// Run the node alone, without a window, and print the address of its panel
    #[arg(long)]
    pub(crate) headless: bool,
    /// Place of the panel to open: `covey://agent/NAME`, or an invite link
    #[arg(value_parser = links::parse, conflicts_with_all = ["headless", "hidden"])]
    pub(crate) link: Option<String>,
}

impl Arguments {
    /// Parses the arguments of the process; exits on `--help`, `--version` and invalid arguments.
    pub(crate) fn read() -> Self {
        Self::parse()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn start_without_arguments_opens_the_default_profile() {
        let arguments = Arguments::try_parse_from(["covey-desktop"]).unwrap();

        assert_eq!(arguments.profile, "default");
        assert!(!arguments.hidden && !arguments.headless);
    }

    #[test]
    fn hidden_conflicts_with_headless() {
        assert!(Arguments::try_parse_from(["covey-desktop", "--hidden", "--headless"]).is_err());
    }

    #[test]
    fn only_a_link_of_covey_is_accepted() {
        let parse = |link| Arguments::try_parse_from(["covey-desktop", link]);

        assert_eq!(parse("covey://agent/a").unwrap().link.as_deref(), Some("covey://agent/a"));
        assert!(parse("https://example.org").is_err());
    }
}
