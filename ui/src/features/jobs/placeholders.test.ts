import { expect, test } from "vitest";

import { toTemplate } from "./placeholders";

test.each([
  ["ffmpeg -i {input} {output}.mp3", "ffmpeg -i {} {.}.mp3"],
  ["cp {} {.}.bak", "cp {} {.}.bak"],
  ["cp {input} ${output}", "cp {} ${output}"],
])("%s is sent as %s", (command, template) => {
  expect(toTemplate(command)).toBe(template);
});
