// Authenticates the node at this address. While a node is down, another program may take its port.

import { hex, utf8Bytes, unhex } from "./bytes";

/** Kind of program that responds at this address. */
export type Responder = "node" | "stranger" | "nobody";

/** Timeout of a proof request. A busy computer may need several seconds. */
const TIMEOUT_MS = 10_000;

/**
 * Returns a check that the program at this address knows `token`, without revealing the token. The
 * proof covers the node's port. Otherwise a program that took the old port could relay the
 * challenge to the restarted node.
 */
export function createNodeCheck(token: string): () => Promise<Responder> {
  let verifiedPort: string | undefined;
  return async () => {
    const nonce = hex(crypto.getRandomValues(new Uint8Array(32)));
    let response: string;
    try {
      const signal = AbortSignal.timeout(TIMEOUT_MS);
      response = await (await fetch(`/api/proof/${nonce}`, { signal })).text();
    } catch {
      return "nobody";
    }
    const [port = "", mac = ""] = response.split(" ");
    const algorithm = { name: "HMAC", hash: "SHA-256" };
    const key = await crypto.subtle.importKey("raw", utf8Bytes(token), algorithm, false, [
      "verify",
    ]);
    const proven = await crypto.subtle.verify(
      "HMAC",
      key,
      unhex(mac),
      utf8Bytes(`${nonce} ${port}`),
    );
    if (!proven || port !== (verifiedPort ?? port)) return "stranger";
    verifiedPort = port;
    return "node";
  };
}
