//! Names of the replicas of an agent: `NAME.1`, `NAME.2` and so on.

use crate::ids::Name;

/// Returns `NAME` for a name of the form `NAME.N`; `None` for any other name.
#[must_use]
pub fn base_of(name: &Name) -> Option<Name> {
    // A name such as `web.old` has a dot too, so check that the suffix is a replica number.
    number_of(name)?;
    let (base, _) = name.as_str().rsplit_once('.')?;
    Name::new(base).ok()
}

/// Returns the replica number in `name`, counted from 1.
#[must_use]
pub fn number_of(name: &Name) -> Option<u32> {
    let (_, digits) = name.as_str().rsplit_once('.')?;

    // `parse` also accepts `+1` and `01`, but each replica has only one name.
    let is_canonical =
        digits.bytes().all(|digit| digit.is_ascii_digit()) && !digits.starts_with('0');
    if is_canonical { digits.parse().ok() } else { None }
}
