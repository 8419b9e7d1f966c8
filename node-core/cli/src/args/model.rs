//! Arguments of `covey model`.

use clap::{Args, Subcommand};

#[derive(Debug, Subcommand)]
pub(crate) enum ModelVerb {
    /// Manage API keys, so that devices without Covey can use your models
    Key {
        #[command(subcommand)]
        verb: super::ModelKeyVerb,
    },
    /// List the language models of all computers
    Ls,
    /// Copy an Ollama or llama.cpp model, or a GGUF file, to other computers
    Copy(ModelCopyArgs),
    /// Show the progress of model copies
    Copies,
    /// Stop copying a model, and remove the copy from the list
    Cancel {
        /// Name of the model, from `covey model copies`
        model: String,
        /// Computer that receives the copy [default: this one]
        #[arg(long, value_name = "NODE")]
        to: Option<String>,
    },
    /// Send a prompt to a model, and print its response
    Chat {
        /// Name of the model, from `covey model ls`
        model: String,
        /// Text of the prompt
        prompt: String,
    },
}

#[derive(Debug, Args)]
pub(crate) struct ModelCopyArgs {
    /// Name of the model, from `covey model ls`, or a GGUF file on this computer
    pub(crate) model: String,
    /// Computers that receive the model, separated by commas [default: this one]
    #[arg(long, value_name = "NODE", value_delimiter = ',')]
    pub(crate) to: Vec<String>,
    /// Computer that sends the model [default: any that has it]
    #[arg(long, value_name = "NODE")]
    pub(crate) from: Option<String>,
    /// Return once the copies have started
    #[arg(long)]
    pub(crate) detach: bool,
}
