//! Arguments for the placement of an agent and its relations to other agents.

use clap::Args;
use covey_types::agent::{AgentSpec, Dependency, OnLoss, PartitionClass, PlacementStrategy};

use crate::args::choices::{PARTITION_CLASSES, PLACEMENTS, choice};

#[derive(Debug, Default, Args)]
pub(crate) struct PlacementArgs {
    /// Show which computers could run it, and start nothing
    #[arg(long)]
    pub(crate) dry_run: bool,
    /// How Covey chooses the computer
    #[arg(long, value_parser = choice::<PlacementStrategy>(PLACEMENTS))]
    strategy: Option<PlacementStrategy>,
    /// Run only on computers with this label: `room=lab`, or `gpu` for any value
    #[arg(long, value_name = "LABEL[=VALUE]")]
    needs: Vec<String>,
    /// Other computers that may store the agent's data and log. Default: all admins
    #[arg(long, value_name = "NODE", value_delimiter = ',')]
    pub(crate) keepers: Vec<String>,
    /// Run several copies, named NAME.1, NAME.2 and so on
    #[arg(long, value_name = "COUNT")]
    replicas: Option<u32>,
    /// What to do when your computers can't reach each other
    #[arg(long, value_parser = choice::<PartitionClass>(PARTITION_CLASSES))]
    class: Option<PartitionClass>,
    /// Another agent that this one needs. Add `=stop` or `=restart` to stop or restart this one
    /// when the other is lost
    #[arg(long, value_name = "AGENT", value_parser = dependency)]
    depends_on: Vec<Dependency>,
}

impl PlacementArgs {
    /// Applies the given arguments to a specification; fields without an argument stay unchanged.
    pub(crate) fn apply(&self, spec: &mut AgentSpec) {
        let placement = &mut spec.placement;
        if let Some(strategy) = self.strategy {
            placement.strategy = strategy;
        }
        for need in &self.needs {
            if let Some((label, value)) = need.split_once('=') {
                placement.labels.insert(label.to_owned(), value.to_owned());
            } else {
                placement.capabilities.push(need.clone());
            }
        }

        if let Some(replicas) = self.replicas {
            spec.replicas = replicas;
        }
        if let Some(class) = self.class {
            spec.class = class;
        }
        spec.depends_on.extend(self.depends_on.iter().cloned());
    }
}

/// Parses `AGENT`, or `AGENT=ignore`, `=stop` or `=restart`.
fn dependency(text: &str) -> Result<Dependency, String> {
    let (agent, reaction) = text.split_once('=').unwrap_or((text, "ignore"));
    let loss = match reaction {
        "ignore" => OnLoss::Ignore,
        "stop" => OnLoss::Stop,
        "restart" => OnLoss::Restart,
        _ => return Err("expected ignore, stop or restart after =".to_owned()),
    };

    let on = agent
        .parse()
        .map_err(|error: covey_types::ids::IdError| error.to_string())?;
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
