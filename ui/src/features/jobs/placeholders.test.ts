import { expect, test } from "vitest";

import { fromTemplate, overwritesInput, toTemplate } from "./placeholders";

test.each([
  ["ffmpeg -i {input} {output}.mp3", "ffmpeg -i {} out-{/.}.mp3"],
  ["shout {input} {output}", "shout {} out-{/}"],
  ['sort {input} > "{output}"; true', 'sort {} > "out-{/}"; true'],
  ["cp {} {.}.bak", "cp {} {.}.bak"],
])("%s is sent as %s, and shown as typed", (command, template) => {
  expect(toTemplate(command)).toBe(template);
  expect(fromTemplate(template)).toBe(command);
});

test("a shell variable is kept", () => {
  expect(toTemplate("cp {input} ${output}")).toBe("cp {} ${output}");
});

test.each([
  ["shout {input} {output}", false],
  ["shout {input} {output}.txt", false],
  ["gzip {input}", false],
  ["sh gate.sh {} && echo {} >> log; tr a-z A-Z < {} > {.}.loud", false],
  ["shout {} {.}.txt", true],
  ["shout {input} {input}", true],
  ["sort {input} | uniq > {input}", true],
])("%s overwrites a text file: %s", async (command, expected) => {
  const hasInput = (extension: string) => Promise.resolve(extension === ".txt");
  expect(await overwritesInput(toTemplate(command), hasInput)).toBe(expected);
});
