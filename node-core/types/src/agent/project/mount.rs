//! Mounts of a service.

/// Entry of the `volumes` of a service.
#[derive(Clone, Copy, Debug)]
pub struct Mount<'a> {
    /// Name of a volume, or absolute path on the computer.
    pub source: &'a str,
    /// Absolute path in the container.
    pub target: &'a str,
    pub is_read_only: bool,
}

impl<'a> Mount<'a> {
    /// Parses `SOURCE:TARGET[:OPTIONS]`; missing parts are empty.
    #[must_use]
    pub fn parse(text: &'a str) -> Self {
        let mut parts = text.split(':');
        let mut next = || parts.next().unwrap_or_default();
        let (source, target, options) = (next(), next(), next());
        Self { source, target, is_read_only: options.split(',').any(|option| option == "ro") }
    }
}
