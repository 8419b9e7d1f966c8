//! The host: builtin agents, and programs as real processes.

#[cfg(test)]
mod builtin;
#[cfg(test)]
#[cfg(unix)]
mod commits;
#[cfg(test)]
#[cfg(unix)]
mod data;
#[cfg(test)]
#[cfg(unix)]
mod examples;
#[cfg(test)]
#[cfg(unix)]
mod exclusive;
#[cfg(test)]
#[cfg(unix)]
mod hosted_api;
#[cfg(test)]
#[cfg(unix)]
mod limits;
#[cfg(test)]
#[cfg(unix)]
mod mcp;
#[cfg(test)]
#[cfg(unix)]
mod orphans;
#[cfg(test)]
#[cfg(unix)]
mod program;
#[cfg(test)]
#[cfg(unix)]
mod protocol;
#[cfg(test)]
#[cfg(unix)]
mod state;
#[cfg(test)]
mod support;
