//! Mounts of a service.

use crate::agent::{AgentSpec, RuntimeKind};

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
    /// Options of a mount: its access, its `SELinux` label, `nocopy` for a volume that does not get
    /// the files of the image, and the propagation of further mounts.
    pub const OPTIONS: [&'static str; 11] = [
        "ro", "rw", "z", "Z", "nocopy", "private", "rprivate", "shared", "rshared", "slave",
        "rslave",
    ];

    /// Iterates over the options in `SOURCE:TARGET[:OPTIONS]`.
    pub fn options(text: &str) -> impl Iterator<Item = &str> {
        text.split(':').skip(2).flat_map(|options| options.split(','))
    }

    /// Parses `SOURCE:TARGET[:OPTIONS]`; missing parts are empty.
    #[must_use]
    pub fn parse(text: &'a str) -> Self {
        let mut parts = text.split(':');
        let mut next = || parts.next().unwrap_or_default();
        let (source, target, options) = (next(), next(), next());
        Self { source, target, is_read_only: options.split(',').any(|option| option == "ro") }
    }

    /// Returns the name for a volume that a compose file or an image gives none, such as
    /// `db.var.lib.mysql`. Different paths of a service have different names.
    #[must_use]
    pub fn anonymous_name(service: &str, target: &str) -> String {
        let escape = |byte: u8| match byte {
            b'0'..=b'9' | b'A'..=b'Z' | b'a'..=b'z' | b'-' => char::from(byte).to_string(),
            _ => format!("_{byte:02x}"),
        };
        let parts = target.split('/').filter(|part| !part.is_empty());
        let parts: Vec<String> = parts.map(|part| part.bytes().map(escape).collect()).collect();
        format!("{service}.{}", parts.join("."))
    }
}

impl AgentSpec {
    /// Gives a project without a data folder that of its `previous` version. The folder may hold
    /// volumes that only the images declare, and that no specification shows.
    pub fn inherit_data_folder(&mut self, previous: &Self) {
        let kinds = [self.runtime.kind(), previous.runtime.kind()];
        if self.data.is_none() && kinds == [RuntimeKind::Project; 2] {
            self.data.clone_from(&previous.data);
        }
    }
}
