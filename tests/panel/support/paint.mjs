// Detects when a change is painted, rather than when the document holds it.

/**
 * Runs in the page: waits until `fits`, and then for two frames. Callbacks of the first frame run
 * before its paint, those of the second after it.
 */
const WAIT_FOR_PAINT = `async (fits) => {
  const frame = () => new Promise(requestAnimationFrame);
  while (!fits()) await frame();
  await frame();
  await frame();
  return performance.timeOrigin + performance.now();
}`;

/** Matches the text of a numbered agent's row, in which no space separates the cells. */
export const matchRow = (name, state) => new RegExp(`${name}(?!\\d).*${state}`);

/** Returns the time at which an element whose label and text match `pattern` is painted. */
export function waitForListPaint(page, selector, pattern) {
  return page.evaluate(`(${WAIT_FOR_PAINT})(() => {
    const words = (of) => (of.getAttribute("aria-label") ?? "") + " " + of.textContent;
    const all = [...document.querySelectorAll(${JSON.stringify(selector)})];
    return all.some((of) => ${pattern}.test(words(of)));
  })`);
}
