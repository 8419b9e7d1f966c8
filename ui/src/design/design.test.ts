import { readdirSync, readFileSync } from "node:fs";

import { expect, test } from "vitest";

import { inFrozenOrder, sorted, windowOf } from "./grid";

const css = readFileSync(new URL("./tokens.css", import.meta.url), "utf8");

test("each token that a component uses is defined", () => {
  const root = new URL("../", import.meta.url);
  const usedTokens = readdirSync(root, { recursive: true, encoding: "utf8" })
    .filter((path) => path.endsWith(".svelte"))
    .map((path) => readFileSync(new URL(path, root), "utf8"))
    .flatMap((source) => source.match(/(?<=var\()--(?!local-)[\w-]+(?=\))/g) ?? []);

  expect(usedTokens.filter((token) => !css.includes(`${token}:`))).toEqual([]);
});

/** Returns the colour of a role in both themes, as `rules` define it. */
function role(name: string, rules = css): { light: string; dark: string } {
  const match = new RegExp(
    `--color-${name}: light-dark\\(var\\(--palette-([a-z0-9-]+)\\), var\\(--palette-([a-z0-9-]+)\\)\\);`,
  ).exec(rules);
  const shade = (token: string | undefined): string => {
    const hex = new RegExp(`--palette-${token ?? "?"}: (#[0-9a-f]{6});`).exec(css)?.[1];
    if (hex === undefined) throw new Error(`no colour for ${name}`);
    return hex;
  };
  return { light: shade(match?.[1]), dark: shade(match?.[2]) };
}

function luminance(hex: string): number {
  const channel = (offset: number): number => {
    const c = parseInt(hex.slice(offset, offset + 2), 16) / 255;
    return c <= 0.04045 ? c / 12.92 : ((c + 0.055) / 1.055) ** 2.4;
  };
  return 0.2126 * channel(1) + 0.7152 * channel(3) + 0.0722 * channel(5);
}

function contrast(a: string, b: string): number {
  const [high, low] = [luminance(a), luminance(b)].sort((x, y) => y - x) as [number, number];
  return (high + 0.05) / (low + 0.05);
}

const BACKGROUNDS = ["ground", "frame", "surface", "raised", "sunken", "hover", "selected"];
const SOFT_BACKGROUNDS = ["soft-active", "soft-warn", "soft-bad"];
const TEXTS = ["text", "text-soft", "text-quiet", "link", "text-ok", "text-bad"];
const MARKS = ["ok", "active", "warn", "bad", "moving", "idle"].map((tone) => `status-${tone}`);

/** Pairs of a foreground and a background colour, with the minimum contrast ratio of each pair. */
const PAIRS: [text: string, ground: string, minimum: number][] = [
  ...TEXTS.filter((text) => text !== "link" && text !== "text-ok").flatMap((text) =>
    ["ground", "frame", "surface", "raised", "sunken"].map((ground): [string, string, number] => [
      text,
      ground,
      4.5,
    ]),
  ),
  ...["text", "text-soft"].flatMap((text) =>
    [...BACKGROUNDS, ...SOFT_BACKGROUNDS].map((ground): [string, string, number] => [
      text,
      ground,
      4.5,
    ]),
  ),
  ["text-quiet", "hover", 4.5],
  ["text-quiet", "selected", 4.5],
  ["link", "surface", 4.5],
  ["link", "sunken", 4.5],
  ["text-on-accent", "accent", 4.5],
  ...MARKS.map((mark): [string, string, number] => [mark, "surface", 3]),
  ["line-control", "surface", 3],
  ["focus", "ground", 3],
];

test.each(PAIRS)("%s on %s has a contrast of at least %d", (text, ground, minimum) => {
  for (const theme of ["light", "dark"] as const) {
    const ratio = contrast(role(text)[theme], role(ground)[theme]);

    expect(ratio, theme).toBeGreaterThanOrEqual(minimum);
  }
});

test.each(["text", "text-soft", "text-quiet"])("%s has 7:1 in high contrast", (text) => {
  const highContrastRules = css.slice(css.indexOf("(prefers-contrast: more)"));
  for (const theme of ["light", "dark"] as const) {
    const shade = text === "text" ? role(text) : role(text, highContrastRules);

    expect(contrast(shade[theme], role("surface")[theme]), theme).toBeGreaterThanOrEqual(7);
  }
});

test.each(["line", "line-strong"])("%s has 3:1 in high contrast", (part) => {
  const highContrastRules = css.slice(css.indexOf("(prefers-contrast: more)"));
  for (const theme of ["light", "dark"] as const) {
    const ratio = contrast(role(part, highContrastRules)[theme], role("raised")[theme]);

    expect(ratio, theme).toBeGreaterThanOrEqual(3);
  }
});

test("only the visible rows of a long list are rendered", () => {
  const [first, last] = windowOf(10_000, { top: 3_200, height: 640, row: 32 });

  expect(first).toBe(94);
  expect(last).toBe(126);
});

test("window past the end is empty, not negative", () => {
  expect(windowOf(3, { top: 9_000, height: 640, row: 32 })).toEqual([3, 3]);
});

test("frozen order keeps rows in place and appends new rows", () => {
  const rows = ["a", "b", "c", "x"];

  expect(inFrozenOrder(rows, ["c", "a", "gone", "b"], (row) => row)).toEqual(["c", "a", "b", "x"]);
});

test("sorting is stable", () => {
  const rows = [
    { id: "b", n: 1 },
    { id: "a", n: 1 },
    { id: "c", n: 0 },
  ];
  const columns = [
    { key: "n", title: "", width: "", order: (x: { n: number }, y: { n: number }) => x.n - y.n },
  ];

  const order = sorted(rows, columns, { key: "n", descending: false }).map((row) => row.id);

  expect(order).toEqual(["c", "b", "a"]);
});
