// Shows shortcuts beside their buttons while the user holds Alt.

/** Delay before the hints appear, longer than a chord with Alt takes. */
const HOLD_DELAY_MS = 400;

/** Marks the document while Alt is held; the style sheet shows `data-keys` then. */
export function watchHints(): void {
  let timer: ReturnType<typeof setTimeout> | undefined;
  const setHintsVisible = (on: boolean) =>
    document.documentElement.toggleAttribute("data-hints", on);
  const hideHints = () => {
    clearTimeout(timer);
    setHintsVisible(false);
  };
  addEventListener("keydown", (event) => {
    if (event.repeat) return;
    hideHints();
    if (event.key === "Alt") timer = setTimeout(() => setHintsVisible(true), HOLD_DELAY_MS);
  });
  addEventListener("keyup", hideHints);
  addEventListener("blur", hideHints);
}
