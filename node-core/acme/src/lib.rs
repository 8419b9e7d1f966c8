//! Wildcard certificates by ACME (RFC 8555), with the DNS-01 challenge.
//!
//! [`obtain`] proves control of a domain by a TXT record that it creates at the DNS [`Provider`],
//! so no port has to be open to the internet. The crate keeps no state.
//!
//! # Not here
//!
//! The time of a renewal, and the storage of keys: `node::domain` of `covey-node-logic`.

mod dns;
mod error;
mod http;
mod order;
mod provider;

pub use dns::{WildcardAnswers, look_up_wildcard};
pub use error::{ObtainError, SettingsError};
pub use http::check_authority;
pub use order::{LETS_ENCRYPT, new_account_key, obtain, test_token};
pub use provider::{Field, PROVIDERS, Provider};
