//! Arguments of `covey model`.

use clap::{Args, Subcommand};

#[derive(Debug, Subcommand)]
pub(crate) enum ModelVerb {
    /// Manage the keys with which devices without Covey use the models
    Key {
        #[command(subcommand)]
        verb: super::ModelKeyVerb,
    },
    /// List the language models of all computers
    Ls,
    /// Copy a model of Ollama or llama.cpp, or a GGUF file, to other computers
    Copy(ModelCopyArgs),
    /// List the copies of models, with their progress
    Copies,
    /// End the copy of a model, and remove it from the list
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
    /// Name of the model, from `covey model ls`, or a GGUF file of this computer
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
