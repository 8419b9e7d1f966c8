// Appearance of the panel. Stored in the browser, not in the cluster.

export const THEMES = ["system", "light", "dark"] as const;

export type Appearance = {
  theme: (typeof THEMES)[number];
  /** Enables shortcuts without Ctrl or ⌘ (WCAG 2.1.4). */
  singleKeys: boolean;
  /** Makes this panel read-only. */
  observing: boolean;
};

const STORAGE_KEY = "covey.appearance";
const DEFAULTS: Appearance = { theme: "system", singleKeys: true, observing: false };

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

/** Writes the theme to the document, where the style sheets read it. */
export function applyAppearance(): void {
  const { dataset } = document.documentElement;
  if (current.theme === "system") delete dataset["theme"];
  else dataset["theme"] = current.theme;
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
      singleKeys: merged.singleKeys,
      observing: merged.observing,
    };
  } catch {
    return DEFAULTS;
  }
}
