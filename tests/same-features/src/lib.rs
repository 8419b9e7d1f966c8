//! An empty dev-dependency that lets `cargo test -p CRATE` reuse the build of the workspace.
//!
//! Cargo turns on only those features of a library that the selected crates ask for. The tests of
//! one crate would therefore compile a hundred libraries again, with fewer features.
//!
//! This crate depends on `covey-programs`, which depends on all of Covey. Cargo counts the features
//! behind that dependency, but compiles nothing for it, because `covey-programs` has no library.
//! Both packages are outside the workspace, where cargo would warn of the missing library.
//!
//! `cargo xtask lint features` checks the result. Once `resolver.feature-unification` is stable in
//! cargo, that setting replaces this folder.
