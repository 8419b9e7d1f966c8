//! Secrets: values that only the programs of agents see.
//!
//! A secret is a shared value, encrypted under a random key. Each reader has a copy of that key,
//! encrypted for the identity of the reader. The owner of the secret, or an admin, chooses the
//! readers; by default they are all admins.
//!
//! If another member becomes a reader later, an online reader *wraps* (encrypts) the key for it.
//! That is the owner's job, or else falls to the admin with the lowest id.
//!
//! The secret, its list of readers and the wrapped keys are separate shared values. The latest
//! write of a shared value wins, so if they were one value, adding a reader could undo a concurrent
//! change of the secret.
//!
//! # Not here
//!
//! Environment of programs, and masking of their logs: the runner.

mod automatic;
mod cipher;
mod command;
mod envelope;
mod machine;
mod read;
mod values;

pub use crate::records::Envelope;
pub use automatic::{AutomaticSecret, SecretUse, is_automatic, is_credential, uses};
pub use command::{MAX_SECRETS, check_settable, remove, seal, set, share};
pub use machine::Secrets;
pub use read::{MissingSecret, SecretView, exposed, open, open_values, views};
pub use values::SecretValues;
