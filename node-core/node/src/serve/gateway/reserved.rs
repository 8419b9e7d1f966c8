//! Effect of reservations on requests to models.

use std::collections::BTreeMap;

use axum::http::request::Parts;
use covey_cluster_logic::market::reservation::{ActiveReservation, ReservationTarget, blocking};
use covey_os::sockets;
use covey_types::{Name, NodeId, account::Account, job::JobSpec, model_key::ModelKey};
use tokio::task::spawn_blocking;

use super::{AgentPort, ConnectError, Downstream, Gateway, connections::Instance};
use crate::serve::{
    models::{ModelError, OwnModel},
    reservations::{active_reservations, describe_now},
};

impl Gateway {
    /// Removes the servers on which `model` is reserved for another account than that of a request.
    ///
    /// # Errors
    ///
    /// [`ModelError::Reserved`] if that removes the last server.
    pub(super) async fn drop_reserved(
        &self,
        agents: &mut Vec<Name>,
        model: &str,
        parts: &Parts,
    ) -> Result<(), ModelError> {
        let active = active_reservations(&self.consensus);
        if active.is_empty() {
            return Ok(());
        }
        let account = self.account_of(parts);
        let mut obstacles = Vec::new();
        for candidate in self.models.own_candidates(model) {
            if agents.contains(&candidate.agent)
                && let Some(obstacle) = self.obstacle(&active, &account, &candidate)
            {
                agents.retain(|agent| *agent != candidate.agent);
                obstacles.push(obstacle);
            }
        }
        match obstacles.into_iter().min_by_key(|it| it.end) {
            Some(obstacle) if agents.is_empty() => Err(ModelError::Reserved {
                model: model.to_owned(),
                reservation: describe_now(obstacle, &self.requests).await,
            }),
            Some(_) | None => Ok(()),
        }
    }

    /// Returns the instances of an agent that this computer may use at the agent's own address. The
    /// model of such a request is not read, so one reserved model closes its whole server.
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
        let mut instances = self.instances(agent);
        let active = active_reservations(&self.consensus);
        if port != AgentPort::Http || active.is_empty() {
            return Ok(instances);
        }
        // Clients share these connections, so the job behind a request is unknown.
        let holder = holder_among(&self.job_users(&active), &active);
        let account = holder.map_or_else(|| self.own_account(), Account::Owner);
        let models = self.models.own_models();
        let mut obstacles = Vec::new();
        instances.retain(|(server, _)| {
            let served = models.iter().filter(|model| model.agent == *server);
            let obstacle = served
                .filter_map(|model| self.obstacle(&active, &account, model))
                .max_by_key(|it| it.end);
            obstacles.extend(obstacle);
            obstacle.is_none()
        });
        match obstacles.into_iter().min_by_key(|it| it.end) {
            Some(obstacle) if instances.is_empty() => Err(ConnectError::Reserved {
                reservation: describe_now(obstacle, &self.requests).await,
            }),
            Some(_) | None => Ok(instances),
        }
    }

    /// Returns `true` if a running server has a reserved model, and admits `holder` to that model.
    pub(crate) fn serves_holder(&self, target: &ReservationTarget, holder: &Account) -> bool {
        let active = active_reservations(&self.consensus);
        self.models.own_models().iter().any(|model| {
            target.is_model(&model.id)
                && self.rpc.routes().get(&model.agent).is_some()
                && self.obstacle(&active, holder, model).is_none()
        })
    }

    /// Returns the reservation that keeps `account` from a model of a server.
    fn obstacle<'a>(
        &self,
        active: &'a [ActiveReservation],
        account: &Account,
        model: &OwnModel,
    ) -> Option<&'a ActiveReservation> {
        let node = self.rpc.routes().get(&model.agent)?.node;
        blocking(active, account, node, &model.id)
    }

    /// Returns the account of the submitter if a client is a job, and a reservation is in force.
    ///
    /// Only Linux tells the process behind a connection. Elsewhere, all clients count for a holder
    /// while a job of that holder runs on this computer.
    pub(super) async fn account_of_job(&self, client: &Downstream) -> Option<Account> {
        let active = active_reservations(&self.consensus);
        let peer = client.peer.filter(|_| !active.is_empty())?;
        let users = self.job_users(&active);
        if users.values().all(|user| *user == self.net.node()) {
            return None;
        }

        let lookup = spawn_blocking(move || sockets::client_variable(peer, JobSpec::VARIABLE));
        let user = match lookup.await.ok()? {
            Ok(job) => users.get(&job?.parse::<u64>().ok()?).copied(),
            Err(_) => holder_among(&users, &active),
        };
        user.map(Account::Owner)
    }

    /// Returns the jobs on this computer, each with the node for whose user it works.
    fn job_users(&self, active: &[ActiveReservation]) -> BTreeMap<u64, NodeId> {
        let Some(group) = self.consensus.group() else { return BTreeMap::new() };
        group.read_tasks(|state| state.tasks().job_users(self.net.node(), active))
    }

    /// Returns the account of a request: that of its key, its job or its session, or else that of
    /// this computer.
    fn account_of(&self, parts: &Parts) -> Account {
        let of_key = parts.extensions.get::<ModelKey>().map(|key| &key.account);
        let stated = of_key.or_else(|| parts.extensions.get::<Account>());
        stated.cloned().unwrap_or_else(|| self.own_account())
    }

    fn own_account(&self) -> Account {
        Account::Owner(self.net.node())
    }
}

/// Returns a user of these jobs who holds a reservation.
fn holder_among(users: &BTreeMap<u64, NodeId>, active: &[ActiveReservation]) -> Option<NodeId> {
    users.values().copied().find(|user| active.iter().any(|it| it.holder == *user))
}
