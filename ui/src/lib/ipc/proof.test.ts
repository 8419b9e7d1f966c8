import { createHmac } from "node:crypto";

import { afterEach, expect, test, vi } from "vitest";

import { createNodeCheck } from "./proof";

afterEach(() => {
  vi.unstubAllGlobals();
});

/** Answers as a node that knows `token` and listens at `port`. */
function respondAsNode(token: string, port: number) {
  vi.stubGlobal("fetch", (address: string) => {
    const nonce = address.replace("/api/proof/", "");
    const mac = createHmac("sha256", token).update(`${nonce} ${port}`).digest("hex");
    return Promise.resolve(new Response(`${port} ${mac}`));
  });
}

test("node is recognised, and a program that took or forwards its port is not", async () => {
  const check = createNodeCheck("secret");
  respondAsNode("secret", 4702);
  expect(await check()).toBe("node");

  respondAsNode("guess", 4702);
  expect(await check()).toBe("stranger");
  respondAsNode("secret", 4704);
  expect(await check()).toBe("stranger");
  vi.stubGlobal("fetch", () => Promise.resolve(new Response("<!doctype html>")));
  expect(await check()).toBe("stranger");
  vi.stubGlobal("fetch", () => Promise.reject(new TypeError("connection refused")));
  expect(await check()).toBe("nobody");

  respondAsNode("secret", 4702);
  expect(await check()).toBe("node");
});
