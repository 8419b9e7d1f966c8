//! Effect of reservations on requests to models.

use axum::http::request::Parts;
use covey_state::economics::reservation::{ActiveReservation, ReservationTarget, blocking};
use covey_types::{Name, Wall, account::Account, model_key::ModelKey};

use super::{AgentPort, ConnectError, Gateway, connections::Instance};
use crate::{
    observe::sentence::format_time,
    serve::{
        models::{ModelError, OwnModel},
        reservations::active_reservations,
    },
};

impl Gateway {
    /// Removes the servers on which `model` is reserved for another account than that of a request.
    ///
    /// # Errors
    ///
    /// [`ModelError::Reserved`] if that removes the last server.
    pub(super) fn drop_reserved(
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
        let mut ends = Vec::new();
        for candidate in self.models.own_candidates(model) {
            if agents.contains(&candidate.agent)
                && let Some(end) = self.reserved_until(&active, &account, &candidate)
            {
                agents.retain(|agent| *agent != candidate.agent);
                ends.push(end);
            }
        }
        match ends.into_iter().min() {
            Some(end) if agents.is_empty() => {
                Err(ModelError::Reserved { model: model.to_owned(), until: format_time(end) })
            }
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
    pub(super) fn unreserved_instances(
        &self,
        agent: &Name,
        port: AgentPort,
    ) -> Result<Vec<Instance>, ConnectError> {
        let mut instances = self.instances(agent);
        let active = active_reservations(&self.consensus);
        if port != AgentPort::Http || active.is_empty() {
            return Ok(instances);
        }
        let account = self.own_account();
        let models = self.models.own_models();
        let mut ends = Vec::new();
        instances.retain(|(server, _)| {
            let served = models.iter().filter(|model| model.agent == *server);
            let end =
                served.filter_map(|model| self.reserved_until(&active, &account, model)).max();
            ends.extend(end);
            end.is_none()
        });
        match ends.into_iter().min() {
            Some(end) if instances.is_empty() => {
                Err(ConnectError::Reserved { until: format_time(end) })
            }
            Some(_) | None => Ok(instances),
        }
    }

    /// Returns `true` if a running server has a reserved model, and admits `holder` to that model.
    pub(crate) fn serves_holder(&self, target: &ReservationTarget, holder: &Account) -> bool {
        let active = active_reservations(&self.consensus);
        self.models.own_models().iter().any(|model| {
            target.is_model(&model.id)
                && self.rpc.routes().get(&model.agent).is_some()
                && self.reserved_until(&active, holder, model).is_none()
        })
    }

    /// Returns the end of the reservation that keeps `account` from a model of a server.
    fn reserved_until(
        &self,
        active: &[ActiveReservation],
        account: &Account,
        model: &OwnModel,
    ) -> Option<Wall> {
        let node = self.rpc.routes().get(&model.agent)?.node;
        blocking(active, account, node, &model.id).map(|reservation| reservation.end)
    }

    /// Returns the account of a request: that of its key, that which [`Self::chat`] has stated, or
    /// else that of this computer.
    fn account_of(&self, parts: &Parts) -> Account {
        let of_key = parts.extensions.get::<ModelKey>().map(|key| &key.account);
        let stated = of_key.or_else(|| parts.extensions.get::<Account>());
        stated.cloned().unwrap_or_else(|| self.own_account())
    }

    fn own_account(&self) -> Account {
        Account::Owner(self.net.node())
    }
}
