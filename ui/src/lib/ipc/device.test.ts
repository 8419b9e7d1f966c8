import { afterEach, beforeEach, expect, test, vi } from "vitest";

import { readDevice, takeDeviceAccess } from "./device";

const stored = new Map<string, string>();

beforeEach(() => {
  stored.clear();
  vi.stubGlobal("history", { replaceState: vi.fn() });
  vi.stubGlobal("localStorage", {
    getItem: (name: string) => stored.get(name) ?? null,
    setItem: (name: string, value: string) => stored.set(name, value),
    removeItem: (name: string) => stored.delete(name),
  });
});
afterEach(() => vi.unstubAllGlobals());

test("concurrent checks redeem a code once, and the key is stored", async () => {
  const { reloaded, fetch } = open("#pair=abc", () => Response.json({ key: "secret" }));

  const { check } = takeDeviceAccess();
  void check();
  void check();
  await reloaded;

  expect(fetch).toHaveBeenCalledOnce();
  expect([...stored.values()]).toEqual(["secret"]);
});

test("key survives a node that is starting, and not its revocation", async () => {
  stored.set("covey.device", "secret");

  open("", () => new Response("", { status: 503 }));
  expect(await takeDeviceAccess().check()).toBe("nobody");
  expect(stored.size).toBe(1);

  const { reloaded } = open("", () => new Response("", { status: 401 }));
  void takeDeviceAccess().check();
  await reloaded;
  expect(stored.size).toBe(0);
});

test("device learns its own role from the node", async () => {
  stored.set("covey.device", "secret");

  open("", () => new Response("", { status: 503 }));
  expect(await readDevice()).toBeNull();

  open("", () => Response.json({ name: "phone", role: "responder" }));
  expect(await readDevice()).toEqual({ name: "phone", role: "responder" });
});

/** Imitates a page with the fragment `hash`, whose requests get the result of `respond`. */
function open(hash: string, respond: () => Response) {
  const fetch = vi.fn(() => Promise.resolve(respond()));
  vi.stubGlobal("fetch", fetch);
  const reloaded = new Promise((reload) => {
    vi.stubGlobal("location", { hash, pathname: "/", reload });
  });
  return { reloaded, fetch };
}
