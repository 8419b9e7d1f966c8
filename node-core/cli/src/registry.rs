//! Implements `covey registry`, which stores logins for container registries as secrets.

use covey_node::control::{LogInToRegistry, RemoveSecret};
use covey_runner::RegistryLogin;
use covey_types::agent::image::{login_secret, registry_host};

use crate::{
    CliError, CliResult,
    args::RegistryVerb,
    client::{Client, MAX_TIMEOUT},
    out::Out,
    secret::read_value,
};

pub(super) async fn run(client: &Client, out: &Out, verb: RegistryVerb) -> CliResult<()> {
    match verb {
        RegistryVerb::Login { registry, user } => {
            log_in(client, out, registry_host(&registry), user).await
        }
        RegistryVerb::Logout { registry } => {
            let Some(name) = login_secret(registry_host(&registry)) else {
                return Err(CliError::Usage(format!(
                    "{registry} isn't a host name; write it like ghcr.io"
                )));
            };

            client.request(&RemoveSecret { name }).await?;
            out.done(&format!("removed the login for {registry}"));
            Ok(())
        }
    }
}

/// Stores a login. Asks for the password of `user`, or else takes the login from Docker's settings.
async fn log_in(client: &Client, out: &Out, registry: &str, user: Option<String>) -> CliResult<()> {
    let (user, password) = match (user, RegistryLogin::of_user(registry)) {
        (Some(user), _) => (user, read_value(out, "the password").await?),
        (None, Some(login)) => (login.user, login.password),
        (None, None) => {
            return Err(CliError::Usage(format!(
                "your Docker settings have no password for {registry}, and Covey doesn't read \
                 credential helpers or keychains; add --user NAME to type the password"
            )));
        }
    };

    let done = format!("stored the login of {user} for {registry}");
    let request = LogInToRegistry { registry: registry.to_owned(), user, password };
    let stored = client.request_within(&request, MAX_TIMEOUT).await?;

    out.result(&stored, || match &stored.untested {
        Some(reason) => format!("{done}, but could not try it: {reason}"),
        None => done,
    });
    Ok(())
}
