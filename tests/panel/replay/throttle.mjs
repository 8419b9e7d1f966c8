// Delays changes of numbers in rows that are not visible, as a node does. The load on the panel
// depends on it.

/** Hidden rows are sent in turns, one of this many parts in each. */
const PARTS = 4;
/** Time after which a turn is sent along with other changes. */
const TURN_MS = 800;
/** Time after which a turn is sent on its own. */
export const LONGEST_TURN_MS = 1_250;

export class Throttle {
  /** Holds the ids of the visible rows, or `null` if all rows are visible. */
  rows = null;
  turn = 0;
  lastTurnAt = 0;

  setVisible(rows) {
    this.rows = rows && new Set(rows);
  }

  /** Returns the ids of the changed rows that are delayed. */
  findDelayed(rows, knownFields, fieldsOf) {
    if (this.rows === null) return new Set();
    const part = this.takeTurn();
    const isDeferred = ({ id }) => !this.rows.has(id) && partOf(id) !== part;
    const delayedRows = rows.filter(
      (row) =>
        isDeferred(row) &&
        numbersDiffer(knownFields.get(row.id), fieldsOf(row)),
    );
    return new Set(delayedRows.map(({ id }) => id));
  }

  takeTurn() {
    if (Date.now() - this.lastTurnAt < TURN_MS) return undefined;
    this.lastTurnAt = Date.now();
    this.turn += 1;
    return this.turn % PARTS;
  }
}

/** Spreads rows evenly, whatever their ids have in common (FNV-1a: RFC 9923). */
function partOf(id) {
  const mix = (hash, character) =>
    Math.imul(hash ^ character.charCodeAt(0), 0x01000193) >>> 0;
  return ([...id].reduce(mix, 0x811c9dc5) >>> 16) % PARTS;
}

/** Returns `true` if the fields differ, and only in numbers. */
function numbersDiffer(oldFields, newFields) {
  if (oldFields === undefined || oldFields.size !== newFields.size)
    return false;
  const changes = [...newFields].filter(
    ([field, text]) => oldFields.get(field) !== text,
  );
  return (
    changes.length > 0 &&
    changes.every(
      ([field, text]) =>
        stripNumbers(text) === stripNumbers(oldFields.get(field) ?? ""),
    )
  );
}

/** Replaces each number in a JSON text by zero. */
function stripNumbers(text) {
  return text.replaceAll(/(?<=^|[:[,])-?\d[\d.e+-]*/g, "0");
}
