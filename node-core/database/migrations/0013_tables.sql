-- The tables of format 13, that of the first release. Changes are steps in `schema.rs`.

-- Single values: the incarnation, the profile and more. These values, those of `shared` and the bodies
-- of `snapshot` and `local` end with a sum of four bytes over their row.
CREATE TABLE single (
    name  TEXT PRIMARY KEY,
    value BLOB NOT NULL
) STRICT, WITHOUT ROWID;

-- Shared values: the last write of each writer under each key. `value` includes the signature.
CREATE TABLE shared (
    key    BLOB NOT NULL,
    writer BLOB NOT NULL,
    stamp  BLOB NOT NULL,
    value  BLOB NOT NULL,
    PRIMARY KEY (key, writer)
) STRICT;

-- The copy of an agent's state that this node keeps: its name, and the copy as the wire spells it.
CREATE TABLE snapshot (
    name TEXT PRIMARY KEY NOT NULL,
    body BLOB NOT NULL
) STRICT, WITHOUT ROWID;

-- Variables of this node alone: the name, and the variable as the wire spells it.
CREATE TABLE local (
    name TEXT PRIMARY KEY NOT NULL,
    body BLOB NOT NULL
) STRICT, WITHOUT ROWID;

-- Where nodes were last reached; a hint.
CREATE TABLE address (
    node   BLOB PRIMARY KEY,
    lobby  TEXT NOT NULL,
    fabric TEXT NOT NULL
) STRICT, WITHOUT ROWID;

-- Nodes that events name. Of each, the events from `first` to `last` are held.
CREATE TABLE node (
    id    INTEGER PRIMARY KEY,
    node  BLOB    NOT NULL UNIQUE,
    first INTEGER NOT NULL DEFAULT 1,
    last  INTEGER NOT NULL DEFAULT 0
) STRICT;

-- Kinds of events: what Covey sees has no dot in it, what applications tell has.
CREATE TABLE kind (
    id   INTEGER PRIMARY KEY,
    name TEXT    NOT NULL UNIQUE
) STRICT;

-- Events of all nodes, in the order in which they came here. `fact` is JSON; `kind`, `agent`,
-- `correlation` and the parent are taken from it for queries. `sum` is over what the event says.
CREATE TABLE event (
    id          INTEGER PRIMARY KEY,
    origin      INTEGER NOT NULL,
    seq         INTEGER NOT NULL,
    wall        INTEGER NOT NULL,
    counter     INTEGER NOT NULL,
    kind        INTEGER NOT NULL,
    actor       INTEGER,
    agent       TEXT,
    correlation TEXT,
    parent_node INTEGER,
    parent_seq  INTEGER,
    fact        TEXT    NOT NULL,
    sum         INTEGER
) STRICT;

-- The events of a node; then the newest or oldest of all, of a kind, of an agent, of a correlation,
-- each along one index; and what follows from an event.
CREATE UNIQUE INDEX event_by_origin ON event (origin, seq);
CREATE INDEX event_by_time ON event (wall, counter, origin);
CREATE INDEX event_by_kind ON event (kind, wall, counter);
CREATE INDEX event_by_agent ON event (agent, wall, counter) WHERE agent IS NOT NULL;
CREATE INDEX event_by_correlation ON event (correlation, wall, counter)
    WHERE correlation IS NOT NULL;
CREATE INDEX event_by_parent ON event (parent_node, parent_seq) WHERE parent_seq IS NOT NULL;
