//! Arguments of `covey registry`.

use clap::Subcommand;

#[derive(Debug, Subcommand)]
pub(crate) enum RegistryVerb {
    /// Store a login as a secret, so that your computers can pull private images
    #[command(after_help = "Examples:\n  covey registry login ghcr.io\n  \
        covey registry login ghcr.io --user ada < token.txt")]
    Login {
        /// Host of the registry. Use `docker.io` for Docker Hub
        registry: String,
        /// Your user name. You then type the password, or pass it on standard input. Default: the
        /// login from `docker login`
        #[arg(long, short)]
        user: Option<String>,
    },
    /// Remove a stored login
    Logout {
        /// Host of the registry
        registry: String,
    },
}
