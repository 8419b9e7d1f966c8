//! Servers that may answer a request for a model, by the settings for aliases and priorities.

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

/// Rank of a server among the servers of a model, the first choice first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum ServerPriority {
    /// Gets the requests unless it is much busier than the others.
    Preferred,
    /// Ranked by the expected wait.
    Normal,
    /// Gets only the requests that no other server takes.
    Fallback,
    /// Hosted API that gets no request for a model of the cluster's own servers.
    Separate,
}

/// Knowledge for the choice of a server, besides the reports.
#[derive(Debug, Default)]
pub(super) struct Routing {
    pub(super) settings: Arc<Values>,
    /// This node; `None` until `computers` is first read.
    pub(super) own_node: Option<NodeId>,
    pub(super) computers: BTreeMap<NodeId, Computer>,
    pub(super) local_names: LocalNames,
    /// Reason why the file of `local_names` is out of date.
    pub(super) save_error: Option<String>,
    /// Records by server and by the server's id of the model.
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

/// Model of a server.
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
    pub(super) fn is_silent(&self) -> bool {
        self.age > REPORT_TIMEOUT
    }

    pub(super) fn is_expired(&self) -> bool {
        self.age >= MODEL_TTL
    }
}

impl Computer {
    /// Returns `true` unless other work takes the video memory that a model needs. A model that is
    /// larger than the GPUs needs three quarters of them, which leaves room for the desktop.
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
        let mut aliases = self.settings.model_aliases.iter();
        let alias = aliases.find(|(alias, _)| is_same_model(alias, name));
        alias.map(|(_, targets)| targets).unwrap_or_default()
    }

    /// Returns the speeds that this node has measured, for its report.
    pub(super) fn reported_speeds(&self) -> Vec<ModelSpeed> {
        let speeds = self.speeds.iter().flat_map(|(agent, records)| {
            records.iter().filter_map(move |(id, record)| {
                let token_us = record.settled_token_time()?.as_micros().try_into().ok()?;
                Some(ModelSpeed { agent: agent.clone(), model: id.clone(), token_us })
            })
        });
        speeds.take(MAX_REPORTED_SPEEDS).collect()
    }

    /// Returns the record of a server's model, which is created if necessary.
    pub(super) fn speed_mut(&mut self, agent: Name, id: String) -> &mut SpeedRecord {
        self.speeds.entry(agent).or_default().entry(id).or_default()
    }
}

impl ModelTable {
    /// Iterates over the models of all servers, also those of expired reports.
    pub(super) fn served_models(&self) -> impl Iterator<Item = Candidate<'_>> {
        let local = self.local.iter();
        let local = local.map(|(agent, (models, _))| (agent, models, None, Duration::ZERO));
        let remote = self.reports.iter().flat_map(|(node, (report, arrived_at))| {
            let age = arrived_at.elapsed();
            report.servers.iter().map(move |it| (&it.agent, &it.models, Some(*node), age))
        });
        local.chain(remote).flat_map(|(agent, models, node, age)| {
            models.iter().map(move |model| Candidate { agent, model, node, age })
        })
    }

    /// Returns the servers that may get a request for `name`, also those of expired reports. A
    /// server with several models of an alias appears with the first.
    pub(super) fn candidates(&self, name: &str) -> Vec<Candidate<'_>> {
        let targets = self.routing.alias_targets(name);
        // The name of an alias chooses no hosted model that happens to have the same name.
        let names = targets.iter().map(|target| (target.as_str(), true));
        let mut candidates = Vec::<Candidate<'_>>::new();
        for (name, is_chosen) in names.chain(once((name, targets.is_empty()))) {
            for found in self.served_models().filter(|it| matches_model_name(&it.model.id, name)) {
                let priority = self.routing.priority(found.agent, found.model);
                if priority == ServerPriority::Separate && (!is_chosen || self.is_local(name)) {
                    continue;
                }
                // An agent that has moved appears in the reports of both nodes.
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
        let listed = self.served_models().filter(|it| !it.model.facts.is_hosted);
        let listed = listed.map(|it| it.model.id.as_str());
        let reported = self.fresh_reports().flat_map(|report| &report.local_names);
        let mut ids =
            listed.chain(self.routing.local_names.ids()).chain(reported.map(String::as_str));
        ids.any(|id| is_same_model(id, name))
    }

    /// Returns `true` if `name`, or a model of that alias, is a model of the cluster's own servers.
    pub(super) fn is_known(&self, name: &str) -> bool {
        let targets = self.routing.alias_targets(name).iter().map(String::as_str);
        targets.chain(once(name)).any(|name| self.is_local(name))
    }

    /// Returns a server with its load and speed, as far as this node knows those of all members.
    pub(super) fn host(&self, candidate: &Candidate<'_>) -> ModelHost {
        let Candidate { agent, model, node, .. } = *candidate;
        let unused = SpeedRecord::default();
        let records = self.routing.speeds.get(agent);
        let record = records.and_then(|records| records.get(&model.id)).unwrap_or(&unused);
        let reported_time = self
            .fresh_reports()
            .flat_map(|report| &report.speeds)
            .filter(|speed| speed.agent == *agent && speed.model == model.id)
            .map(|speed| Duration::from_micros(speed.token_us))
            .min();
        let computer =
            node.or(self.routing.own_node).and_then(|id| self.routing.computers.get(&id));
        let size = computer.zip(model.facts.size_mib);
        let residence = if model.facts.is_loaded != Some(false) || record.is_loaded() {
            Residence::Loaded
        } else if size.is_none_or(|(computer, size_mib)| computer.has_room_for(size_mib)) {
            Residence::OnDisk
        } else {
            Residence::NoRoom
        };
        let in_flight = self.uses_of(agent).map(|(_, usage)| usage.in_flight);
        ModelHost {
            agent: agent.clone(),
            node,
            is_silent: candidate.is_silent(),
            priority: self.routing.priority(agent, model),
            in_flight: in_flight.fold(0, u32::saturating_add),
            residence,
            token_time: record.settled_token_time().or(reported_time).or(record.token_time()),
            trial: record.trial(reported_time.is_some()),
            demand: record.demand(),
        }
    }

    /// Counts a request for `name` in the records of all its servers. Returns the id of the model
    /// on `agent`, which gets the request.
    pub(super) fn count_request(&mut self, agent: &Name, name: &str) -> Option<String> {
        let candidates = self.candidates(name).into_iter();
        let models: Vec<(Name, String)> =
            candidates.map(|it| (it.agent.clone(), it.model.id.clone())).collect();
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

/// Returns `true` if `names` has an agent, or the agent of a replica such as `qwen.2`.
fn selects(names: &Names, agent: &Name) -> bool {
    let replica = agent.as_str().rsplit_once('.').filter(|(_, end)| end.parse::<u32>().is_ok());
    let parent = replica.and_then(|(parent, _)| Name::new(parent).ok());
    names.has(agent) || parent.is_some_and(|parent| names.has(&parent))
}

/// Returns `true` if two names differ at most by the tag `:latest`.
pub(super) fn is_same_model(first: &str, second: &str) -> bool {
    matches_model_name(first, second) || matches_model_name(second, first)
}
