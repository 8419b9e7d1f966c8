// Access of a paired device: its key stays in the browser, and TLS authenticates the node.

import { isRecord } from "./backend";
import type { DeviceRole } from "./bindings";
import type { Responder } from "./proof";

/** Name of the key in the storage of the browser. */
const STORAGE_KEY = "covey.device";
/** Timeout of a request. A busy computer may need several seconds. */
const TIMEOUT_MS = 10_000;

/** Credential of a device, and the check of whether the node accepts it. */
export type DeviceAccess = { key: string; check: () => Promise<Responder> };

/** Returns `true` in a browser on another device than the node's. Only such a panel uses HTTPS. */
export const isOnOtherDevice = (): boolean =>
  typeof location !== "undefined" && location.protocol === "https:";

/**
 * Returns the access of this browser. A pairing code is removed from the address bar, and exchanged
 * for a key by the first check.
 */
export function takeDeviceAccess(): DeviceAccess {
  const code = new URLSearchParams(location.hash.replace(/^#/, "")).get("pair");
  if (code === null) {
    const key = localStorage.getItem(STORAGE_KEY) ?? "";
    return { key, check: () => checkKey(key) };
  }
  history.replaceState(null, "", location.pathname);
  // A code works once, so concurrent checks share one attempt.
  let attempt: Promise<Responder> | undefined;
  return { key: code, check: () => (attempt ??= pair(code).finally(() => (attempt = undefined))) };
}

/** Returns the name and role of this device; null if it is unpaired or the node is unreachable. */
export async function readDevice(): Promise<{ name: string; role: DeviceRole } | null> {
  const key = localStorage.getItem(STORAGE_KEY);
  if (key === null) return null;

  const response = await send("GET", "/api/device", key);
  if (response?.ok !== true) return null;

  const body: unknown = await response.json().catch(() => undefined);
  if (!isRecord(body)) return null;

  const { name, role } = body;
  const isRole = role === "observer" || role === "responder" || role === "admin";
  return isRole && typeof name === "string" ? { name, role } : null;
}

async function pair(code: string): Promise<Responder> {
  const response = await send("POST", "/api/pair", code);
  if (response?.ok === true) {
    const body: unknown = await response.json().catch(() => undefined);
    if (!isRecord(body) || typeof body["key"] !== "string") return "nobody";
    localStorage.setItem(STORAGE_KEY, body["key"]);
    return reload();
  }
  if (response?.status !== 401) return "nobody";
  // A device that opens its used link again is still paired.
  return localStorage.getItem(STORAGE_KEY) === null ? "stranger" : reload();
}

async function checkKey(key: string): Promise<Responder> {
  if (key === "") return "stranger";
  const response = await send("GET", "/api/device", key);
  if (response?.status !== 401) return response?.ok === true ? "node" : "nobody";
  // Another tab may have paired again meanwhile.
  if (localStorage.getItem(STORAGE_KEY) === key) localStorage.removeItem(STORAGE_KEY);
  // The page must not keep showing the cluster to a revoked device.
  return reload();
}

function reload(): Promise<never> {
  location.reload();
  return new Promise(() => undefined);
}

/** Returns the response, or undefined if the node is unreachable. */
function send(method: string, path: string, token: string): Promise<Response | undefined> {
  const headers = { authorization: `Bearer ${token}` };
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  return fetch(path, { method, headers, signal, cache: "no-store" }).catch(() => undefined);
}
