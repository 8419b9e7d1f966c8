import { expect, test } from "vitest";

import { KeyReader, formatKeyPress } from "./keys";

const BINDINGS = [
  { id: "home", keys: "g h" },
  { id: "palette", keys: "mod+k" },
  { id: "filter", keys: "/" },
];

const noModifiers = { ctrlKey: false, metaKey: false, altKey: false, shiftKey: false };

test("two keys in a row make a sequence", () => {
  const reader = new KeyReader();

  expect(reader.read("g", 0, BINDINGS)).toBe("more");
  expect(reader.read("h", 100, BINDINGS)).toMatchObject({ id: "home" });
});

test("sequence is reset after its timeout", () => {
  const reader = new KeyReader();
  reader.read("g", 0, BINDINGS);

  expect(reader.read("h", 2_000, BINDINGS)).toBeUndefined();
});

test("key that continues no sequence starts a new sequence", () => {
  const reader = new KeyReader();
  reader.read("g", 0, BINDINGS);

  expect(reader.read("/", 100, BINDINGS)).toMatchObject({ id: "filter" });
});

test("command key and Ctrl both map to mod", () => {
  expect(formatKeyPress({ ...noModifiers, key: "k", metaKey: true })).toBe("mod+k");
  expect(formatKeyPress({ ...noModifiers, key: "K", ctrlKey: true, shiftKey: true })).toBe(
    "mod+shift+k",
  );
  expect(formatKeyPress({ ...noModifiers, key: "T", shiftKey: true })).toBe("T");
});
