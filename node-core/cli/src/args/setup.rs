//! Arguments of `covey setup`, and of the hidden `covey package`.

use clap::{Args, Subcommand, ValueEnum};
use serde::Serialize;

pub(super) const SETUP_HELP: &str = "\
For Linux with systemd. Covey explains each step, and asks before it changes anything. You can run \
it again at any time, such as after you install Docker, add a stack behind a firewall, or unpack a \
new version of the archive.

Examples:
  sudo covey setup
  sudo covey setup --invite                  on your first computer
  sudo covey setup --join                    on the next one, which asks for the link
  sudo covey setup --yes --without address
  sudo covey setup --yes --with management   also lets admins manage this computer
  sudo covey setup --undo";

#[derive(Debug, Args)]
pub(crate) struct SetupArgs {
    /// Agree to every step except management
    #[arg(short, long)]
    pub(crate) yes: bool,
    /// With --yes: also agree to this step, which gives your admins root access here
    #[arg(long, value_name = "STEP", requires = "yes", conflicts_with = "undo")]
    pub(crate) with: Option<NamedSetupPart>,
    /// Leave these steps out, separated by commas
    #[arg(long, value_name = "STEPS", value_delimiter = ',')]
    pub(crate) without: Vec<SetupPart>,
    /// Run Covey as this user. Default: the user covey of the server package, or else you
    #[arg(long, value_name = "NAME")]
    pub(crate) user: Option<String>,
    #[command(flatten)]
    pub(crate) pairing: SetupPairing,
    /// Take the steps back, and give this computer's stacks back to Docker Compose
    #[arg(long, conflicts_with_all = ["invite", "join"])]
    pub(crate) undo: bool,
    /// With --undo: leave the stacks with Covey, for example to continue with the app
    #[arg(long, requires = "undo")]
    pub(crate) keep_stacks: bool,
    /// Variable of the service, as NAME=VALUE; `covey autostart` passes those of the shell
    #[arg(long, hide = true)]
    pub(crate) variable: Vec<String>,
}

impl SetupArgs {
    /// Returns `true` if `--yes` passes over `part`, because the user has not named it.
    pub(crate) fn lacks_consent_to(&self, part: SetupPart) -> bool {
        self.yes && part == SetupPart::Management && self.with.is_none()
    }
}

/// Step that `--yes` takes only if it is named.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum NamedSetupPart {
    Management,
}

/// Pairing that follows the setup.
#[derive(Debug, Args)]
pub(crate) struct SetupPairing {
    /// Afterwards, print a link with which one more computer can join as an admin
    #[arg(long)]
    pub(crate) invite: bool,
    /// Afterwards, join the computer that printed a link. Covey asks for the link, because other
    /// users of this computer can read it if you give it here
    #[arg(long, value_name = "LINK", num_args = 0..=1, default_missing_value = "")]
    #[arg(conflicts_with = "invite")]
    pub(crate) join: Option<String>,
}

/// Step of the setup, in the order of the questions.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, ValueEnum)]
#[serde(rename_all = "snake_case")]
pub(crate) enum SetupPart {
    Docker,
    Service,
    Firewall,
    Address,
    Management,
}

/// Calls from the scripts of the Linux packages. The scripts of every released version call these
/// verbs of every later version, so they can never be renamed.
#[derive(Clone, Copy, Debug, Subcommand)]
pub(crate) enum PackageVerb {
    /// Check the data folders, and restart the services with this program
    Upgrade,
    /// Bring the services back with this program, after a failed upgrade
    Resume,
    /// Give the stacks back, and undo the setup, before this program is removed
    Uninstall,
}
