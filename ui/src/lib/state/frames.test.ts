import * as fc from "fast-check";
import { expect, test } from "vitest";

import type { Frame } from "$lib/ipc/protocol";

import { emptyTable, applyFrame, type Table } from "./frames";

type Row = { id: string; value: number; unchanged: string };

/** Returns the frames that a node sends for `writes`, and the final rows. */
function framesFor(writes: [string, number | null][]): {
  frames: Frame<Row>[];
  truth: Map<string, Row>;
} {
  const expectedRows = new Map<string, Row>();
  const frames: Frame<Row>[] = [{ seq: 1, at: 0, kind: "snapshot", rows: [], removed: [] }];
  for (const [id, value] of writes) {
    const exists = expectedRows.has(id);
    if (value === null) expectedRows.delete(id);
    else expectedRows.set(id, { id, value, unchanged: id });
    frames.push({
      seq: frames.length + 1,
      at: 0,
      kind: "patch",
      rows: value === null ? [] : [(exists ? { id, value } : { id, value, unchanged: id }) as Row],
      removed: value === null ? [id] : [],
    });
  }
  return { frames, truth: expectedRows };
}

const write = fc.tuple(
  fc.constantFrom("a", "b", "c", "d"),
  fc.option(fc.integer({ min: 0, max: 9 }), { nil: null }),
);

test("lost, duplicated or reordered frames converge to the true rows", async () => {
  await fc.assert(
    fc.property(
      fc.array(write, { maxLength: 30 }),
      fc.array(fc.nat(30), { maxLength: 60 }),
      (writes, order) => {
        const { frames, truth: expectedRows } = framesFor(writes);
        const finalSnapshot: Frame<Row> = {
          ...frames[0]!,
          seq: frames.length,
          rows: [...expectedRows.values()],
        };
        let table: Table<Row> = emptyTable();
        const deliver = (frame: Frame<Row>): void => {
          const outcome = applyFrame(table, frame);
          if (outcome.kind === "applied") table = outcome.table;
          // After a gap, a new subscription begins with a snapshot.
          if (outcome.kind === "gap") deliver(finalSnapshot);
        };

        for (const index of order) deliver(frames[index % frames.length]!);
        deliver({ ...finalSnapshot, seq: frames.length + 1, kind: "patch", rows: [], removed: [] });
        deliver(finalSnapshot);

        expect(table.rows).toEqual(expectedRows);
      },
    ),
  );
});

test("frames in order need no second snapshot", async () => {
  await fc.assert(
    fc.property(fc.array(write, { maxLength: 40 }), (writes) => {
      const { frames, truth: expectedRows } = framesFor(writes);
      let table: Table<Row> = emptyTable();

      for (const frame of frames) {
        const outcome = applyFrame(table, frame);
        if (outcome.kind !== "applied") throw new Error(outcome.kind);
        table = outcome.table;
      }

      expect(table.rows).toEqual(expectedRows);
    }),
  );
});

test("patch before any snapshot is a gap", () => {
  const patch: Frame<Row> = { seq: 1, at: 0, kind: "patch", rows: [], removed: [] };

  expect(applyFrame(emptyTable<Row>(), patch).kind).toBe("gap");
});

test("frame that was applied already changes nothing", () => {
  const { frames } = framesFor([["a", 1]]);
  let table: Table<Row> = emptyTable();
  for (const frame of frames) {
    const outcome = applyFrame(table, frame);
    if (outcome.kind === "applied") table = outcome.table;
  }

  expect(applyFrame(table, frames[1]!).kind).toBe("known");
});

test("patch keeps the identity of a row only with in-place updates", () => {
  const { frames } = framesFor([
    ["a", 1],
    ["a", 2],
  ]);
  for (const updatesInPlace of [true, false]) {
    let table: Table<Row> = emptyTable();
    const rowVersions = frames.map((frame) => {
      const outcome = applyFrame(table, structuredClone(frame), updatesInPlace);
      if (outcome.kind === "applied") table = outcome.table;
      return table.rows.get("a");
    });

    expect(rowVersions[2]).toEqual({ id: "a", value: 2, unchanged: "a" });
    expect(rowVersions[2] === rowVersions[1]).toBe(updatesInPlace);
  }
});
