//! Commands about the API keys with which people and programs use the cluster's models.
//!
//! A key is valid on every member, and may have a budget of tokens. The cluster stores only the
//! hash of its secret, so the secret is shown just once, when the key is created.

use covey_node::control::{ApiError, ApiResult, Control, ErrorCode};
use covey_node_logic::{
    Command,
    node::{ModelKeyCommand, ModelKeyState},
};
use covey_types::{
    Name, Wall,
    account::Account,
    model_key::{ModelKey, ModelKeyId, TokenBudget},
};
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use crate::{
    registry::{hash_of_secret, new_secret, today},
    state::ModelsState,
};

/// Maximum number of keys. A node stores the usage of all keys in a single value, and rewrites it
/// every second while it is busy, so that value has to stay small.
const MAX_KEYS: usize = 100;

/// Lists the keys for the models, without their secrets.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct ListModelKeys {}

/// Creates a key for the models.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct AddModelKey {
    /// Name of the person or program, unique in the cluster.
    pub name: Name,
    /// Account whose reservations the key uses; default: the account of this node's owner. Only an
    /// admin may choose the account of another owner.
    pub account: Option<Account>,
    /// Limit of the key; `None` for no limit.
    pub budget: Option<TokenBudget>,
}

/// Changes the budget of a key; the tokens that it has used still count.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct SetModelBudget {
    pub name: Name,
    /// Limit of the key; `None` for no limit.
    pub budget: Option<TokenBudget>,
}

/// Revokes a key; responses that have begun are completed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct RevokeModelKey {
    pub name: Name,
}

/// Newly created key. This is the only reply that contains its secret.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct NewModelKey {
    /// `sk-covey-` and 64 hexadecimal digits.
    pub key: String,
    /// Base URLs at which other devices reach the models; empty unless this node is in a home
    /// network.
    pub addresses: Vec<String>,
}

/// Key for the models, without its secret. Days and months are counted in UTC.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
pub struct ModelKeyView {
    pub name: Name,
    pub account: Account,
    pub budget: Option<TokenBudget>,
    /// Time of the creation, in milliseconds since the Unix epoch.
    pub created: Wall,
    pub status: ModelKeyStatus,
    /// Tokens used today.
    pub day_tokens: u64,
    /// Tokens used in this month.
    pub month_tokens: u64,
    /// Requests made in this month.
    pub month_requests: u64,
}

/// Usability of a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(rename_all = "snake_case")]
pub enum ModelKeyStatus {
    Active,
    /// The budget is used up until its period ends.
    UsedUp,
    /// The computer that created the key has left the cluster, or has lost its role.
    Void,
}

pub(super) async fn list(control: &Control, _: ListModelKeys) -> ApiResult<Vec<ModelKeyView>> {
    let mut views: Vec<ModelKeyView> = keys(control).await?.into_iter().map(view_of).collect();
    views.sort_by(|first, second| first.name.cmp(&second.name));
    Ok(views)
}

pub(super) async fn add(control: &Control, request: AddModelKey) -> ApiResult<NewModelKey> {
    let AddModelKey { name, account, budget } = request;
    let account = account.unwrap_or_else(|| Account::Owner(control.node().id()));
    if !account.is_payable() || account == Account::Fees {
        return Err(invalid(format!("the account {account} cannot have a key")));
    }

    let existing = keys(control).await?;
    if existing.iter().any(|state| state.key.name == name) {
        return Err(invalid(format!("{name} has a key already")));
    }
    if existing.len() >= MAX_KEYS {
        return Err(invalid(format!("a cluster has at most {MAX_KEYS} keys: revoke one first")));
    }

    let secret =
        new_secret().map_err(|error| ErrorCode::Unavailable { reason: error.to_string() })?;
    let key = ModelKey { name, hash: hash_of_secret(&secret), account, budget };
    change(control, ModelKeyCommand::Add(Box::new(key))).await?;

    Ok(NewModelKey { key: secret, addresses: addresses(control) })
}

pub(super) async fn set_budget(control: &Control, request: SetModelBudget) -> ApiResult<()> {
    for key in ids_of(control, &request.name).await? {
        change(control, ModelKeyCommand::SetBudget { key, budget: request.budget }).await?;
    }
    Ok(())
}

pub(super) async fn revoke(control: &Control, request: RevokeModelKey) -> ApiResult<()> {
    for key in ids_of(control, &request.name).await? {
        change(control, ModelKeyCommand::Revoke { key }).await?;
    }
    Ok(())
}

async fn keys(control: &Control) -> ApiResult<Vec<ModelKeyState>> {
    Ok(control.node().read(|node| node.model_keys(today())).await?)
}

/// Returns the keys with this name. There can be several, because both sides of a partition may
/// have created one.
async fn ids_of(control: &Control, name: &Name) -> ApiResult<Vec<ModelKeyId>> {
    let ids: Vec<ModelKeyId> = keys(control)
        .await?
        .into_iter()
        .filter(|state| state.key.name == *name)
        .map(|state| ModelKeyId::of(&state.key.hash))
        .collect();
    if ids.is_empty() {
        return Err(invalid(format!("{name} has no key for the models")));
    }

    Ok(ids)
}

/// Executes `command`, and notifies this node's model registry that the keys have changed.
async fn change(control: &Control, command: ModelKeyCommand) -> ApiResult<()> {
    control.execute(Command::ModelKey(command)).await?;
    control.state::<ModelsState>()?.proxy.models.keys().notify();
    Ok(())
}

/// Returns the base URLs at which other devices reach the models through this node, HTTPS first.
fn addresses(control: &Control) -> Vec<String> {
    let mut addresses = control.node().gateway().model_addresses();
    if addresses.is_empty() {
        return addresses;
    }

    if let Some(url) = control.node().https_url() {
        addresses.insert(0, url);
    }
    addresses
}

fn view_of(state: ModelKeyState) -> ModelKeyView {
    let status = if state.is_void {
        ModelKeyStatus::Void
    } else if state.exhausted_budget().is_some() {
        ModelKeyStatus::UsedUp
    } else {
        ModelKeyStatus::Active
    };

    let ModelKeyState { key: ModelKey { name, account, budget, .. }, created, usage, .. } = state;
    ModelKeyView {
        name,
        account,
        budget,
        created,
        status,
        day_tokens: usage.day_tokens,
        month_tokens: usage.month_tokens,
        month_requests: usage.month_requests,
    }
}

fn invalid(reason: String) -> ApiError {
    ErrorCode::BadArguments { reason }.into()
}
