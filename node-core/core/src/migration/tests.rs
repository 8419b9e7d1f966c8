//! Each side of a hand-off, tested separately.
