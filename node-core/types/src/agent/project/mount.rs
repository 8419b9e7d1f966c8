//! Mounts of a service, in the short syntax of Compose: `SOURCE:TARGET[:OPTIONS]`.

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
        let source = parts.next().unwrap_or_default();
        let target = parts.next().unwrap_or_default();
        let options = parts.next().unwrap_or_default();

        Self { source, target, is_read_only: options.split(',').any(|option| option == "ro") }
    }

    /// Returns a name for a volume that its compose file or image leaves unnamed, such as
    /// `db.var.lib.mysql`. Different paths of a service have different names.
    #[must_use]
    pub fn anonymous_name(service: &str, target: &str) -> String {
        let parts: Vec<String> = target
            .split('/')
            .filter(|part| !part.is_empty())
            .map(escape)
            .collect();
        format!("{service}.{}", parts.join("."))
    }
}

/// Replaces each byte other than a letter, a digit or `-` by `_` and two hexadecimal digits.
fn escape(text: &str) -> String {
    let mut escaped = String::new();
    for byte in text.bytes() {
        if byte.is_ascii_alphanumeric() || byte == b'-' {
            escaped.push(char::from(byte));
        } else {
            escaped.push_str(&format!("_{byte:02x}"));
        }
    }
    escaped
}

impl AgentSpec {
    /// Keeps the data folder of the `previous` version of a project, if this version has none.
    ///
    /// An image can declare volumes that the specification does not mention. The folder may
    /// therefore hold data even if this version seems not to need it.
    pub fn inherit_data_folder(&mut self, previous: &Self) {
        let are_projects = self.runtime.kind() == RuntimeKind::Project
            && previous.runtime.kind() == RuntimeKind::Project;
        if are_projects && self.data.is_none() {
            self.data.clone_from(&previous.data);
        }
    }
}
