import { render } from "svelte/server";
import { expect, test } from "vitest";

import Meter from "./Meter.svelte";

test("sparkline has a segment for each run of samples, and replaces the bar", () => {
  const props = { share: 0.6, text: "60 %", label: "CPU", past: [0.1, null, 0.5, 0.6] };

  expect(render(Meter, { props }).body).toContain('d="M0,0.90M2,0.50L3,0.40"');
  for (const past of [[], [0.6]])
    expect(render(Meter, { props: { ...props, past } }).body).toContain("scaleX(0.600)");
});
