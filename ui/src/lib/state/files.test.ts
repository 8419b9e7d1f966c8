// @vitest-environment happy-dom

import { expect, test } from "vitest";

import { DROP_EVENT } from "$lib/ipc/tauri";

import { choosePaths, type Dropped, onDrop, pathPrompt } from "./files.svelte";

test("drop reaches only the latest handler that is still registered", () => {
  const [page, dialog]: [Dropped[], Dropped[]] = [[], []];
  const drop = (path: string) => dispatchEvent(new CustomEvent(DROP_EVENT, { detail: [path] }));
  onDrop((items) => page.push(...items));
  const closeDialog = onDrop((items) => dialog.push(...items));

  drop("/a");
  closeDialog();
  drop("/b");

  expect([dialog, page]).toEqual([[{ path: "/a" }], [{ path: "/b" }]]);
});

test("second request for paths cancels the first", async () => {
  const first = choosePaths({ title: "First", kind: "file" });
  const second = choosePaths({ title: "Second", kind: "folder" });

  pathPrompt()?.answer(["/photos"]);

  expect([await first, await second, pathPrompt()]).toEqual([[], ["/photos"], undefined]);
});
