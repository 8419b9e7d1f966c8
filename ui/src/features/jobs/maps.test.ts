import { render } from "svelte/server";
import { expect, test } from "vitest";

import { useBackend } from "$lib/ipc/client";
import { FakeBackend } from "$lib/ipc/fake";
import { maps } from "$lib/state/maps.svelte";

import Maps from "./Maps.svelte";

const PRIVATE = "Only computers that may run it can see its command.";

test("job shows its command, and can run again", async () => {
  const body = await renderJob("make site");

  expect(body).toMatch(/Run again.*make site/s);
  expect(body).not.toContain(PRIVATE);
});

test("job without a command says why, and cannot run again", async () => {
  const body = await renderJob("");

  expect(body).toContain(PRIVATE);
  expect(body).not.toContain("Run again");
});

async function renderJob(command: string): Promise<string> {
  const counts = { total: 1, succeeded: 1, failed: 0, cancelled: 0, queued: 0, renamed: 0 };
  const job = { id: 1, kind: "job", name: "build", at: 0, running: {}, can_repeat: true };
  const fake = new FakeBackend();
  fake.answer = () => [{ ...job, ...counts, command }];
  useBackend(fake);
  const stop = maps.start();
  await expect.poll(() => maps.rows).toHaveLength(1);

  const { body } = render(Maps, { props: { onrun: () => undefined, onmap: () => undefined } });
  stop();
  return body;
}
