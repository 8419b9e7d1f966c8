//! Command for the name of one service under the domain.

use covey_node_logic::{Command, node::ServiceAddressView};
use covey_types::Name;
use serde::{Deserialize, Serialize};
use ts_rs::TS;

use super::{ApiResult, Control, ErrorCode};

/// Chooses the clients and the port of `https://NAME.DOMAIN`. An absent field keeps its value.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, TS)]
#[serde(deny_unknown_fields)]
pub struct SetServiceAddress {
    pub name: Name,
    /// `true` to admit clients from the internet. Covey asks them for no password.
    #[ts(optional = nullable)]
    pub internet: Option<bool>,
    /// Published port to which the name leads. It must speak plain HTTP.
    #[ts(optional = nullable)]
    pub port: Option<u16>,
}

pub(super) async fn set(
    control: &Control,
    request: SetServiceAddress,
) -> ApiResult<ServiceAddressView> {
    let SetServiceAddress { name, internet, port } = request;
    let wanted = name.clone();
    let lookup = control.node.read(move |node| {
        let spec = node.spec(&wanted)?;
        Some((spec.clone(), node.changed_service_access(spec, internet, port)))
    });
    let Some((spec, access)) = lookup.await? else {
        return Err(ErrorCode::UnknownAgent { name }.into());
    };
    let access = access.map_err(|error| ErrorCode::BadArguments { reason: error.to_string() })?;

    control
        .execute(Command::SetServiceAccess { name: spec.name.clone(), access })
        .await?;
    Ok(control.node.read(move |node| node.service_address(&spec)).await?)
}
