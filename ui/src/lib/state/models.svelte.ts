// Models, polled while a page shows them.

import { type ApiAddress, isLoopback } from "$lib/format/model";
import type { ModelCatalog, ModelOffer, Port, SpecDraft, ToolView } from "$lib/ipc/bindings";

import { tryCommand, runCommand, type Result } from "./commands";
import { expiring } from "./expiry";
import { freeName } from "./names";
import { notify } from "./notices.svelte";
import { changing, reportOutcome } from "./outcome";
import { repeat } from "./repeat";

const POLL_MS = 2_000;
/** Polling interval of the tools, which change only when a server starts. */
const TOOLS_POLL_MS = 5_000;
const PINNED = { placement: { strategy: "pinned" } } as const;

const reportAddition = (name: string): void =>
  void reportOutcome(changing(name, `Adding ${name}`, `${name} added`), null);

class Models {
  catalog = $state.raw<ModelCatalog>();
  /** Tools of MCP servers; undefined until loaded. */
  tools = $state.raw<Result<readonly ToolView[]>>();
  /** Error of the last poll. */
  fault = $state<string | null>(null);

  /** Starts polling. Returns a function that stops it. */
  start(intervalMs = POLL_MS): () => void {
    return repeat(
      intervalMs,
      () => tryCommand("model.list", {}),
      (result) => {
        if (result.ok) this.catalog = result.value;
        this.fault = result.ok ? null : result.text;
      },
    );
  }

  /** Polls the tools of MCP servers. Returns a function that stops polling. */
  followTools(): () => void {
    return repeat(
      TOOLS_POLL_MS,
      () => tryCommand("agent.tools", {}),
      (result) => (this.tools = result),
    );
  }

  /** Shares a model server of this computer with the cluster. Returns `true` on success. */
  async share({ spec }: ModelOffer, key: string): Promise<boolean> {
    const url = spec.runtime.kind === "endpoint" ? spec.runtime.url : undefined;
    let succeeded: boolean;
    if (url === undefined) {
      succeeded = await runCommand(
        changing(spec.name, `Sharing ${spec.name}`, `${spec.name} is shared with all computers`),
        "agent.start",
        {
          spec,
        },
      );
    } else {
      // Only a server that demands a key is offered by its address.
      const fault = await this.addHosted(spec.name, url, key);
      if (fault !== null) notify("bad", fault);
      succeeded = fault === null;
    }
    if (succeeded && this.catalog !== undefined) {
      const offers = this.catalog.offers.filter((offer) => offer.spec.name !== spec.name);
      this.catalog = { ...this.catalog, offers };
    }
    return succeeded;
  }

  /** Shares the model server at an address. Returns the error message, or null. */
  async shareAt(name: string, { url, localPort }: ApiAddress): Promise<string | null> {
    // The node fills in the other fields of the port.
    const ports = [{ protocol: "openai" } as Port];
    const spec: SpecDraft =
      localPort === undefined
        ? apiSpec(name, url)
        : { name, runtime: { kind: "endpoint", port: localPort }, ports, ...PINNED };
    const result = await tryCommand("agent.start", { spec });
    if (result.ok) reportAddition(name);
    return result.ok ? null : result.text;
  }

  /** Adds a hosted API, with its key as a new secret. Returns the error message, or null. */
  async addHosted(name: string, url: string, key: string): Promise<string | null> {
    const secrets = await tryCommand("secret.list", {});
    if (!secrets.ok) return secrets.text;
    // A secret's name begins neither with a digit nor with the prefix of Covey's own variables.
    const stem = name
      .toUpperCase()
      .replaceAll(/\W/gu, "_")
      .replace(/^(?=\d|COVEY)/u, "_");
    const secret = freeName(
      `${stem}_API_KEY`,
      "_",
      secrets.value.map(({ name }) => name),
    );
    const started = await tryCommand("agent.start", {
      spec: { ...apiSpec(name, url), secrets: [secret] },
      secrets: { [secret]: key },
    });
    if (started.ok) reportAddition(name);
    return started.ok ? null : started.text;
  }
}

/** Describes the agent of an API. An API on this computer keeps its agent here. */
function apiSpec(name: string, url: string): SpecDraft {
  return { name, runtime: { kind: "endpoint", port: 0, url }, ...(isLoopback(url) ? PINNED : {}) };
}

export const models = expiring(new Models(), ["catalog", "fault"]);
