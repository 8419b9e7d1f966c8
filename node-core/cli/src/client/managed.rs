//! The option `--on`, with which an admin runs a command on another computer.
//!
//! The client still talks only to the node on this computer. It wraps each request that acts on one
//! computer in `node.manage`, and sends requests about the whole cluster as they are.

use std::path::Path;

use covey_node::control::{ManageNode, command::CommandReach};
use covey_node_logic::node::NodeView;
use covey_types::NodeId;
use serde_json::Value;

use super::Client;
use crate::{CliError, CliResult};

/// Computer that a command is meant for, other than this one.
#[derive(Clone, Debug)]
pub(super) struct ManagedComputer {
    id: NodeId,
    name: String,
}

impl Client {
    /// Returns a client whose commands run on `node`.
    pub(crate) fn on(&self, node: &NodeView) -> Self {
        let managed =
            (!node.this).then(|| ManagedComputer { id: node.id, name: node.name.clone() });
        Self { managed, ..self.clone() }
    }

    /// Returns the id of the other computer; `None` if commands run on this one.
    pub(crate) fn managed_node(&self) -> Option<NodeId> {
        self.managed.as_ref().map(|computer| computer.id)
    }

    /// Returns the name of the computer on which commands run, or "this computer".
    pub(crate) fn computer(&self) -> &str {
        self.managed
            .as_ref()
            .map_or("this computer", |computer| &computer.name)
    }

    /// Refuses a relative path for another computer, on which our working folder means nothing.
    pub(crate) fn check_path(&self, path: &Path) -> CliResult<()> {
        match &self.managed {
            Some(computer) if !path.has_root() && !path.starts_with("~") => Err(CliError::Usage(
                format!("give the full path that {} has on {}", path.display(), computer.name),
            )),
            _ => Ok(()),
        }
    }

    /// Wraps a command for the other computer; `None` if the command runs on this one.
    pub(super) fn for_managed_computer(
        &self,
        command: &str,
        arguments: &Value,
    ) -> Option<ManageNode> {
        let node = self.managed_node()?;
        covey_extensions::commands()
            .any(|entry| entry.name == command && entry.reach == CommandReach::Remote)
            .then(|| ManageNode { node, command: command.to_owned(), arguments: arguments.clone() })
    }
}
