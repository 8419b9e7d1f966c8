// Shows shortcuts beside their buttons while the user holds Alt.

/** Delay before the hints appear, longer than a chord with Alt takes. */
const HELD_MS = 400;

/** Marks the document while Alt is held; the style sheet shows `data-keys` then. */
export function watchHints(): void {
  let timer: ReturnType<typeof setTimeout> | undefined;
  const mark = (on: boolean) => document.documentElement.toggleAttribute("data-hints", on);
  const end = () => {
    clearTimeout(timer);
    mark(false);
  };
  addEventListener("keydown", (event) => {
    if (event.repeat) return;
    end();
    if (event.key === "Alt") timer = setTimeout(() => mark(true), HELD_MS);
  });
  addEventListener("keyup", end);
  addEventListener("blur", end);
}
