// The colours of the theme, as a canvas takes them.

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

/** Custom properties keep `light-dark()` unresolved; the colour of an element does not. */
export function readColors(probe: HTMLElement): Colors {
  // Else a high-contrast theme answers every role with the colour of text.
  probe.style.setProperty("forced-color-adjust", "none");
  const colors = ROLES.map((role) => {
    probe.style.setProperty("color", `var(--color-${role})`);
    return [role, getComputedStyle(probe).color] as const;
  });
  return Object.fromEntries(colors) as Colors;
}

/** What changes the colours besides the choices of the panel. */
const SCHEMES = [
  "(prefers-color-scheme: dark)",
  "(prefers-contrast: more)",
  "(forced-colors: active)",
];

/** Calls `act` whenever colours or fonts are others, until the function it gives is called. */
export function watchColors(act: () => void): () => void {
  const schemes = SCHEMES.map((query) => matchMedia(query));
  for (const scheme of schemes) scheme.addEventListener("change", act);
  void document.fonts.ready.then(act);
  return () => {
    for (const scheme of schemes) scheme.removeEventListener("change", act);
  };
}
