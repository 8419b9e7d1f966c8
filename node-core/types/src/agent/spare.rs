//! Services for which a spare may run.
//!
//! A *spare* is a second instance on another node. It answers requests while the node of the first
//! instance is silent, but not yet declared lost.

use crate::agent::{AgentSpec, Port, PortProtocol, Runtime};

impl AgentSpec {
    /// Returns `true` if a second instance can answer requests for a few seconds, and then vanish.
    ///
    /// Beyond the limits of [`Self::may_overlap`], these agents get no spare:
    /// - Agents with replicas, which stand in for each other.
    /// - Agents whose clients must keep talking to the same instance: those with a TCP or MCP port,
    ///   or with session affinity.
    /// - Model servers and compose projects, which take longer to start than a takeover does.
    /// - Containers with a volume, which holds data.
    /// - Members of a supervision group, whose order of starts is fixed.
    #[must_use]
    pub fn may_have_spare(&self) -> bool {
        let is_disposable = match &self.runtime {
            Runtime::Program(_) => true,
            Runtime::Project(project) => project.is_disposable(),
            Runtime::Builtin { .. } | Runtime::Endpoint { .. } => false,
        };
        let has_stateless_ports = self.ports.iter().all(is_stateless);

        is_disposable
            && self.may_overlap()
            && self.replica_count() == 1
            && self.group.is_none()
            && has_stateless_ports
    }
}

/// Returns `true` if any instance can answer any request to the port.
fn is_stateless(port: &Port) -> bool {
    port.protocol == PortProtocol::Http && !port.affinity
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        agent::{DataFolder, PartitionClass, Program, ProjectService},
        ids::Name,
    };

    #[test]
    fn only_an_http_service_without_data_gets_a_spare() {
        let service = || AgentSpec {
            ports: vec![Port::default()],
            ..AgentSpec::new(Name::new("a").unwrap(), Runtime::Program(Program::default()))
        };
        let tcp = Port { protocol: PortProtocol::Tcp, ..Port::default() };
        let without_volume = Runtime::standalone(ProjectService::default());
        let volumes = vec!["data:/data".to_owned()];
        let container =
            Runtime::standalone(ProjectService { volumes, ..ProjectService::default() });

        assert!(service().may_have_spare());
        assert!(AgentSpec { runtime: without_volume, ..service() }.may_have_spare());
        for spec in [
            AgentSpec { ports: Vec::new(), ..service() },
            AgentSpec { ports: vec![Port::default(), tcp], ..service() },
            AgentSpec { ports: vec![Port { affinity: true, ..Port::default() }], ..service() },
            AgentSpec { data: Some(DataFolder::default()), ..service() },
            AgentSpec { runtime: container, ..service() },
            AgentSpec { class: PartitionClass::MajorityOnly, ..service() },
            AgentSpec { replicas: 2, ..service() },
        ] {
            assert!(!spec.may_have_spare(), "{spec:?}");
        }
    }
}
