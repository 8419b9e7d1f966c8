// Authenticates the node at this address. While a node is down, another program may take its port.

import { hex, text, unhex } from "./bytes";

/** Kind of program that responds at this address. */
export type Responder = "node" | "stranger" | "nobody";

/** Timeout of a proof. A busy computer takes seconds. */
const TIMEOUT_MS = 10_000;

/**
 * Returns a check that the program at this address knows `token`, without revealing the token. The
 * proof covers the node's port. Otherwise a program that took the old port could relay the
 * challenge to the restarted node.
 */
export function nodeCheck(token: string): () => Promise<Responder> {
  let known: string | undefined;
  return async () => {
    const nonce = hex(crypto.getRandomValues(new Uint8Array(32)));
    let answer: string;
    try {
      const signal = AbortSignal.timeout(TIMEOUT_MS);
      answer = await (await fetch(`/api/proof/${nonce}`, { signal })).text();
    } catch {
      return "nobody";
    }
    const [port = "", mac = ""] = answer.split(" ");
    const how = { name: "HMAC", hash: "SHA-256" };
    const key = await crypto.subtle.importKey("raw", text(token), how, false, ["verify"]);
    const proven = await crypto.subtle.verify("HMAC", key, unhex(mac), text(`${nonce} ${port}`));
    if (!proven || port !== (known ?? port)) return "stranger";
    known = port;
    return "node";
  };
}
