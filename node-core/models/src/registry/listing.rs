//! Descriptions of models, for clients and for people.
//!
//! Clients get the list at `/v1/models`, which merges all servers of a model into one entry. People
//! see each server separately: the standing of a model is its load, speed and priority on a server.

use std::{collections::BTreeMap, time::Duration};

use covey_types::{Name, NodeId};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use ts_rs::TS;

use super::{
    ModelFacts, Models, ServerPriority, candidates::Candidate, choice::Residence,
    matches_model_name,
};

/// Substrings that identify common models that cannot chat. We have to guess from the name, because
/// `/v1/models` does not say what a model is for.
const NON_CHAT_MARKERS: [&str; 8] =
    ["embed", "minilm", "bge-", "rerank", "whisper", "tts", "diffusion", "paraphrase"];

/// State of a model on one server, with the values that are used to route requests.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ModelStanding {
    pub(crate) facts: ModelFacts,
    pub(crate) priority: ServerPriority,
    /// Requests of all members in flight.
    pub(crate) in_flight: u32,
    /// Recent speed; `None` without a measurement.
    pub(crate) tokens_per_s: Option<u64>,
    pub(crate) conflict: Option<NameConflict>,
}

/// Problem that arises when two servers have a model of the same name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum NameConflict {
    /// This hosted model gets no requests, because a server of the cluster itself has the name.
    Shadowed,
    /// The servers have different files, so their answers and embeddings differ.
    Differs,
}

/// Returns `false` if the name is that of a model for embeddings, ranking, speech or images.
pub(crate) fn can_chat(model: &str) -> bool {
    let name = model.to_ascii_lowercase();
    !NON_CHAT_MARKERS.iter().any(|kind| name.contains(kind))
}

impl Models {
    /// Returns the state of the model `id` on a server; `None` if the server lacks the model.
    pub(crate) fn standing(&self, agent: &Name, id: &str) -> Option<ModelStanding> {
        let table = self.table.lock();
        let copies: Vec<Candidate<'_>> = table
            .served_models()
            .filter(|it| it.model.id == id && !it.is_expired())
            .collect();

        // An agent that has moved appears in the reports of both nodes. The newer one wins.
        let candidate = copies.iter().filter(|it| it.agent == agent).min_by_key(|it| it.age)?;
        let host = table.host(candidate);

        // The last probe may be out of date. `residence` also takes into account that a model must
        // be loaded if it has just answered.
        let mut facts = candidate.model.facts.clone();
        if let Some(is_loaded) = &mut facts.is_loaded {
            *is_loaded = host.residence == Residence::Loaded;
        }

        let in_flight = table
            .uses_of(agent)
            .filter(|(user, _)| matches_model_name(id, &user.model))
            .map(|(_, usage)| usage.in_flight)
            .fold(0, u32::saturating_add);

        let mut digests = copies.iter().filter_map(|it| it.model.facts.digest.as_ref());
        let conflict = if host.priority == ServerPriority::Separate && table.is_local(id) {
            Some(NameConflict::Shadowed)
        } else if let Some(own_digest) = &facts.digest
            && digests.any(|digest| digest != own_digest)
        {
            Some(NameConflict::Differs)
        } else {
            None
        };

        Some(ModelStanding {
            priority: host.priority,
            in_flight,
            tokens_per_s: host.token_time.and_then(tokens_per_s),
            conflict,
            facts,
        })
    }

    /// Returns the aliases with their models.
    pub(crate) fn aliases(&self) -> Vec<(String, Vec<String>)> {
        let table = self.table.lock();
        let aliases = table.routing.settings.model_aliases.iter();
        aliases
            .map(|(alias, models)| (alias.to_owned(), models.to_vec()))
            .collect()
    }

    /// Returns the entries of `/v1/models` by id: the models and aliases with a reachable server.
    pub(crate) fn entries(&self, is_reachable: impl Fn(&Name) -> bool) -> BTreeMap<String, Value> {
        let aliases = self.aliases().into_iter().map(|(alias, _)| alias);

        let mut entries = BTreeMap::new();
        for id in self.list().into_keys().chain(aliases) {
            let table = self.table.lock();
            let mut servers = table.candidates(&id);
            servers.retain(|it| !it.is_expired() && is_reachable(it.agent));

            if let Some(entry) = entry(&id, &servers) {
                entries.insert(id, entry);
            }
        }

        entries
    }

    /// Returns the name of a member.
    pub(crate) fn computer_name(&self, node: NodeId) -> Option<String> {
        self.table
            .lock()
            .routing
            .computers
            .get(&node)
            .map(|computer| computer.name.clone())
    }
}

/// Builds a model's entry for `/v1/models`; `None` if it has no servers. A request may reach any of
/// the servers, so the entry describes the one with the shortest context.
fn entry(id: &str, servers: &[Candidate<'_>]) -> Option<Value> {
    let facts = servers.iter().map(|it| &it.model.facts).min_by_key(|facts| {
        // Among equal contexts, a server that describes the model further is preferred.
        (facts.context_tokens.unwrap_or(u32::MAX), facts.own_fields.is_empty())
    })?;
    let created = servers.iter().map(|it| it.model.created).max();
    let owners: Vec<&str> = servers.iter().map(|it| it.agent.as_str()).collect();

    let mut entry: Map<String, Value> = serde_json::from_str(&facts.own_fields).unwrap_or_default();
    entry.insert("id".to_owned(), json!(id));
    entry.insert("object".to_owned(), json!("model"));
    entry.insert("created".to_owned(), json!(created));
    entry.insert("owned_by".to_owned(), json!(owners.join(", ")));
    if let Some(tokens) = facts.context_tokens {
        entry.insert("context_length".to_owned(), json!(tokens));
    }

    Some(Value::Object(entry))
}

/// Converts a time per token into a speed, rounded up so that no measured speed is zero.
fn tokens_per_s(token_time: Duration) -> Option<u64> {
    let token_us = u64::try_from(token_time.as_micros()).ok()?;
    if token_us == 0 {
        return None;
    }

    Some(1_000_000_u64.div_ceil(token_us))
}
