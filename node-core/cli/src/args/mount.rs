//! Choice of the class of a mount, as an argument.

use std::path;

use covey_types::agent::MountClass;

/// Parses `MOUNT=CLASS`. A path that begins with a dot is relative to the working folder.
pub(crate) fn parse_choice(text: &str) -> Result<(String, MountClass), String> {
    let (source, class) = text.rsplit_once('=').ok_or("expected MOUNT=CLASS, as in ./db=data")?;
    let class = class.parse()?;
    if !source.starts_with(['.', '/']) {
        return Ok((source.to_owned(), class));
    }

    let path = path::absolute(source).map_err(|error| error.to_string())?;
    Ok((path.components().as_path().display().to_string(), class))
}
