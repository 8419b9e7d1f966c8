//! TypeScript types of values that JSON holds as plain text or numbers.

use ts_rs::{Config, TS};

use crate::{
    agent::SnapshotId,
    backup::target::RepositoryAddress,
    content::ContentId,
    domain::DomainName,
    event::{EventId, EventType},
    ids::{ClusterId, Epoch, Name, NodeId, SpanId, TraceId},
    metadata::MetadataValues,
    secret::{SecretName, SecretValue},
    short_name::ShortName,
    time::Wall,
    trace::TraceContext,
};

/// Implements `TS` for each Rust type, so that generated bindings use the given TypeScript type.
macro_rules! typescript {
    ($($name:ty => $text:literal),* $(,)?) => {$(
        impl TS for $name {
            type WithoutGenerics = Self;
            type OptionInnerType = Self;

            fn name(_: &Config) -> String {
                $text.to_owned()
            }

            fn inline(config: &Config) -> String {
                Self::name(config)
            }
        }
    )*};
}

typescript! {
    ClusterId => "string",
    ContentId => "string",
    DomainName => "string",
    Epoch => "string",
    EventId => "string",
    EventType => "string",
    MetadataValues => "string | string[]",
    Name => "string",
    NodeId => "string",
    RepositoryAddress => "string",
    SecretName => "string",
    SecretValue => "string",
    SnapshotId => "string",
    SpanId => "string",
    TraceContext => "string",
    TraceId => "string",
    ShortName => "string",
    Wall => "number",
}
