//! Arguments for the placement of an agent and its relations to other agents.

use clap::Args;
use covey_types::{
    Name,
    agent::{
        AgentSpec, Dependency, GroupStrategy, OnLoss, PartitionClass, PlacementStrategy,
        SupervisionGroup,
    },
};

use crate::args::choices::{GROUP_STRATEGIES, PARTITION_CLASSES, PLACEMENTS, choice};

#[derive(Debug, Default, Args)]
#[command(next_help_heading = "Placement and relations")]
pub(crate) struct PlaceArgs {
    /// Show the candidate nodes; start nothing
    #[arg(long)]
    pub(crate) plan: bool,
    /// Placement strategy
    #[arg(long, value_parser = choice::<PlacementStrategy>(PLACEMENTS))]
    strategy: Option<PlacementStrategy>,
    /// Label that the node must have, with any value
    #[arg(long, value_name = "LABEL")]
    needs: Vec<String>,
    /// Free memory that the node must have
    #[arg(long, value_name = "MIB")]
    free_memory: Option<u32>,
    /// Idle CPU time that the node must have, in percent of one CPU
    #[arg(long, value_name = "PERCENT")]
    free_cpu: Option<u32>,
    /// Agent that must run on the same node
    #[arg(long, value_name = "AGENT")]
    near: Vec<Name>,
    /// Agent that must run on another node
    #[arg(long, value_name = "AGENT")]
    apart: Vec<Name>,
    /// Nodes besides this one that may keep the agent's data and copies of its log; default: all
    /// operators and admins
    #[arg(long, value_name = "NODE", value_delimiter = ',')]
    pub(crate) keepers: Vec<String>,
    /// Number of replicas, named NAME.1, NAME.2 and so on
    #[arg(long, value_name = "COUNT")]
    replicas: Option<u32>,
    /// With `--strategy spread`: label whose values the replicas are spread over
    #[arg(long, value_name = "LABEL")]
    spread_by: Option<String>,
    /// Behaviour while the cluster is partitioned
    #[arg(long, value_parser = choice::<PartitionClass>(PARTITION_CLASSES))]
    class: Option<PartitionClass>,
    /// Supervision group of the agent
    #[arg(long, value_name = "GROUP")]
    group: Option<Name>,
    /// Exits of siblings after which this agent is restarted too
    #[arg(
        long,
        value_parser = choice::<GroupStrategy>(GROUP_STRATEGIES),
        requires = "group",
        default_value = "one-for-one"
    )]
    group_strategy: GroupStrategy,
    /// Position in the start order of the group
    #[arg(long, value_name = "NUMBER", requires = "group", default_value_t = 0)]
    order: u32,
    /// Agent that this agent depends on; `AGENT=stop` and `AGENT=restart` define the reaction to
    /// its loss
    #[arg(long, value_name = "AGENT", value_parser = dependency)]
    depends_on: Vec<Dependency>,
}

impl PlaceArgs {
    /// Applies the given arguments to a specification; fields without an argument stay unchanged.
    pub(crate) fn apply(&self, spec: &mut AgentSpec) {
        let placement = &mut spec.placement;
        if let Some(strategy) = self.strategy {
            placement.strategy = strategy;
        }
        placement.capabilities.extend(self.needs.iter().cloned());
        placement.near.extend(self.near.iter().cloned());
        placement.apart.extend(self.apart.iter().cloned());
        if let Some(mib) = self.free_memory {
            placement.free_memory_mib = mib;
        }
        if let Some(percent) = self.free_cpu {
            placement.free_cpu_percent = percent;
        }
        if let Some(label) = &self.spread_by {
            placement.spread_by = Some(label.clone());
        }
        if let Some(replicas) = self.replicas {
            spec.replicas = replicas;
        }
        if let Some(class) = self.class {
            spec.class = class;
        }
        if let Some(name) = &self.group {
            let strategy = self.group_strategy;
            spec.group = Some(SupervisionGroup { name: name.clone(), strategy, order: self.order });
        }
        spec.depends_on.extend(self.depends_on.iter().cloned());
    }
}

/// Parses `AGENT`, or `AGENT=ignore`, `=stop` or `=restart`.
fn dependency(text: &str) -> Result<Dependency, String> {
    let (on, loss) = match text.split_once('=') {
        None | Some((_, "ignore")) => (text.split('=').next().unwrap_or(text), OnLoss::Ignore),
        Some((on, "stop")) => (on, OnLoss::Stop),
        Some((on, "restart")) => (on, OnLoss::Restart),
        Some(_) => return Err("expected ignore, stop or restart after =".to_owned()),
    };
    let on = on.parse().map_err(|error: covey_types::ids::IdError| error.to_string())?;
    Ok(Dependency { on, loss })
}

#[cfg(test)]
mod tests {
    use covey_types::agent::OnLoss;

    use super::dependency;

    #[test]
    fn dependency_argument_specifies_the_reaction_to_its_loss() {
        let parse = |text| dependency(text).map(|parsed| (parsed.on.to_string(), parsed.loss));

        assert_eq!(parse("db"), Ok(("db".to_owned(), OnLoss::Ignore)));
        assert_eq!(parse("db=ignore"), Ok(("db".to_owned(), OnLoss::Ignore)));
        assert_eq!(parse("lab/db=stop"), Ok(("lab/db".to_owned(), OnLoss::Stop)));
        assert_eq!(parse("db=restart"), Ok(("db".to_owned(), OnLoss::Restart)));
        assert!(parse("db=later").is_err());
        assert!(parse("=stop").is_err());
    }
}
