//! TypeScript types of values that JSON holds as plain text or numbers.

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

ts_rs::plain_types! {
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
