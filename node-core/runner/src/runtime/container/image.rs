//! Images in the engine of this computer: pins, pulls, newer images, copies and clean-up.
//!
//! An image that the engine has is used without a request to its registry. Each image that the node
//! brings into the engine gets a tag of the node, its **mark**, and only marked images are removed.

mod local;
mod login;
mod marks;
mod pull;
mod registry;
mod source;
mod store;
mod transfer;

pub(super) use local::is_of_repository;
pub use login::{LoginCheck, RegistryLogin};
pub(crate) use source::{ImageSource, locate_image};
pub use store::{ImageError, ImageStore};
