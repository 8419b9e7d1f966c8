//! Images in the engine of this computer: pins, pulls, newer images, copies and clean-up.
//!
//! A **pin** is the digest and the id of the image for which a tag stood, so that an agent keeps
//! its image when the tag moves. An image that the engine has is used without a request to its
//! registry. Each image that the node brings into the engine gets an extra tag, its **mark**, and
//! the node removes only marked images. A further tag, the **hold**, keeps a pinned image from
//! vanishing.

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
