// Delays changes of numbers in rows that are not visible, as a node does. The load on the panel
// depends on it.

/** Hidden rows are sent in turns, one of this many parts in each. */
const PARTS = 4;
/** Time after which a turn is sent along with other changes. */
const TURN_MS = 800;
/** Time after which a turn is sent on its own. */
export const LONGEST_TURN_MS = 1_250;

export class Throttle {
  /** Ids of the visible rows; null: all. */
  rows = null;
  turn = 0;
  turned = 0;

  see(rows) {
    this.rows = rows && new Set(rows);
  }

  /** Returns the ids of the changed rows that are delayed. */
  late(rows, known, fieldsOf) {
    if (this.rows === null) return new Set();
    const part = this.part();
    const waits = ({ id }) => !this.rows.has(id) && partOf(id) !== part;
    const few = rows.filter(
      (row) => waits(row) && numbersDiffer(known.get(row.id), fieldsOf(row)),
    );
    return new Set(few.map(({ id }) => id));
  }

  part() {
    if (Date.now() - this.turned < TURN_MS) return undefined;
    this.turned = Date.now();
    this.turn += 1;
    return this.turn % PARTS;
  }
}

/** Spreads rows evenly, whatever their ids have in common (FNV-1a: RFC 9923). */
function partOf(id) {
  const mix = (hash, each) =>
    Math.imul(hash ^ each.charCodeAt(0), 0x01000193) >>> 0;
  return ([...id].reduce(mix, 0x811c9dc5) >>> 16) % PARTS;
}

/** Returns `true` if the fields differ, and only in numbers. */
function numbersDiffer(old, now) {
  if (old === undefined || old.size !== now.size) return false;
  const changes = [...now].filter(([field, text]) => old.get(field) !== text);
  return (
    changes.length > 0 &&
    changes.every(([field, text]) => bare(text) === bare(old.get(field) ?? ""))
  );
}

/** JSON without its numbers. */
function bare(text) {
  return text.replaceAll(/(?<=^|[:[,])-?\d[\d.e+-]*/g, "0");
}
