//! Ports of `covey start`: `--port 80`, `--tcp 5432`, and Docker's `-p 8081:80`.
//!
//! There are two kinds of ports. An *agent port* is forwarded by every computer of the cluster, and
//! the agent counts as running only once that port answers. A *binding* is opened by Docker or
//! Podman, on the container's computer only, and is not checked.
//!
//! Docker users often publish ports at which nothing listens. As agent ports, those would keep the
//! agent from ever counting as running, so at most one `-p` becomes an agent port.

use covey_types::agent::{
    AgentSpec, BindingProtocol, HealthCheck, Port, PortBinding, PortProtocol, PortReach,
    PublishedPort,
};

use crate::{
    CliError, CliResult,
    args::{PortArg, StartArgs},
};

/// Lowest port that a node may open without root.
const FIRST_UNPRIVILEGED: u16 = 1_024;

/// Adds the ports in `args` to `spec`, with options such as `--lan` that say who may reach them.
pub(super) fn add(spec: &mut AgentSpec, args: &StartArgs) -> CliResult<()> {
    let mut bindings = Vec::new();
    for &port in &args.port {
        match port {
            PortArg::Published(binding) => bindings.push(binding),
            PortArg::Http(number) if spec.ports.is_empty() => {
                spec.add_port(http_port(number, args));
            }
            PortArg::Http(_) => {
                return Err(usage(
                    "an agent has only one web port; add a second port with `--tcp`",
                ));
            }
        }
    }

    if let Some(number) = args.tcp {
        spec.add_port(tcp_port(fixed_number(number)));
    }
    if !bindings.is_empty() {
        add_docker_ports(spec, bindings, args)?;
    }

    apply_client_options(spec, args)
}

/// Adds the ports in Docker's notation. If there is no agent port yet, the first suitable one
/// becomes the agent port. The rest remain bindings.
fn add_docker_ports(
    spec: &mut AgentSpec,
    mut bindings: Vec<PortBinding>,
    args: &StartArgs,
) -> CliResult<()> {
    if args.image.is_none() {
        return Err(usage(
            "a pair of ports needs `--image`. For a program, give its own port, and publish it: \
             `--port 8000 --publish 8081 --lan`",
        ));
    }

    if spec.ports.is_empty()
        && let Some(index) = bindings.iter().position(|binding| can_forward(*binding))
    {
        add_agent_port(spec, bindings.remove(index), args)?;
    }

    if let Some(service) = spec.runtime.standalone_service_mut() {
        service.bindings = bindings;
    }
    Ok(())
}

/// Whether a binding can become an agent port, which every node has to open. It must be a single
/// TCP port (`further` counts the rest of a range) that is reachable at 127.0.0.1, with a fixed
/// number that needs no root.
fn can_forward(binding: PortBinding) -> bool {
    binding.protocol == BindingProtocol::Tcp
        && binding.is_on_loopback()
        && binding.further == 0
        && binding.number.is_some_and(|number| number >= FIRST_UNPRIVILEGED)
}

/// Turns `binding` into an agent port. In `-p 8081:80`, 8081 is its `number` and 80 its `target`.
fn add_agent_port(spec: &mut AgentSpec, binding: PortBinding, args: &StartArgs) -> CliResult<()> {
    let is_local = binding.address.is_some_and(|address| address.is_loopback());
    if is_local && args.reach.lan {
        return Err(usage(
            "127.0.0.1 keeps other devices out, but `--lan` lets them in; use only one",
        ));
    }
    if args.reach.publish.is_some() {
        return Err(usage("`-p` already publishes the port; leave out `--publish`"));
    }

    let reach = if is_local { PortReach::Cluster } else { PortReach::Lan };

    // `-p` doesn't say whether the port speaks HTTP, so guess from its number and the other
    // options.
    if Port::is_common_for_http(binding.target) || http_option(args).is_some() {
        spec.add_port(Port { published: binding.number, reach, ..http_port(binding.target, args) });
        return Ok(());
    }

    // Anything else is forwarded as plain TCP, and linked to the container's port by name.
    let port = Port { reach, ..tcp_port(binding.number) };
    if let Some(service) = spec.runtime.standalone_service_mut() {
        service
            .ports
            .push(PublishedPort { name: port.name.clone(), target: Some(binding.target) });
    }
    spec.ports.push(port);
    Ok(())
}

fn http_port(number: u16, args: &StartArgs) -> Port {
    let path = args.health.clone();
    let protocol = if args.reach.mcp {
        PortProtocol::Mcp
    } else if args.reach.models {
        PortProtocol::Openai
    } else {
        PortProtocol::Http
    };

    Port {
        number: fixed_number(number),
        protocol,
        health: HealthCheck { path, ..HealthCheck::default() },
        hosts: args.reach.host.iter().map(|host| host.to_ascii_lowercase()).collect(),
        published: args.reach.publish,
        ..Port::default()
    }
}

fn tcp_port(number: Option<u16>) -> Port {
    Port { name: "tcp".to_owned(), protocol: PortProtocol::Tcp, number, ..Port::default() }
}

/// Returns `None` for port 0, which leaves the choice of the number to the node.
fn fixed_number(number: u16) -> Option<u16> {
    if number == 0 { None } else { Some(number) }
}

/// If the user has given an option that only makes sense for an HTTP port, returns its name.
fn http_option(args: &StartArgs) -> Option<&'static str> {
    first_given(&[
        ("health", args.health.is_some()),
        ("host", !args.reach.host.is_empty()),
        ("publish", args.reach.publish.is_some()),
        ("models", args.reach.models),
        ("mcp", args.reach.mcp && args.image.is_some()),
    ])
}

fn first_given(options: &[(&'static str, bool)]) -> Option<&'static str> {
    options.iter().find(|(_, is_given)| *is_given).map(|(name, _)| *name)
}

/// Applies `--origin`, `--lan` and `--affinity` to all agent ports. Fails if an option was given
/// for a kind of port that the agent does not have.
fn apply_client_options(spec: &mut AgentSpec, args: &StartArgs) -> CliResult<()> {
    if Port::first_http(&spec.ports).is_none()
        && let Some(option) = http_option(args)
    {
        return Err(usage(&format!("`--{option}` needs the web port; add it as in `--port 80`")));
    }

    let reach = &args.reach;
    let options =
        [("origin", !reach.origin.is_empty()), ("lan", reach.lan), ("affinity", reach.affinity)];
    if spec.ports.is_empty()
        && let Some(option) = first_given(&options)
    {
        return Err(usage(&format!("`--{option}` needs `--port` or `--tcp` with a single number")));
    }

    for port in &mut spec.ports {
        port.origins.clone_from(&reach.origin);
        port.affinity = reach.affinity;
        if reach.lan {
            port.reach = PortReach::Lan;
        }
    }
    Ok(())
}

/// Returns a line for each port that the other computers do not forward.
pub(crate) fn describe_bindings(spec: &AgentSpec) -> Vec<String> {
    let name = &spec.name;
    spec.bindings()
        .map(|binding| format!("{binding} is published only on the computer that runs {name}"))
        .collect()
}

fn usage(text: &str) -> CliError {
    CliError::Usage(text.to_owned())
}
