import { expect, test } from "vitest";

import type { ScheduleView } from "$lib/ipc/bindings";

import { cronOf, draftFault, draftOf, requestOf } from "./draft";

const job = {
  ...{ command: ["./report", "a b"], env: { A: "1" }, secrets: [], send: "files", fetch: [] },
  ...{ stdin: null, node: null, needs: { gpu: "yes" }, inputs: [], timeout_ms: 5_000 },
};
const schedule: ScheduleView = {
  ...{ name: "report", cron: "30 7 * * 1", zone: "Europe/Berlin", missed: "skip" },
  ...{ overlap: "wait", alone: "wait", timeout_ms: 5_000, work: "./report 'a b'", job },
  ...{ owner: "studio", next: null, runs: [] },
};

test("new backup runs every night on this computer, and never into itself", () => {
  const draft = {
    ...draftOf(undefined, "studio"),
    source: "/home/Ada/Photos",
    destination: "/mnt",
  };

  expect(draftFault(draft)).toBeNull();
  expect(draftFault({ ...draft, source: "~/photos" })).toBeNull();
  expect(requestOf(draft, undefined)).toMatchObject({
    name: "backup-photos",
    cron: "0 2 * * *",
    work: { job: { node: "studio" } },
  });
  expect(draftFault({ ...draft, destination: "/home/Ada/Photos/old" })).toMatch(/outside/);
});

test("changed schedule keeps the settings that the form lacks", () => {
  const request = requestOf({ ...draftOf(schedule, "attic"), time: "08:05" }, schedule);

  expect(request).toMatchObject({ cron: "5 8 * * 1", zone: "Europe/Berlin", alone: "wait" });
  expect(request.work).toEqual({ job });
});

test.each(["0 2 * * *", "*/5 * * * *", "0 * * * *", "*/7 * * * *", "@daily"])(
  "%s survives the form",
  (cron) => {
    expect(cronOf(draftOf({ ...schedule, cron }, "attic"))).toBe(cron);
  },
);
