//! Arguments of `covey secret`.

use clap::Subcommand;
use covey_types::secret::SecretName;

#[derive(Debug, Subcommand)]
pub(crate) enum SecretVerb {
    /// Set or change a secret: type its value, or pass it on standard input
    #[command(after_help = "Examples:\n  covey secret set API_TOKEN\n  \
        covey secret set TLS_KEY < key.pem")]
    Set {
        /// Name of the secret, and of the environment variable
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
