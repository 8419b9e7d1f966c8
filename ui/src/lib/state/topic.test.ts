import { beforeEach, expect, test } from "vitest";

import { CommandFault } from "$lib/ipc/backend";
import { useBackend } from "$lib/ipc/client";
import { FakeBackend } from "$lib/ipc/fake";

import { ask } from "./commands";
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
const logs = (keep = Infinity) => new Topic("logs", { name: "echo" }, { keep });

test("patch is seen at once, with the time it was made", () => {
  const topic = logs();
  topic.start();

  fake.push(frame(1, "snapshot", [line(1)]));
  fake.push(frame(2, "patch", [line(2)]));

  expect(topic.rows.map((row) => row.text)).toEqual(["1", "2"]);
  expect(topic.at).toBe(9);
  expect(topic.loaded).toBe(true);
});

test("gap ends the subscription and begins another", () => {
  const topic = logs();
  topic.start();
  fake.push(frame(1, "snapshot", [line(1)]));

  fake.push(frame(3, "patch", [line(3)]));

  expect(fake.readers.map((reader) => reader !== false)).toEqual([false, true]);
  expect(topic.rows).toHaveLength(1);
  fake.push(frame(1, "snapshot", [line(1), line(2), line(3)]));
  expect(topic.rows).toHaveLength(3);
});

test("visible rows are sent, again after a gap, and none while the page is hidden", () => {
  const topic = logs();
  topic.start();
  fake.push(frame(1, "snapshot", [line(1)]));

  topic.see(["1"]);
  fake.push(frame(3, "patch", [line(3)]));
  topic.hide(true);
  topic.see(["2"]);
  topic.hide(false);

  expect(fake.seen).toEqual([["1"], ["1"], [], ["2"]]);
});

test("topic that only grows keeps its newest rows", () => {
  const topic = logs(2);
  topic.start();

  fake.push(frame(1, "snapshot", [line(1), line(2), line(3)]));

  expect(topic.rows.map((row) => row.text)).toEqual(["2", "3"]);
});

test("subscription error is shown until frames arrive", () => {
  const topic = logs();
  topic.start();

  fake.refuse(
    new CommandFault("unknown_agent", "", { what: "Nothing is shown.", why: "Gone.", next: "" }),
  );
  expect(topic.fault).toBe("Nothing is shown. Gone.");

  fake.push(frame(1, "snapshot", []));
  expect(topic.fault).toBeUndefined();
});

test("subscription timeout is not reported as an uncertain change", () => {
  const topic = logs();
  topic.start();

  fake.refuse(new CommandFault("no_answer", "", { what: "It is not known whether it was done." }));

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

  const result = await ask("member.revoke", { node: "n" });

  expect(result).toMatchObject({ ok: false, text: "Nothing was done. It is you. Ask another." });
});
