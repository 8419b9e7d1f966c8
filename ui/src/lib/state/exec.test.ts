import { expect, test, vi } from "vitest";

import { ExecSession, toBinary } from "./exec";

const { tryCommand } = vi.hoisted(() => ({ tryCommand: vi.fn() }));
vi.mock("./commands", () => ({ tryCommand }));

type Request = { input?: { stdin: { base64: string } } };

/** Answers writes with `outcomes`, and the first read after the last write with `output`. */
function serve(outcomes: unknown[], output: unknown[]) {
  const written: string[] = [];
  let finish: () => void;
  const finished = new Promise<void>((resolve) => (finish = resolve));
  tryCommand.mockReset().mockImplementation(async (name: string, { input }: Request) => {
    if (name === "exec.open") return { ok: true, value: { id: "a" } };
    if (name === "exec.read") return finished.then(() => ({ ok: true, value: output }));
    if (name === "exec.close") finish();
    if (input === undefined) return { ok: true, value: null };
    written.push(atob(input.stdin.base64));
    const outcome = outcomes.shift();
    if (outcome === undefined) return { ok: false, text: "No response." };
    if (outcome === "closed") finish();
    return { ok: true, value: outcome };
  });
  return written;
}

test("input before the start is sent together, and again while the command is full", async () => {
  const output = [{ stdout: { base64: btoa("42") } }, { exit: { status: 3 } }];
  const written = serve(["full", "closed"], output);
  const shown: number[] = [];
  const session = new ExecSession();

  const end = session.run({ name: "db" }, (bytes) => Promise.resolve(void shown.push(...bytes)));
  session.type("a");
  session.type(toBinary("é"));

  expect(await end).toBe("The command has ended with exit code 3.");
  expect(written).toEqual(["a\xc3\xa9", "a\xc3\xa9"]);
  expect(shown).toEqual([0x34, 0x32]);
});

test("lost input ends the command, and the rest is not sent", async () => {
  const written = serve([], []);
  const session = new ExecSession();

  const end = session.run({ name: "db" }, () => Promise.resolve());
  session.type("a".repeat(40_000));

  expect(await end).toBe("No response.");
  expect(written).toHaveLength(1);
});

test("command that is closed during its start is ended", async () => {
  serve([], []);
  const session = new ExecSession();

  const end = session.run({ name: "db" }, () => Promise.resolve());
  session.close();

  expect(await end).toBeUndefined();
  expect(tryCommand).toHaveBeenLastCalledWith("exec.close", { id: "a" });
});
