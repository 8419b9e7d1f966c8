//! Arguments of `covey secret`.

use clap::Subcommand;
use covey_types::secret::SecretName;

#[derive(Debug, Subcommand)]
pub(crate) enum SecretVerb {
    /// Set or change a secret: type its value, or pass it on standard input
    #[command(after_help = "Examples:\n  covey secret set API_TOKEN\n  \
        covey secret set TLS_KEY < key.pem\n  covey secret set API_TOKEN --for desktop,pi")]
    Set {
        /// Name of the secret, and of the environment variable
        name: SecretName,
        /// Computers that may read the secret besides its owner. Default: unchanged, or all
        /// admins for a new secret
        #[arg(long = "for", value_name = "NODE", value_delimiter = ',')]
        readers: Vec<String>,
    },
    /// Choose the computers that may read a secret
    #[command(after_help = "Examples:\n  covey secret share API_TOKEN --for desktop,pi\n  \
        covey secret share API_TOKEN --admins")]
    Share {
        /// Name of the secret
        name: SecretName,
        /// Computers that may read the secret besides its owner
        #[arg(
            long = "for",
            value_name = "NODE",
            value_delimiter = ',',
            required_unless_present = "admins"
        )]
        readers: Vec<String>,
        /// Let all admins read the secret, including those that join later
        #[arg(long, conflicts_with = "readers")]
        admins: bool,
    },
    /// Go back to a secret's previous value
    Revert {
        /// Name of the secret
        name: SecretName,
    },
    /// List secrets without their values
    Ls,
    /// Remove a secret
    Rm {
        /// Name of the secret
        name: SecretName,
    },
}
