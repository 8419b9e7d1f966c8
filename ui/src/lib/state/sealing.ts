// Sealed bids. Other nodes learn only the commitment, until this node reveals the bid after the
// bidding ends.

import { hex, utf8Bytes } from "$lib/ipc/bytes";

/** Computes the commitment to a bid, as specified in `docs/reference/auctions.md`. */
export async function commitment(
  auction: number,
  account: string,
  amount: number,
  nonce: string,
): Promise<string> {
  const lines = `covey sealed bid 1\n${auction}\n${account}\n${amount}\n${nonce}\n`;
  return hex(await crypto.subtle.digest("SHA-256", utf8Bytes(lines)));
}

/** Returns the commitment to a bid, and the opening that the node keeps until the reveal. */
export async function seal(auction: number, account: string, amount: number) {
  const nonce = hex(crypto.getRandomValues(new Uint8Array(32)));
  return {
    commitment: await commitment(auction, account, amount, nonce),
    opening: { amount, nonce },
  };
}
