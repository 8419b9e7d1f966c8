// The time of day, once a second, for everything that shows an age.

/** Longer than a second, so that what a node tells each second comes first: see {@link told}. */
const LONGEST_MS = 1_100;
/** The least time between two renewals. */
const LEAST_MS = 700;

let current = $state(Date.now());
let timer = setTimeout(renew, LONGEST_MS);

function renew(): void {
  clearTimeout(timer);
  timer = setTimeout(renew, LONGEST_MS);
  current = Date.now();
}

/** Now, in milliseconds since the Unix epoch; reading it in a component renews the component. */
export function now(): number {
  return current;
}

/** The node told something: the page is drawn anyway, and ages with it if a second is about over. */
export function refreshClock(): void {
  if (Date.now() - current >= LEAST_MS) renew();
}
