//! Icons of apps, fetched from their own web ports.
//!
//! An app is not trusted, and neither is a member that passes its icon on.
//!
//! # Invariants
//!
//! - **I1 One server.** Requests go only to a port that the probes have found working. A link or a
//!   redirect chooses the path, never the host or the port (`fetch`).
//! - **I2 Plain pixels.** An [`Icon`] is one still PNG or ICO image of a bounded size (`image`).
//!   SVG is refused: even without its scripts, it can keep a browser busy for minutes.
//! - **I3 Seldom.** An app gets requests only while a window asks for its icon, and the result is
//!   kept (`cache`).

mod cache;
mod fetch;
mod image;
mod page;
#[cfg(test)]
mod tests;

pub(crate) use cache::IconCache;
pub use image::Icon;
#[cfg(any(test, feature = "fuzz"))]
pub(crate) use page::icon_links;
