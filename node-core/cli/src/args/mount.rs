//! Parser of the argument `MOUNT=CLASS`, for `covey apply`, `covey adopt` and `covey data mounts`.
//!
//! The class of a folder or volume decides whether it has snapshots and follows its stack to other
//! computers.

use std::path;

use covey_types::agent::MountClass;

/// Parses `MOUNT=CLASS`. A path that begins with a dot is relative to the working folder.
pub(crate) fn parse_choice(text: &str) -> Result<(String, MountClass), String> {
    let (source, class) = text.rsplit_once('=').ok_or("expected MOUNT=CLASS, as in ./db=data")?;
    let class = class.parse()?;

    // A source that is not a path is the name of a volume.
    if !source.starts_with(['.', '/']) {
        return Ok((source.to_owned(), class));
    }

    // Going through `components` removes a trailing slash.
    let path = path::absolute(source).map_err(|error| error.to_string())?;
    Ok((path.components().as_path().display().to_string(), class))
}
