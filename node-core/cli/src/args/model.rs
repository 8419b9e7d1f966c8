//! Arguments of `covey model`.

use clap::Subcommand;

#[derive(Debug, Subcommand)]
pub(crate) enum ModelVerb {
    /// Manage API keys, so that devices without Covey can use your models
    Key {
        #[command(subcommand)]
        verb: super::ModelKeyVerb,
    },
    /// List the language models of all computers
    Ls,
    /// Send a prompt to a model, and print its response
    Chat {
        /// Name of the model, from `covey model ls`
        model: String,
        /// Text of the prompt
        prompt: String,
    },
}
