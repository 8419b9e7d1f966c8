import * as fc from "fast-check";
import { expect, test } from "vitest";

import { layersOf, layOut, type Link, linkId, overlaps } from "./layout";

const linksOf = (text: string): Link[] =>
  text.split(" ").map((link) => ({ from: link.split(">")[0]!, to: link.split(">")[1]! }));

const anyId = fc.nat(15).map(String);
const anyLinks = fc.uniqueArray(fc.record({ from: anyId, to: anyId }), {
  selector: linkId,
  maxLength: 40,
  size: "max",
});
const anyWidth = fc.integer({ min: 280, max: 1_800 });

test("cycle is cut at the call that leads back, and a call to itself adds no layer", () => {
  const layers = layersOf(linksOf("user>shop shop>bank bank>shop bank>bank"));
  expect(Object.fromEntries(layers)).toEqual({ user: 0, shop: 1, bank: 2 });
});

test("callers stand left of their callees, and above them on a phone", () => {
  const links = linksOf("c>b b>a");
  const columnCount = (width: number) =>
    new Set([...layOut(links, width).cards.values()].map(({ x }) => x)).size;

  for (const width of [1_000, 358])
    expect([...layOut(links, width).cards.keys()]).toEqual(["c", "b", "a"]);
  expect([1_000, 358].map(columnCount)).toEqual([3, 1]);
});

test("independent calls do not cross", () => {
  const { cards } = layOut(linksOf("a>z b>y"), 1_000);
  expect(cards.get("a")!.y).toBe(cards.get("z")!.y);
});

test("map whose width is not measured yet has valid paths", () => {
  const { arrows } = layOut(linksOf("a>b b>c c>c"), 0);
  expect(JSON.stringify([...arrows])).not.toMatch(/NaN|Infinity/u);
});

test("each link has an arrow, and cards and labels fit without overlap", async () => {
  await fc.assert(
    fc.property(anyLinks, anyWidth, (links, width) => {
      const { cards, arrows, height } = layOut(links, width);
      const boxes = [
        ...cards.values(),
        ...[...arrows.values()].flatMap(({ label }) => label ?? []),
      ];

      expect(arrows.size).toBe(links.length);
      expect(JSON.stringify([...arrows])).not.toMatch(/NaN|Infinity/u);
      expect(boxes.filter((a) => boxes.some((b) => a !== b && overlaps(a, b)))).toEqual([]);
      expect(boxes.filter((box) => box.x < 0 || box.x + box.width > width)).toEqual([]);
      expect(boxes.filter((box) => box.y < 0 || box.y + box.height > height)).toEqual([]);
    }),
  );
});

test("order of the links does not change the layout", async () => {
  await fc.assert(
    fc.property(anyLinks, anyWidth, (links, width) => {
      expect(layOut(links.toReversed(), width)).toEqual(layOut(links, width));
    }),
    { numRuns: 20 },
  );
});
