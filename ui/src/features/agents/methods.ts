// Methods that the call form offers.

import type { Builtin, MethodProfile, Runtime } from "$lib/ipc/bindings";

type Method = Pick<MethodProfile, "method" | "description" | "params">;

function describe(method: string, description: string, types: Record<string, string>): Method {
  const properties = Object.fromEntries(
    Object.entries(types).map(([name, type]) => [name, { type }]),
  );
  const params = JSON.stringify({ properties, required: Object.keys(types) });
  return { method, description, params };
}

/** Methods of the built-in agents, which announce none. */
const BUILTIN: Record<Builtin, readonly Method[]> = {
  echo: [describe("echo", "Returns what you send.", { text: "string" })],
  counter: [
    describe("add", "Adds to the count.", { by: "integer" }),
    describe("get", "Returns the count.", {}),
  ],
  ticker: [describe("get", "Returns the counted seconds.", {})],
  bidder: [describe("value", "Sets what a lot is worth.", { lot: "string", credits: "integer" })],
  delegate: [
    describe("session.vote", 'Votes on a body such as {"options": ["yes", "no"]}.', {
      body: "object",
    }),
  ],
};

/** Returns the described methods. A method that was merely called may be a typing error. */
export function knownMethods(runtime: Runtime, profiles: readonly Method[]): readonly Method[] {
  if (runtime.kind === "builtin") return BUILTIN[runtime.agent];
  return profiles.filter(({ description, params }) => description !== "" || params !== "");
}
