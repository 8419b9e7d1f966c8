//! Arguments of `covey https` and `covey device`.

use std::path::PathBuf;

use clap::{Subcommand, ValueEnum};
use covey_node::serve::https::DeviceRole;
use covey_types::Name;

#[derive(Debug, Subcommand)]
pub(crate) enum HttpsVerb {
    /// Create the certificate of the cluster, which each device installs once
    #[command(after_help = "Examples:\n  covey https on\n  \
        covey https on --replace --domain fritz.box")]
    On {
        /// Domain that the certificate covers besides local, home.arpa and internal
        #[arg(long = "domain", value_name = "DOMAIN")]
        domains: Vec<String>,
        /// Replace the present certificate; all devices have to install the new one
        #[arg(long)]
        replace: bool,
    },
    /// Remove the certificate of the cluster for good; paired devices lose the panel
    Off {
        /// Do not ask
        #[arg(long, short)]
        yes: bool,
    },
    /// Print the certificate of the cluster, in PEM
    Export,
    /// Add a certificate of your own, or its renewal; `covey secret rm` removes it
    #[command(after_help = "Example:\n  covey https add fullchain.pem privkey.pem")]
    Add {
        /// Files in PEM: the certificate, then its intermediate certificates; and the key
        #[arg(required = true, value_name = "FILE")]
        files: Vec<PathBuf>,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum DeviceVerb {
    /// Show a QR code with which one browser opens the panel of this computer
    #[command(after_help = "Examples:\n  covey device pair phone\n  \
        covey device pair hallway --role observer")]
    Pair {
        /// Name of the device
        name: Name,
        /// Rights of the device
        #[arg(long, value_enum, default_value = "responder")]
        role: DeviceRoleChoice,
    },
    /// List the paired devices
    Ls,
    /// End the access of a device at once
    #[command(visible_alias = "rm")]
    Revoke {
        /// Name of the device
        name: Name,
    },
}

/// Role of a device.
#[derive(Clone, Copy, Debug, ValueEnum)]
pub(crate) enum DeviceRoleChoice {
    /// Read the state of the cluster and the logs of agents
    Observer,
    /// Also answer questions, dismiss problems, and stop and start agents that exist
    Responder,
    /// Also run any program, and so gain the rights of the user of this computer
    Operator,
}

impl From<DeviceRoleChoice> for DeviceRole {
    fn from(choice: DeviceRoleChoice) -> Self {
        match choice {
            DeviceRoleChoice::Observer => Self::Observer,
            DeviceRoleChoice::Responder => Self::Responder,
            DeviceRoleChoice::Operator => Self::Operator,
        }
    }
}
