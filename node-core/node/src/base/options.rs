//! Start options of a node: the settings file of the data folder and its defaults.
//!
//! The file `covey.toml` is optional, and is read once, before the node starts. A *profile* is a
//! named data folder, with which one user can run several nodes. Each node listens on two networks:
//! the *lobby*, which any computer may enter in order to join, and the *fabric* of the members.

use std::{
    collections::BTreeMap,
    io,
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr},
    num::{NonZeroU8, NonZeroU32},
    path::{self, PathBuf},
    time::Duration,
};

use covey_cluster_logic::settings::{SettingScope, setting};
use covey_net::{DEFAULT_FABRIC_PORT, DEFAULT_LOBBY_PORT, SourceScope};
use covey_node_logic::{Node, event_store::Retention};
use covey_os::profile::{self, DEFAULT_PROFILE, ProfileError};
use covey_types::{Name, agent::ProgramPolicy, node_summary::NodeSummary, secret::quotable};
use serde::{Deserialize, Deserializer};

use super::invite::InviteLink;

mod folder;
pub(crate) mod join_key;

pub use folder::rendezvous_dir;

/// Port number that lets the operating system choose a free port.
const ANY_PORT: u16 = 0;

/// Start options of a node; keys missing in `covey.toml` keep their defaults.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct StartOptions {
    /// Folder that holds the node's identity, its database and its agents' files.
    #[serde(skip)]
    pub data_dir: PathBuf,
    /// Program that supervises agent processes; default: [`covey_runner::GuardProgram::installed`].
    #[serde(skip)]
    pub guard: Option<PathBuf>,
    /// `true` for a node of the demo, which ignores the networks and model servers of its machine.
    #[serde(skip)]
    pub is_isolated: bool,
    /// See [`covey_node_logic::Restore::is_temporary`].
    #[serde(skip)]
    pub is_temporary: bool,
    /// Name of the node; default: the name at the previous start, initially the host name.
    #[serde(deserialize_with = "name")]
    pub name: Option<String>,
    /// Port of the lobby, for nodes that are not members; 0: any free port.
    pub lobby_port: u16,
    /// Port of the fabric, for members; 0: any free port.
    pub fabric_port: u16,
    /// Addresses of this machine to listen on.
    pub listen: Vec<IpAddr>,
    /// Source addresses that the lobby answers.
    pub lobby_sources: SourceScope,
    /// Enables discovery by multicast on the LAN.
    pub mdns: bool,
    /// Folder through which instances on this machine discover each other; `None` disables this.
    #[serde(deserialize_with = "rendezvous")]
    pub same_machine: Option<PathBuf>,
    /// Lobby addresses to dial: `host`, `host:port`, an IP address, or a multiaddress.
    pub peers: Vec<String>,
    /// DNS names of nodes, as `name` or `name:port`. A name without a port resolves to its SRV
    /// records `_covey._tcp.NAME`, otherwise to its own addresses.
    pub dns: Vec<String>,
    /// DNS servers, as `IP` or `IP:port`; empty: the servers of the system.
    #[serde(deserialize_with = "dns_servers")]
    pub dns_servers: Vec<SocketAddr>,
    /// Invite with which this node joins its cluster without a person.
    #[serde(deserialize_with = "key_link")]
    pub join_key: Option<InviteLink>,
    /// Programs that this node may run for others; default: the previously stored choice.
    pub programs: Option<ProgramPolicy>,
    /// Declares the computer portable or fixed; default: the previously stored choice, initially
    /// portable if the computer has a battery.
    pub portable: Option<bool>,
    /// Labels of this node; default: the previously stored labels.
    #[serde(deserialize_with = "labels")]
    pub labels: Option<BTreeMap<String, String>>,
    /// Weight of this node when agents are placed, from 1 to 255.
    pub weight: NonZeroU8,
    /// Maximum number of agents on this node.
    pub max_agents: u32,
    /// Retention of events in days.
    pub event_days: NonZeroU32,
    /// Maximum size of the events of all nodes in MiB; the oldest are deleted first.
    pub event_mib: NonZeroU32,
    /// Address of the control interface. Port 0 selects the previously used port, initially 4702 if
    /// that is free.
    pub control: SocketAddr,
    /// The `[settings]` table: values that this node uses where the cluster has not set any.
    #[serde(deserialize_with = "settings")]
    pub settings: BTreeMap<Name, String>,
    /// Invalid discovery settings that were ignored; the node runs without them and reports them.
    #[serde(skip)]
    pub unusable: Vec<UnusableSetting>,
}

/// Setting that was ignored.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnusableSetting {
    pub key: String,
    pub reason: String,
}

impl StartOptions {
    /// Discovery settings, which are ignored if invalid. A node that runs without discovery can
    /// report the mistake, whereas a node that fails to start cannot.
    const IGNORED_IF_INVALID: [&str; 5] = ["mdns", "same_machine", "peers", "dns", "dns_servers"];
    /// Name of the settings file in the data folder.
    pub const FILE: &str = "covey.toml";

    /// Returns the options of the profile `name`, whose data folder is a subfolder of the user's
    /// Covey folder. Only the default profile has fixed ports by default.
    ///
    /// # Errors
    ///
    /// See [`OptionsError`]; nothing is written.
    pub fn for_profile(name: &str) -> Result<Self, OptionsError> {
        let data_dir = profile::data_dir(name)?;
        let (lobby_port, fabric_port) = if name == DEFAULT_PROFILE {
            (DEFAULT_LOBBY_PORT, DEFAULT_FABRIC_PORT)
        } else {
            (ANY_PORT, ANY_PORT)
        };

        Self::read(data_dir, lobby_port, fabric_port)
    }

    /// Returns the options of the data folder `data_dir`. The node uses any free ports unless the
    /// settings file specifies them.
    ///
    /// # Errors
    ///
    /// See [`OptionsError`]; nothing is written.
    pub fn in_folder(data_dir: PathBuf) -> Result<Self, OptionsError> {
        // Make the path absolute, because programs receive it and run in other working directories.
        let data_dir = path::absolute(&data_dir).unwrap_or(data_dir);
        Self::read(data_dir, ANY_PORT, ANY_PORT)
    }

    /// Reads the settings file in `data_dir`. The default ports apply unless the file states ports.
    fn read(
        data_dir: PathBuf,
        default_lobby_port: u16,
        default_fabric_port: u16,
    ) -> Result<Self, OptionsError> {
        let path = data_dir.join(Self::FILE);
        let text = match std::fs::read_to_string(&path) {
            Ok(text) => text,
            Err(error) if error.kind() == io::ErrorKind::NotFound => String::new(),
            Err(source) => return Err(OptionsError::Read { path, source }),
        };

        let to_parse_error = |source| OptionsError::parse(path.clone(), &text, source);
        let mut table: toml::Table = text.parse().map_err(to_parse_error)?;
        let unusable = Self::take_unusable(&mut table);
        let has_lobby_port = table.contains_key("lobby_port");
        let has_fabric_port = table.contains_key("fabric_port");

        // Parse the text rather than the table if nothing was removed, because errors then include
        // the line number.
        let mut options: Self = if unusable.is_empty() {
            toml::from_str(&text).map_err(to_parse_error)?
        } else {
            Self::deserialize(table).map_err(to_parse_error)?
        };

        if !has_lobby_port {
            options.lobby_port = default_lobby_port;
        }
        if !has_fabric_port {
            options.fabric_port = default_fabric_port;
        }

        options.unusable = unusable;
        options.data_dir = data_dir;
        Ok(options)
    }

    /// Removes invalid discovery settings from `table` and returns them.
    fn take_unusable(table: &mut toml::Table) -> Vec<UnusableSetting> {
        let mut unusable = Vec::new();
        for key in Self::IGNORED_IF_INVALID {
            let Some(value) = table.get(key) else { continue };

            // Each setting is tried on its own, so that an error can only be about that setting.
            let single_setting = toml::Table::from_iter([(key.to_owned(), value.clone())]);
            if let Err(error) = Self::deserialize(single_setting) {
                let reason = error.message().trim().to_owned();
                tracing::warn!(key, reason, "ignoring an invalid setting");
                unusable.push(UnusableSetting { key: key.to_owned(), reason });
                table.remove(key);
            }
        }

        unusable
    }

    /// Returns `true` if the node listens only on loopback. All members then run on this computer,
    /// so they sleep and change networks together.
    pub(crate) fn is_local(&self) -> bool {
        self.listen.iter().all(IpAddr::is_loopback)
    }

    /// Returns the retention of events.
    #[must_use]
    pub fn retention(&self) -> Retention {
        let days = self.event_days.get();
        let mib = self.event_mib.get();
        Retention {
            age: Duration::from_secs(u64::from(days) * 24 * 60 * 60),
            bytes: u64::from(mib) << 20,
        }
    }

    /// Returns the configured defaults for settings of the cluster.
    pub(crate) fn cluster_defaults(&self) -> BTreeMap<Name, String> {
        // Four top-level options have an equivalent setting. They override `[settings]`, but only
        // if the user has changed them from their built-in values.
        let built_in = Self::default();
        let mut changed = Vec::new();
        if self.weight != built_in.weight {
            changed.push(("placement.weight", self.weight.to_string()));
        }
        if self.max_agents != built_in.max_agents {
            changed.push(("placement.max_agents", self.max_agents.to_string()));
        }
        if self.event_days != built_in.event_days {
            changed.push(("events.age", format!("{}d", self.event_days)));
        }
        if self.event_mib != built_in.event_mib {
            changed.push(("events.size", self.event_mib.to_string()));
        }

        let mut defaults = self.settings.clone();
        for (key, value) in changed {
            if let Some(setting) = setting(key) {
                defaults.insert(setting.name(), value);
            }
        }

        defaults
    }

    /// Returns the path of `file` in the data folder.
    #[must_use]
    pub fn path(&self, file: &str) -> PathBuf {
        self.data_dir.join(file)
    }
}

impl Default for StartOptions {
    fn default() -> Self {
        Self {
            data_dir: PathBuf::new(),
            guard: None,
            is_isolated: false,
            is_temporary: false,
            name: None,
            lobby_port: ANY_PORT,
            fabric_port: ANY_PORT,
            listen: vec![Ipv4Addr::UNSPECIFIED.into(), Ipv6Addr::UNSPECIFIED.into()],
            lobby_sources: SourceScope::Local,
            mdns: true,
            same_machine: Some(rendezvous_dir()),
            peers: Vec::new(),
            dns: Vec::new(),
            dns_servers: Vec::new(),
            unusable: Vec::new(),
            join_key: None,
            programs: None,
            portable: None,
            labels: None,
            weight: NonZeroU8::new(NodeSummary::DEFAULT_WEIGHT).unwrap_or(NonZeroU8::MIN),
            max_agents: NodeSummary::MAX_AGENTS,
            event_days: NonZeroU32::new(30).unwrap_or(NonZeroU32::MIN),
            event_mib: NonZeroU32::new(1_024).unwrap_or(NonZeroU32::MIN),
            control: SocketAddr::from((Ipv4Addr::LOCALHOST, 0)),
            settings: BTreeMap::new(),
        }
    }
}

/// Invalid options; nothing was started or written.
#[derive(Debug, thiserror::Error)]
pub enum OptionsError {
    /// The profile has no data folder.
    #[error(transparent)]
    Profile(#[from] ProfileError),
    /// Correct the permissions of the file, or repair the disk.
    #[error("{} cannot be read", path.display())]
    Read { path: PathBuf, source: io::Error },
    /// Correct the line of the file.
    #[error(
        "{} is not valid{}",
        path.display(),
        line.map(|line| format!(" at line {line}")).unwrap_or_default()
    )]
    Parse { path: PathBuf, line: Option<usize>, source: Box<toml::de::Error> },
}

impl OptionsError {
    /// Returns the error for an invalid `text`. It quotes no line that may hold a key or a login.
    fn parse(path: PathBuf, text: &str, mut source: toml::de::Error) -> Self {
        let before = source.span().and_then(|span| text.get(..span.start));
        let line = before.map(|before| before.matches('\n').count() + 1);

        let quoted = line.and_then(|line| text.lines().nth(line - 1));
        if quoted.is_none_or(|quoted| quoted.contains("key") || quotable(quoted) != quoted) {
            source.set_input(None);
        }
        Self::Parse { path, line, source: Box::new(source) }
    }
}

/// Validates the name of a node.
///
/// # Errors
///
/// Returns a message with the rule that the name violates.
pub fn node_name(text: &str) -> Result<String, String> {
    let max_len = Node::MAX_NAME_LEN;
    match Node::valid_name(text) {
        Some(name) => Ok(name.to_owned()),
        None => Err(format!(
            "a computer's name must have 1 to {max_len} characters, and no line breaks"
        )),
    }
}

/// Parses a join key.
///
/// # Errors
///
/// Returns a message that says what is wrong, and how to get a valid key.
pub fn parse_join_key(text: &str) -> Result<InviteLink, String> {
    text.parse::<InviteLink>().map_err(|error| {
        format!("the join key is invalid: {error}; `covey node invite --reusable` creates one")
    })
}

/// Validates the labels of a node.
///
/// # Errors
///
/// Returns a message with the rule that the labels violate.
pub fn node_labels(labels: BTreeMap<String, String>) -> Result<BTreeMap<String, String>, String> {
    if Node::are_valid_labels(&labels) {
        return Ok(labels);
    }

    let max_count = Node::MAX_LABELS;
    let max_len = Node::MAX_NAME_LEN;
    Err(format!(
        "a computer can have at most {max_count} labels, with keys and values of up to {max_len} \
         characters"
    ))
}

fn name<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<String>, D::Error> {
    let text = String::deserialize(deserializer)?;
    node_name(&text).map(Some).map_err(serde::de::Error::custom)
}

fn key_link<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<InviteLink>, D::Error> {
    let text = String::deserialize(deserializer)?;
    parse_join_key(&text).map(Some).map_err(serde::de::Error::custom)
}

fn labels<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Option<BTreeMap<String, String>>, D::Error> {
    let labels = BTreeMap::deserialize(deserializer)?;
    node_labels(labels).map(Some).map_err(serde::de::Error::custom)
}

/// Parses `same_machine`, which is `true` for the default folder, `false`, or a folder's path.
fn rendezvous<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<PathBuf>, D::Error> {
    #[derive(Deserialize)]
    #[serde(untagged)]
    enum Rendezvous {
        Enabled(bool),
        Folder(PathBuf),
    }

    Ok(match Rendezvous::deserialize(deserializer)? {
        Rendezvous::Enabled(true) => Some(rendezvous_dir()),
        Rendezvous::Enabled(false) => None,
        Rendezvous::Folder(path) => Some(path),
    })
}

/// Parses IP addresses with an optional port; the default is the DNS port.
fn dns_servers<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Vec<SocketAddr>, D::Error> {
    const DNS_PORT: u16 = 53;

    let mut servers = Vec::new();
    for text in Vec::<String>::deserialize(deserializer)? {
        if let Ok(address) = text.parse::<SocketAddr>() {
            servers.push(address);
        } else if let Ok(ip) = text.parse::<IpAddr>() {
            servers.push(SocketAddr::new(ip, DNS_PORT));
        } else {
            return Err(serde::de::Error::custom(format!(
                "{text:?} is not the IP address of a server"
            )));
        }
    }

    Ok(servers)
}

/// Parses and validates the `[settings]` table. A dotted key may also be written as nested tables.
fn settings<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<BTreeMap<Name, String>, D::Error> {
    let mut values = BTreeMap::new();

    // Tables that are yet to be read, each with the dotted prefix of its keys.
    let mut tables = vec![(String::new(), toml::Table::deserialize(deserializer)?)];
    while let Some((prefix, table)) = tables.pop() {
        for (key, value) in table {
            let key = format!("{prefix}{key}");
            let text = match value {
                toml::Value::Table(inner) => {
                    tables.push((format!("{key}."), inner));
                    continue;
                }
                toml::Value::String(text) => text,
                other => other.to_string(),
            };

            let (name, normalized) =
                parse_setting(&key, &text).map_err(serde::de::Error::custom)?;
            values.insert(name, normalized);
        }
    }

    Ok(values)
}

/// Validates one entry of `[settings]`, and returns its key and its normalized value.
fn parse_setting(key: &str, text: &str) -> Result<(Name, String), String> {
    let setting = setting(key).ok_or_else(|| format!("there is no setting {key}"))?;
    if setting.scope == SettingScope::Cluster {
        return Err(format!("{key} can only be set for the whole cluster"));
    }

    let value = setting
        .kind
        .parse(text)
        .map_err(|problem| format!("{key} cannot be {text:?}: {problem}"))?;
    Ok((setting.name(), value.to_string()))
}

#[cfg(test)]
mod tests;
