// @vitest-environment happy-dom
import { beforeEach, expect, test } from "vitest";

import { CommandFault } from "$lib/ipc/backend";
import { useBackend } from "$lib/ipc/client";
import { FakeBackend } from "$lib/ipc/fake";

import { tryCommand } from "./commands";
import { Topic } from "./topic.svelte";

let fake: FakeBackend;

beforeEach(() => {
  fake = new FakeBackend();
  useBackend(fake);
});

const line = (seq: number) => ({ id: String(seq), seq, at: 0, stream: "stderr", text: `${seq}` });
const frame = (seq: number, kind: "snapshot" | "patch", rows: unknown[]) => ({
  seq,
  at: 9,
  kind,
  rows,
  removed: [],
});
const logsTopic = (maxRows = Infinity) => new Topic("logs", { name: "echo" }, { maxRows });

test("patch updates the rows and the time of the topic at once", () => {
  const topic = logsTopic();
  topic.start();

  fake.push(frame(1, "snapshot", [line(1)]));
  fake.push(frame(2, "patch", [line(2)]));

  expect(topic.rows.map((row) => row.text)).toEqual(["1", "2"]);
  expect(topic.at).toBe(9);
  expect(topic.loaded).toBe(true);
});

test("gap ends the subscription and begins another", () => {
  const topic = logsTopic();
  topic.start();
  fake.push(frame(1, "snapshot", [line(1)]));

  fake.push(frame(3, "patch", [line(3)]));

  expect(fake.readers.map((reader) => reader !== false)).toEqual([false, true]);
  expect(topic.rows).toHaveLength(1);
  fake.push(frame(1, "snapshot", [line(1), line(2), line(3)]));
  expect(topic.rows).toHaveLength(3);
});

test("visible rows are sent, again after a gap, and none while the page is hidden", () => {
  const topic = logsTopic();
  topic.start();
  fake.push(frame(1, "snapshot", [line(1)]));

  topic.see(["1"]);
  fake.push(frame(3, "patch", [line(3)]));
  topic.setHidden(true);
  topic.see(["2"]);
  topic.setHidden(false);

  expect(fake.visibleRowUpdates).toEqual([["1"], ["1"], [], ["2"]]);
});

test("hidden page keeps changed numbers until it reappears, and draws other changes at once", () => {
  const topic = logsTopic();
  topic.start();
  fake.push(frame(1, "snapshot", [line(1)]));
  topic.setHidden(true);
  const drawnRows = topic.rows;

  fake.push(frame(2, "patch", [{ id: "1", at: 2 }]));
  expect(topic.rows).toBe(drawnRows);

  fake.push(frame(3, "patch", [{ id: "1", text: "new" }]));
  expect(topic.rows).toMatchObject([{ at: 2, text: "new" }]);

  fake.push(frame(4, "patch", [{ id: "1", at: 4 }]));
  topic.setHidden(false);
  expect(topic.rows).toMatchObject([{ at: 4, text: "new" }]);
});

test("append-only topic keeps only its newest rows", () => {
  const topic = logsTopic(2);
  topic.start();

  fake.push(frame(1, "snapshot", [line(1), line(2), line(3)]));

  expect(topic.rows.map((row) => row.text)).toEqual(["2", "3"]);
});

test("subscription error is shown until frames arrive", () => {
  const topic = logsTopic();
  topic.start();

  fake.failSubscription(
    new CommandFault("unknown_agent", "", { what: "Nothing is shown.", why: "Gone.", next: "" }),
  );
  expect(topic.fault).toBe("Nothing is shown. Gone.");

  fake.push(frame(1, "snapshot", []));
  expect(topic.fault).toBeUndefined();
});

test("subscription timeout is not reported as an uncertain change", () => {
  const topic = logsTopic();
  topic.start();

  fake.failSubscription(
    new CommandFault("no_answer", "", { what: "It is not known whether it was done." }),
  );

  expect(topic.fault).toBe("No answer yet. Retrying…");
});

test("rejected command returns its error as a value", async () => {
  fake.answer = () => {
    throw CommandFault.from({
      error: {
        code: "own_node",
        what: "Nothing was done.",
        why: "It is you.",
        next: "Ask another.",
      },
    });
  };

  const result = await tryCommand("member.revoke", { node: "n" });

  expect(result).toMatchObject({ ok: false, text: "Nothing was done. It is you. Ask another." });
});
