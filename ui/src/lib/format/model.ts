// Status and address of models.

import type { AgentView, ModelRow } from "$lib/ipc/bindings";

import type { Tone } from "./agent";

/** Address at which programs on every computer reach the models; the port is that of the panel. */
export function modelsUrl(port = String(globalThis.coveyPort ?? location.port)): string {
  return `http://localhost${port === "" ? "" : `:${port}`}/v1`;
}

/** Returns `true` for a model server or a hosted API. */
export function servesModels({ runtime, ports }: Pick<AgentView, "runtime" | "ports">): boolean {
  const isApi = runtime.kind === "endpoint" && runtime.url !== undefined;
  return isApi || ports.some(({ protocol }) => protocol === "openai");
}

type Server = Pick<AgentView, "id" | "runtime">;

/** Returns `true` for a model of an API at an address outside the cluster, which may cost money. */
export const isHosted = ({ agent }: Pick<ModelRow, "agent">, servers: readonly Server[]): boolean =>
  servers.some(
    ({ id, runtime }) => id === agent && runtime.kind === "endpoint" && runtime.url !== undefined,
  );

/** Model that a chat can use. */
export type ChatModel = { name: string; hosted: boolean };

/**
 * Returns the reachable models, the local ones first, and the default. A hosted model is the
 * default only in a cluster without local models, reachable or not.
 */
export function chatModels(
  rows: readonly Pick<ModelRow, "model" | "agent" | "node">[],
  servers: readonly Server[],
): { choices: ChatModel[]; preset: string | undefined } {
  const hostedNames = new Set(rows.filter((row) => isHosted(row, servers)).map((row) => row.model));
  const names = new Set(rows.filter(({ node }) => node !== null).map(({ model }) => model));
  const choices = [...names]
    .map((name) => ({ name, hosted: hostedNames.has(name) }))
    .toSorted((a, b) => Number(a.hosted) - Number(b.hosted));
  const hasLocal = rows.some(({ model }) => !hostedNames.has(model));
  return { choices, preset: choices.find(({ hosted }) => !hosted || !hasLocal)?.name };
}

/** Address of an API; `localPort` is set for an ordinary server on this computer. */
export type ApiAddress = { url: string; localPort?: number };

const LOOPBACK_HOSTS = ["localhost", "127.0.0.1", "0.0.0.0"];

/** Completes a typed address with `scheme` and the path `/v1`; undefined if it is invalid. */
export function parseAddress(text: string, scheme: "http" | "https"): ApiAddress | undefined {
  // Every member can read the address, so it must not carry a key.
  if (/[@?#]/u.test(text)) return undefined;
  try {
    const { protocol, origin, hostname, port, pathname } = new URL(
      text.includes("://") ? text.trim() : `${scheme}://${text.trim()}`,
    );
    if (protocol !== "http:" && protocol !== "https:") return undefined;
    const path = pathname.replace(/\/+$/u, "") || "/v1";
    const isLocal = protocol === "http:" && path === "/v1" && LOOPBACK_HOSTS.includes(hostname);
    return { url: `${origin}${path}`, ...(isLocal ? { localPort: Number(port || 80) } : {}) };
  } catch {
    return undefined;
  }
}

/** Returns `true` if only the computer itself reaches `url`. */
export const isLoopback = (url: string): boolean => LOOPBACK_HOSTS.includes(new URL(url).hostname);

type Load = Pick<ModelRow, "node" | "in_flight" | "is_used_up">;

export function modelMark({ node, in_flight, is_used_up }: Load): { tone: Tone; label: string } {
  if (node === null) return { tone: "warn", label: "Offline" };
  if (is_used_up) return { tone: "warn", label: "Budget used up" };
  return in_flight > 0 ? { tone: "active", label: "Answering" } : { tone: "ok", label: "Ready" };
}
