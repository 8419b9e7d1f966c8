// Colours of the theme, resolved for a canvas.

const ROLES = [
  "text",
  "text-quiet",
  "surface",
  "accent",
  "line-strong",
  "map-node",
  "map-fill",
  "map-edge",
  "status-ok",
  "status-active",
  "status-warn",
  "status-bad",
  "status-moving",
  "status-idle",
] as const;

export type Colors = Record<(typeof ROLES)[number], string>;

/**
 * Resolves each role by reading the computed colour of `probe`. Reading the custom properties
 * directly would leave `light-dark()` unresolved.
 */
export function readColors(probe: HTMLElement): Colors {
  // Otherwise a high-contrast theme resolves every role to the text colour.
  probe.style.setProperty("forced-color-adjust", "none");
  const colors = ROLES.map((role) => {
    probe.style.setProperty("color", `var(--color-${role})`);
    return [role, getComputedStyle(probe).color] as const;
  });
  return Object.fromEntries(colors) as Colors;
}

/** Media queries that affect the colours. */
const SCHEMES = [
  "(prefers-color-scheme: dark)",
  "(prefers-contrast: more)",
  "(forced-colors: active)",
];

/** Calls `act` whenever colours or fonts change. Returns a function that stops watching. */
export function watchColors(onChange: () => void): () => void {
  const schemes = SCHEMES.map((query) => matchMedia(query));
  for (const scheme of schemes) scheme.addEventListener("change", onChange);
  void document.fonts.ready.then(onChange);
  return () => {
    for (const scheme of schemes) scheme.removeEventListener("change", onChange);
  };
}
