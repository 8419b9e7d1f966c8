// Sealed bids: other nodes learn only the commitment; this node reveals the bid in time.

import { hex, text } from "$lib/ipc/bytes";

/** The commitment to a bid, as `docs/market.md` says. */
export async function commitment(
  auction: number,
  account: string,
  amount: number,
  nonce: string,
): Promise<string> {
  const lines = `covey sealed bid 1\n${auction}\n${account}\n${amount}\n${nonce}\n`;
  return hex(await crypto.subtle.digest("SHA-256", text(lines)));
}

/** Returns the commitment to a bid, and the opening that the node keeps until the reveal. */
export async function seal(auction: number, account: string, amount: number) {
  const nonce = hex(crypto.getRandomValues(new Uint8Array(32)));
  return {
    commitment: await commitment(auction, account, amount, nonce),
    opening: { amount, nonce },
  };
}
