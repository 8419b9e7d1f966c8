// Status and address of models.

import type { AgentView, ModelRow, NameConflict } from "$lib/ipc/bindings";

import type { Tone } from "./agent";

/** Address at which programs on every computer reach the models; the port is that of the panel. */
export function modelsUrl(port = String(globalThis.coveyPort ?? location.port)): string {
  return `http://localhost${port === "" ? "" : `:${port}`}/v1`;
}

/** Returns `true` for a model server or a hosted API. */
export function servesModels({
  kind,
  runtime,
  ports,
}: Pick<AgentView, "kind" | "runtime" | "ports">): boolean {
  const isApi = kind !== "mcp" && runtime.kind === "endpoint" && runtime.url !== undefined;
  return isApi || ports.some(({ protocol }) => protocol === "openai");
}

/** Model that a chat can use. */
export type ChatModel = { name: string; hosted: boolean };

/**
 * Returns the reachable models, the local ones first, and the default. A hosted model is the
 * default only in a cluster without local models, reachable or not. A model for another
 * purpose than chats is never the default.
 */
export function chatModels(
  allRows: readonly Pick<ModelRow, "model" | "node" | "is_hosted" | "can_chat" | "conflict">[],
): { choices: ChatModel[]; preset: string | undefined } {
  const rows = allRows.filter(({ conflict }) => conflict !== "shadowed");
  const hostedNames = new Set(rows.filter((row) => row.is_hosted).map((row) => row.model));
  const names = new Set(rows.filter(({ node }) => node !== null).map(({ model }) => model));
  const choices = [...names]
    .map((name) => ({ name, hosted: hostedNames.has(name) }))
    .toSorted((a, b) => Number(a.hosted) - Number(b.hosted));
  const hasLocal = rows.some(({ model }) => !hostedNames.has(model));
  const chatNames = new Set(rows.filter((row) => row.can_chat).map((row) => row.model));
  const preset = choices.find(({ name, hosted }) => chatNames.has(name) && (!hosted || !hasLocal));
  return { choices, preset: preset?.name };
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

type Load = Pick<ModelRow, "node" | "in_flight" | "is_used_up" | "is_loaded" | "conflict">;

export function modelMark(row: Load): { tone: Tone; label: string } {
  if (row.node === null) return { tone: "warn", label: "Offline" };
  if (row.conflict === "shadowed") return { tone: "warn", label: "Not used" };
  if (row.is_used_up) return { tone: "warn", label: "Budget used up" };
  if (row.in_flight > 0) return { tone: "active", label: "Answering" };
  return { tone: "ok", label: row.is_loaded === true ? "In memory" : "Ready" };
}

const CONFLICTS = {
  shadowed: "one of your own servers has a model of this name, so the hosted API gets no request.",
  differs: "your servers have different files under this name, so their results differ.",
} as const satisfies Record<NameConflict, string>;

/** Returns a sentence for each model whose name has different meanings on different servers. */
export function conflictTexts(rows: readonly Pick<ModelRow, "model" | "conflict">[]): string[] {
  const texts = rows.flatMap(({ model, conflict }) =>
    conflict === null ? [] : [`${model}: ${CONFLICTS[conflict]}`],
  );
  return [...new Set(texts)];
}
