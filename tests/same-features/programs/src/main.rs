//! Never compiled: a package needs a target, and this package must not have a library.

fn main() {}
