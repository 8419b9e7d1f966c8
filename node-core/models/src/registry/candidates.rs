//! Servers that may answer a request for a model.
//!
//! A request names a model, or an alias that the settings map to several models. This module finds
//! the matching servers and describes their load and speed; `choice` then ranks them.
//!
//! A *hosted* API runs outside the cluster, whereas a *local* model runs on any of its computers.
//! If both have the same name, a private prompt could leave the cluster by accident. The hosted API
//! therefore gets no requests for that name, unless the settings list it as preferred or fallback.

#[cfg(test)]
mod tests;

use std::{collections::BTreeMap, iter::once, sync::Arc, time::Duration};

use covey_cluster_logic::settings::{Names, Values};
use covey_types::{Name, NodeId};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{
    MODEL_TTL, ModelSpeed, ModelTable, REPORT_TIMEOUT, ServedModel,
    choice::{ModelHost, Residence},
    local_names::LocalNames,
    matches_model_name,
    speed::SpeedRecord,
};

/// Maximum number of speeds in a report, far more than the models that one computer uses.
const MAX_REPORTED_SPEEDS: usize = 256;

/// Rank of a server among those that have a model. Earlier variants are chosen first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum ServerPriority {
    /// Gets the requests unless it is much busier than the others.
    Preferred,
    /// Ranked by the expected wait.
    Normal,
    /// Gets only the requests that no other server takes.
    Fallback,
    /// Hosted API, used only for models that no server inside the cluster has.
    Separate,
}

/// Inputs to the choice of a server, besides the reports of the members.
#[derive(Debug, Default)]
pub(super) struct Routing {
    pub(super) settings: Arc<Values>,
    /// This node; `None` until `computers` is first read.
    pub(super) own_node: Option<NodeId>,
    pub(super) computers: BTreeMap<NodeId, Computer>,
    pub(super) local_names: LocalNames,
    /// Reason why the file of `local_names` is out of date.
    pub(super) save_error: Option<String>,
    /// Measurements of this node, by server and by the server's id of the model.
    pub(super) speeds: BTreeMap<Name, BTreeMap<String, SpeedRecord>>,
}

/// Member of the cluster.
#[derive(Clone, Debug, Default)]
pub(super) struct Computer {
    pub(super) name: String,
    /// Memory of all measured GPUs in MiB; 0 without one.
    pub(super) video_mib: u64,
    /// Part of `video_mib` that is in use.
    pub(super) video_used_mib: u64,
}

/// One model on one server: a possible destination for a request.
#[derive(Clone, Copy, Debug)]
pub(super) struct Candidate<'a> {
    pub(super) agent: &'a Name,
    pub(super) model: &'a ServedModel,
    /// Node that reported the server; `None` for this node.
    pub(super) node: Option<NodeId>,
    /// Age of the report.
    pub(super) age: Duration,
}

impl Candidate<'_> {
    /// Whether the node of the server has missed its last few reports.
    pub(super) fn is_silent(&self) -> bool {
        self.age > REPORT_TIMEOUT
    }

    /// Whether the report is too old for the model to stay listed.
    pub(super) fn is_expired(&self) -> bool {
        self.age >= MODEL_TTL
    }
}

impl Computer {
    /// Whether enough video memory is free to load a model. We never require more than three
    /// quarters of the total, however large the model is, because the desktop always uses some.
    fn has_room_for(&self, size_mib: u32) -> bool {
        let needed_mib = u64::from(size_mib).min(self.video_mib / 4 * 3);
        self.video_mib.saturating_sub(self.video_used_mib) >= needed_mib
    }
}

impl Routing {
    /// Returns the priority of a server for one of its models.
    pub(super) fn priority(&self, agent: &Name, model: &ServedModel) -> ServerPriority {
        if selects(&self.settings.fallback_servers, agent) {
            ServerPriority::Fallback
        } else if selects(&self.settings.preferred_servers, agent) {
            ServerPriority::Preferred
        } else if model.facts.is_hosted {
            ServerPriority::Separate
        } else {
            ServerPriority::Normal
        }
    }

    /// Returns the models of an alias; empty for any other name. Aliases do not nest.
    fn alias_targets(&self, name: &str) -> &[String] {
        for (alias, targets) in self.settings.model_aliases.iter() {
            if is_same_model(alias, name) {
                return targets;
            }
        }

        &[]
    }

    /// Returns the speeds that this node has measured, for its report.
    pub(super) fn reported_speeds(&self) -> Vec<ModelSpeed> {
        let mut speeds = Vec::new();
        for (agent, records) in &self.speeds {
            for (id, record) in records {
                let Some(token_time) = record.settled_token_time() else {
                    continue;
                };
                let Ok(token_us) = u64::try_from(token_time.as_micros()) else {
                    continue;
                };

                speeds.push(ModelSpeed { agent: agent.clone(), model: id.clone(), token_us });
                if speeds.len() == MAX_REPORTED_SPEEDS {
                    return speeds;
                }
            }
        }

        speeds
    }

    /// Returns the record of a server's model, which is created if necessary.
    pub(super) fn speed_mut(&mut self, agent: Name, id: String) -> &mut SpeedRecord {
        self.speeds.entry(agent).or_default().entry(id).or_default()
    }
}

impl ModelTable {
    /// Iterates over the models of all servers, even if their report has expired.
    pub(super) fn served_models(&self) -> impl Iterator<Item = Candidate<'_>> {
        let local = self.local.iter().flat_map(|(agent, (models, _))| {
            models.iter().map(move |model| Candidate {
                agent,
                model,
                node: None,
                age: Duration::ZERO,
            })
        });

        let remote = self.reports.iter().flat_map(|(reporter, (report, arrived_at))| {
            let node = Some(*reporter);
            let age = arrived_at.elapsed();
            report.servers.iter().flat_map(move |server| {
                let agent = &server.agent;
                server
                    .models
                    .iter()
                    .map(move |model| Candidate { agent, model, node, age })
            })
        });

        local.chain(remote)
    }

    /// Returns the servers that may get a request for `name`, even if their report has expired. A
    /// server that has several models of an alias appears once, with the first of these models.
    pub(super) fn candidates(&self, name: &str) -> Vec<Candidate<'_>> {
        let targets = self.routing.alias_targets(name);
        let is_alias = !targets.is_empty();

        // Look for the alias's targets first, then for the name itself. Each comes with a flag that
        // says whether a hosted API may serve it. The targets were chosen explicitly, so it may.
        // But an alias must not select a hosted model that merely happens to share its name.
        let wanted_models = targets
            .iter()
            .map(|target| (target.as_str(), true))
            .chain(once((name, !is_alias)));

        let mut candidates = Vec::<Candidate<'_>>::new();
        for (wanted, may_be_hosted) in wanted_models {
            for found in self.served_models() {
                if !matches_model_name(&found.model.id, wanted) {
                    continue;
                }

                // Prompts for a local model must not leave the cluster.
                let priority = self.routing.priority(found.agent, found.model);
                let is_separate = priority == ServerPriority::Separate;
                if is_separate && (!may_be_hosted || self.is_local(wanted)) {
                    continue;
                }

                // An agent that has moved appears in the reports of both nodes. The newer one wins.
                match candidates.iter_mut().find(|known| known.agent == found.agent) {
                    Some(known) if known.node != found.node && found.age < known.age => {
                        *known = found;
                    }
                    Some(_) => {}
                    None => candidates.push(found),
                }
            }
        }

        candidates
    }

    /// Returns `true` if a server of the cluster itself has the model, or had it when it last ran.
    pub(super) fn is_local(&self, name: &str) -> bool {
        let in_model_lists = self
            .served_models()
            .filter(|it| !it.model.facts.is_hosted)
            .map(|it| it.model.id.as_str());
        let remembered_here = self.routing.local_names.ids();
        let remembered_by_members = self
            .fresh_reports()
            .flat_map(|report| &report.local_names)
            .map(String::as_str);

        in_model_lists
            .chain(remembered_here)
            .chain(remembered_by_members)
            .any(|id| is_same_model(id, name))
    }

    /// Whether `name` is a local model, or an alias for at least one local model.
    pub(super) fn is_known(&self, name: &str) -> bool {
        let targets = self.routing.alias_targets(name);
        targets.iter().any(|target| self.is_local(target)) || self.is_local(name)
    }

    /// Describes the load and speed of a server, from this node's records and the members' reports.
    pub(super) fn host(&self, candidate: &Candidate<'_>) -> ModelHost {
        let Candidate { agent, model, node, .. } = *candidate;
        let empty_record = SpeedRecord::default();
        let record = self
            .routing
            .speeds
            .get(agent)
            .and_then(|records| records.get(&model.id))
            .unwrap_or(&empty_record);

        let reported_time = self
            .fresh_reports()
            .flat_map(|report| &report.speeds)
            .filter(|speed| speed.agent == *agent && speed.model == model.id)
            .map(|speed| Duration::from_micros(speed.token_us))
            .min();
        // Use our own measurements once we have several. A single one may include the time to load
        // the model, so it is used only if no other member reports a speed.
        let token_time = record.settled_token_time().or(reported_time).or(record.token_time());
        let in_flight = self
            .uses_of(agent)
            .map(|(_, usage)| usage.in_flight)
            .fold(0, u32::saturating_add);

        ModelHost {
            agent: agent.clone(),
            node,
            is_silent: candidate.is_silent(),
            priority: self.routing.priority(agent, model),
            in_flight,
            residence: self.residence(candidate, record),
            token_time,
            trial: record.trial(reported_time.is_some()),
            demand: record.demand(),
        }
    }

    /// Determines whether a model is in memory, and otherwise whether its computer has room for it.
    fn residence(&self, candidate: &Candidate<'_>, record: &SpeedRecord) -> Residence {
        let facts = &candidate.model.facts;
        // If a server does not say whether the model is loaded, we assume that it is.
        if facts.is_loaded != Some(false) || record.is_loaded() {
            return Residence::Loaded;
        }

        if let Some(node) = candidate.node.or(self.routing.own_node)
            && let Some(computer) = self.routing.computers.get(&node)
            && let Some(size_mib) = facts.size_mib
            && !computer.has_room_for(size_mib)
        {
            return Residence::NoRoom;
        }

        Residence::OnDisk
    }

    /// Records that `agent` gets a request for `name`, and that the model's other servers were
    /// skipped. Returns the id under which `agent` lists the model.
    pub(super) fn count_request(&mut self, agent: &Name, name: &str) -> Option<String> {
        let models: Vec<(Name, String)> = self
            .candidates(name)
            .into_iter()
            .map(|it| (it.agent.clone(), it.model.id.clone()))
            .collect();

        let mut chosen_id = None;
        for (server, id) in models {
            if server == *agent {
                chosen_id = Some(id.clone());
                self.routing.speed_mut(server, id).count_request();
            } else {
                self.routing.speed_mut(server, id).count_skip();
            }
        }

        chosen_id
    }
}

/// Whether `names` contains an agent. A replica such as `qwen.2` is also selected by `qwen`.
fn selects(names: &Names, agent: &Name) -> bool {
    if names.has(agent) {
        return true;
    }

    let Some((parent, suffix)) = agent.as_str().rsplit_once('.') else {
        return false;
    };
    let is_replica = suffix.parse::<u32>().is_ok();
    is_replica && Name::new(parent).is_ok_and(|parent| names.has(&parent))
}

/// Returns `true` if two names differ at most by the tag `:latest`.
pub(super) fn is_same_model(first: &str, second: &str) -> bool {
    matches_model_name(first, second) || matches_model_name(second, first)
}
