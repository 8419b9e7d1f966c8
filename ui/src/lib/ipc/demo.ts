// Commands that the process of the demo answers itself. The types mirror `cli/src/demo/view.rs`.

import { CommandFault } from "./backend";
import { takeToken } from "./web";

type SwitchComputer = { computer: string; on: boolean };

export type DemoAction =
  | { kind: "sign" | "read" }
  | ({ kind: "switch" } & SwitchComputer)
  | { kind: "vote"; session: number }
  | { kind: "bid"; node: string; minutes: number; credits: number };

type DemoStep = { title: string; text: string; done: boolean; action: DemoAction | null };

export type DemoView = { computers: { name: string; on: boolean }[]; steps: DemoStep[] };

/** Returns true on the panel of a demo. Unit tests run without a location. */
export const insideDemo = (): boolean => "location" in globalThis && location.search === "?demo";

export const readDemo = () => call("demo.get") as Promise<DemoView>;

export const switchComputer = (request: SwitchComputer) => call("demo.switch", request);

/** Executes a command. Throws a `CommandFault` if it is refused, another error without a demo. */
async function call(name: string, args = {}): Promise<unknown> {
  const response = await fetch(`/api/command/${name}`, {
    method: "POST",
    headers: { "content-type": "application/json", authorization: `Bearer ${takeToken()}` },
    body: JSON.stringify(args),
  });

  const body: unknown = await response.json();
  if (!response.ok) throw CommandFault.from(body);
  return body;
}
