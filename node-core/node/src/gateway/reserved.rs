//! Effect of reservations on requests to models.
//!
//! A user, the *holder*, can reserve a model or a computer for some time. Meanwhile the gateway
//! keeps the requests of other accounts away from the reserved servers. A reservation that stands
//! in the way of a request is called an *obstacle* here.

use std::collections::BTreeMap;

use axum::http::request::Parts;
use covey_cluster_logic::market::reservation::{ActiveReservation, ReservationTarget, blocking};
use covey_os::{sockets, task::spawn_blocking};
use covey_types::{Name, NodeId, account::Account, job::JobSpec, model_key::ModelKey};

use super::{AgentPort, ConnectError, Downstream, Gateway, OwnModel, connections::Instance};
use crate::reservations::{active_reservations, describe_now};

impl Gateway {
    /// Removes from `agents` the servers on which the requested model is reserved for someone other
    /// than the request's sender. `candidates` lists the models that may answer the request.
    ///
    /// # Errors
    ///
    /// A description of the reservation if that removes the last server.
    pub async fn drop_reserved(
        &self,
        agents: &mut Vec<Name>,
        candidates: impl FnOnce() -> Vec<OwnModel>,
        parts: &Parts,
    ) -> Result<(), String> {
        let active = active_reservations(&self.consensus);
        if active.is_empty() {
            return Ok(());
        }

        let account = self.account_of(parts);
        let mut obstacles = Vec::new();
        for candidate in candidates() {
            if agents.contains(&candidate.agent)
                && let Some(obstacle) = self.obstacle(&active, &account, &candidate)
            {
                agents.retain(|agent| *agent != candidate.agent);
                obstacles.push(obstacle);
            }
        }

        // The error names the reservation that ends first.
        if agents.is_empty()
            && let Some(obstacle) = first_to_end(obstacles)
        {
            return Err(describe_now(obstacle, &self.requests).await);
        }

        Ok(())
    }

    /// Returns the agent's instances, without model servers that are reserved for someone else.
    ///
    /// This covers requests that address a server directly, as at `NAME.localhost`. Their bodies
    /// are not read, so the model is unknown, and one reserved model blocks the whole server.
    ///
    /// # Errors
    ///
    /// [`ConnectError::Reserved`] if all instances are model servers that are reserved for other
    /// accounts.
    pub(super) async fn unreserved_instances(
        &self,
        agent: &Name,
        port: AgentPort,
    ) -> Result<Vec<Instance>, ConnectError> {
        let instances = self.instances(agent);
        let active = active_reservations(&self.consensus);
        if port != AgentPort::Http || active.is_empty() {
            return Ok(instances);
        }

        // Connections are pooled, so it is unknown which local client will use this one. If a
        // holder has a job on this computer, assume that the request comes from that job.
        let account = match holder_among(&self.job_users(&active), &active) {
            Some(holder) => Account::Owner(holder),
            None => self.own_account(),
        };

        let models = self.models.read(|hook| hook.own_models());
        let mut obstacles = Vec::new();
        let mut unreserved = Vec::new();
        for instance in instances {
            // A server stays blocked until the last reservation of its models ends.
            let last_obstacle = models
                .iter()
                .filter(|model| model.agent == instance.name)
                .filter_map(|model| self.obstacle(&active, &account, model))
                .max_by_key(|obstacle| obstacle.end);
            match last_obstacle {
                Some(obstacle) => obstacles.push(obstacle),
                None => unreserved.push(instance),
            }
        }

        if unreserved.is_empty()
            && let Some(obstacle) = first_to_end(obstacles)
        {
            let reservation = describe_now(obstacle, &self.requests).await;
            return Err(ConnectError::Reserved { reservation });
        }

        Ok(unreserved)
    }

    /// Returns `true` if `holder` can currently use the model in `target` on some running server.
    pub(crate) fn serves_holder(&self, target: &ReservationTarget, holder: &Account) -> bool {
        let active = active_reservations(&self.consensus);
        self.models.read(|hook| hook.own_models()).iter().any(|model| {
            target.is_model(&model.id)
                && self.rpc.routes().get(&model.agent).is_some()
                && self.obstacle(&active, holder, model).is_none()
        })
    }

    /// Returns the reservation that prevents `account` from using `model` on its server, if any.
    fn obstacle<'a>(
        &self,
        active: &'a [ActiveReservation],
        account: &Account,
        model: &OwnModel,
    ) -> Option<&'a ActiveReservation> {
        let node = self.rpc.routes().get(&model.agent)?.node;
        blocking(active, account, node, &model.id)
    }

    /// Returns the submitter's account if `client` is a job, so that the job can use its
    /// submitter's reservations. Returns `None` while no reservation is in force.
    ///
    /// Only Linux reveals the process behind a connection. On other systems, every client is
    /// treated as a holder's job while such a job runs on this computer.
    pub async fn account_of_job(&self, client: &Downstream) -> Option<Account> {
        let active = active_reservations(&self.consensus);
        if active.is_empty() {
            return None;
        }
        let peer = client.peer?;

        // The jobs of this computer's own user have the default account, and need no lookup.
        let users = self.job_users(&active);
        if users.values().all(|user| *user == self.net.node()) {
            return None;
        }

        // The process of a job has the job's id in an environment variable.
        let lookup = spawn_blocking(move || sockets::client_variable(peer, JobSpec::VARIABLE));
        let user = match lookup.await.ok()? {
            Ok(Some(variable)) => {
                let job_id: u64 = variable.parse().ok()?;
                users.get(&job_id).copied()
            }
            // The client is not a job.
            Ok(None) => None,
            // The process cannot be identified.
            Err(_) => holder_among(&users, &active),
        };
        user.map(Account::Owner)
    }

    /// Maps the id of each job on this computer to its user. Users are identified by their nodes.
    fn job_users(&self, active: &[ActiveReservation]) -> BTreeMap<u64, NodeId> {
        let Some(group) = self.consensus.group() else {
            return BTreeMap::new();
        };
        group.read_tasks(|state| state.tasks().job_users(self.net.node(), active))
    }

    /// Returns the account behind the key, the job or the session of a request. All other requests
    /// belong to the owner of this computer.
    fn account_of(&self, parts: &Parts) -> Account {
        if let Some(key) = parts.extensions.get::<ModelKey>() {
            return key.account.clone();
        }

        parts
            .extensions
            .get::<Account>()
            .cloned()
            .unwrap_or_else(|| self.own_account())
    }

    fn own_account(&self) -> Account {
        Account::Owner(self.net.node())
    }
}

fn first_to_end(reservations: Vec<&ActiveReservation>) -> Option<&ActiveReservation> {
    reservations.into_iter().min_by_key(|reservation| reservation.end)
}

/// Returns a user of these jobs who holds a reservation.
fn holder_among(users: &BTreeMap<u64, NodeId>, active: &[ActiveReservation]) -> Option<NodeId> {
    users
        .values()
        .copied()
        .find(|user| active.iter().any(|reservation| reservation.holder == *user))
}
