import { render } from "svelte/server";
import { expect, test } from "vitest";

import JoinForm from "./JoinForm.svelte";

test("example address has no port", () => {
  const props = { onlink: () => Promise.resolve(true), onaddress: () => Promise.resolve(true) };

  expect(render(JoinForm, { props }).body).toMatch(/192\.168\.1\.7\./);
});
