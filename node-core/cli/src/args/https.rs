//! Arguments of `covey https` and `covey device`.

use std::path::PathBuf;

use clap::{Subcommand, ValueEnum};
use covey_node::https::DeviceRole;
use covey_types::Name;

#[derive(Debug, Subcommand)]
pub(crate) enum HttpsVerb {
    /// Create your cluster's certificate. You install it once on each device
    #[command(after_help = "Examples:\n  covey https on\n  \
        covey https on --replace --domain fritz.box")]
    On {
        /// Domain that the certificate covers besides local, home.arpa and internal
        #[arg(long = "domain", value_name = "DOMAIN")]
        domains: Vec<String>,
        /// Replace the current certificate. You then have to install the new one on every device
        #[arg(long)]
        replace: bool,
    },
    /// Permanently remove your cluster's certificate. Devices that use it can't open the panel
    Off {
        /// Don't ask for confirmation
        #[arg(long, short)]
        yes: bool,
    },
    /// Print your cluster's certificate in PEM format
    Export,
    /// Add or renew your own certificate. To remove it, use `covey secret rm`
    #[command(after_help = "Example:\n  covey https add fullchain.pem privkey.pem")]
    Add {
        /// PEM files with the certificate, its intermediate certificates, and the key
        #[arg(required = true, value_name = "FILE")]
        files: Vec<PathBuf>,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum DeviceVerb {
    /// Show a QR code that lets one browser open the panel
    #[command(after_help = "Examples:\n  covey device pair phone\n  \
        covey device pair hallway --role observer")]
    Pair {
        /// Name of the device
        name: Name,
        /// What the device may do
        #[arg(long, value_enum, default_value = "responder")]
        role: DeviceRoleChoice,
        /// Name of the person who uses the device
        #[arg(long, value_name = "NAME")]
        person: Option<String>,
    },
    /// Name the person who uses a device
    Person {
        /// Name of the device
        device: Name,
        /// The person's name, 1 to 40 characters
        #[arg(required_unless_present = "none")]
        name: Option<String>,
        /// Remove the name
        #[arg(long, conflicts_with = "name")]
        none: bool,
    },
    /// List the paired devices
    Ls,
    /// Lock a device out of the panel
    #[command(visible_alias = "rm")]
    Revoke {
        /// Name of the device
        name: Name,
    },
}

/// Role of a device.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub(crate) enum DeviceRoleChoice {
    /// See the cluster, but no logs, commands or variables
    Observer,
    /// Also answer questions, dismiss problems, and stop and start agents that exist
    Responder,
    /// Do everything that you can do on the computer that serves the panel
    Admin,
}

impl From<DeviceRoleChoice> for DeviceRole {
    fn from(choice: DeviceRoleChoice) -> Self {
        match choice {
            DeviceRoleChoice::Observer => Self::Observer,
            DeviceRoleChoice::Responder => Self::Responder,
            DeviceRoleChoice::Admin => Self::Admin,
        }
    }
}
