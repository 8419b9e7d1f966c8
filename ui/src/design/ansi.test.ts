import { expect, test } from "vitest";

import { ansiSpans, plainText } from "./ansi";

test("colors of every depth become one of six hues", () => {
  const classesOf = (code: string) => ansiSpans(`\x1b[${code}mx`)[0]?.classes;

  expect(ansiSpans("\x1b[1;32mINFO\x1b[0m ready")).toEqual([
    { text: "INFO", classes: ["green", "bold"] },
    { text: " ready", classes: [] },
  ]);
  expect(["31", "93", "36", "34", "35"].flatMap(classesOf)).toEqual([
    "red",
    "yellow",
    "cyan",
    "blue",
    "magenta",
  ]);
  expect(["38;5;196", "38;2;0;200;20", "97;41"].flatMap(classesOf)).toEqual([
    "red",
    "green",
    "red",
  ]);
  expect(["30", "97"].flatMap(classesOf)).toEqual([]);
});

test("other control sequences leave no trace", () => {
  const line = "\x1b]0;title\x07\x1b[?25l\x1b[2K\x1b(B<b>50 %\x08\x1b[m\t[ok]\x1b[3";

  expect(plainText(line)).toBe("<b>50 %\t[ok]");
});
