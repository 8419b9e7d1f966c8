// @vitest-environment happy-dom
import { expect, test, vi } from "vitest";

import { addFiles, withFiles } from "./files";
import { emptyDraft, toSpec } from "./spec";

vi.mock("$lib/state/commands", () => ({
  tryCommand: (_: string, { path }: { path: string }) =>
    Promise.resolve({ ok: true, value: { names: path.includes(".") ? null : ["app.py"] } }),
  packAgentFiles: (request: unknown) =>
    Promise.resolve({ ok: true, value: { files: [], tree: JSON.stringify(request) } }),
}));

test("first folder is the program, and later paths keep their names", async () => {
  const draft = emptyDraft("web");

  await addFiles(draft, [{ path: "/srv/wiki" }, { path: "/srv/themes" }, { path: "/srv/a.db" }]);

  expect(draft).toMatchObject({ name: "wiki", command: "python3 app.py" });
  const paths = [
    { path: "/srv/wiki", name: "" },
    { path: "/srv/themes", name: "themes" },
    { path: "/srv/a.db", name: "a.db" },
  ];
  expect(await withFiles(toSpec({ ...draft, tree: "old" }), draft.paths)).toMatchObject({
    value: { runtime: { files: [], tree: JSON.stringify({ tree: "old", files: [], paths }) } },
  });
});

test("large file from a browser is refused, and the others stay", async () => {
  const draft = emptyDraft("program");
  const files = [new File(["#!"], "bot.py"), new File([new Uint8Array(1 << 20)], "model.bin")];

  const fault = await addFiles(
    draft,
    files.map((file) => ({ file })),
  );

  expect(fault).toMatch(/^model.bin is too large/);
  expect(draft.files).toEqual([{ path: "bot.py", contents: btoa("#!"), executable: true }]);
});
