// Appearance of the panel. Stored in the browser, not in the cluster.

export const THEMES = ["system", "light", "dark"] as const;
export const CONTRASTS = ["system", "more"] as const;
export const DENSITIES = ["standard", "compact", "comfortable"] as const;
export const MOTIONS = ["system", "full", "still"] as const;

export type Appearance = {
  theme: (typeof THEMES)[number];
  contrast: (typeof CONTRASTS)[number];
  density: (typeof DENSITIES)[number];
  motion: (typeof MOTIONS)[number];
  /** Enables shortcuts without Ctrl or ⌘ (WCAG 2.1.4). */
  singleKeys: boolean;
  /** Makes this panel read-only. */
  observing: boolean;
  /** Shortcuts that the user chose, by the id of their action. */
  keys: Readonly<Record<string, string>>;
};

const STORAGE_KEY = "covey.appearance";
const DEFAULTS: Appearance = {
  theme: "system",
  contrast: "system",
  density: "standard",
  motion: "system",
  singleKeys: true,
  observing: false,
  keys: {},
};

let reducedMotionQuery: MediaQueryList | undefined;
let current = $state.raw<Appearance>(load());

export function appearance(): Appearance {
  return current;
}

export function setAppearance(change: Partial<Appearance>): void {
  current = { ...current, ...change };
  localStorage.setItem(STORAGE_KEY, JSON.stringify(current));
  applyAppearance();
}

/** Writes the choices to the document, where the style sheets read them. */
export function applyAppearance(): void {
  const { dataset } = document.documentElement;
  if (current.theme === "system") delete dataset["theme"];
  else dataset["theme"] = current.theme;
  dataset["contrast"] = current.contrast;
  dataset["density"] = current.density;
  dataset["motion"] = current.motion;
}

/** Switches to the opposite of the visible theme. */
export function toggleTheme(): void {
  const dark =
    current.theme === "dark" ||
    (current.theme === "system" && matchMedia("(prefers-color-scheme: dark)").matches);
  setAppearance({ theme: dark ? "light" : "dark" });
}

/** Returns `true` if animations are enabled. */
export function isMotionEnabled(): boolean {
  if (current.motion !== "system") return current.motion === "full";
  // Called for each frame, so the media query is cached. Its result stays live.
  reducedMotionQuery ??= matchMedia("(prefers-reduced-motion: reduce)");
  return !reducedMotionQuery.matches;
}

function load(): Appearance {
  try {
    const storedValue: unknown = JSON.parse(localStorage.getItem(STORAGE_KEY) ?? "{}");
    const storedFields = typeof storedValue === "object" && storedValue !== null ? storedValue : {};
    const merged = { ...DEFAULTS, ...storedFields };
    return {
      theme: THEMES.includes(merged.theme) ? merged.theme : DEFAULTS.theme,
      contrast: CONTRASTS.includes(merged.contrast) ? merged.contrast : DEFAULTS.contrast,
      density: DENSITIES.includes(merged.density) ? merged.density : DEFAULTS.density,
      motion: MOTIONS.includes(merged.motion) ? merged.motion : DEFAULTS.motion,
      singleKeys: merged.singleKeys,
      observing: merged.observing,
      keys: merged.keys,
    };
  } catch {
    return DEFAULTS;
  }
}
