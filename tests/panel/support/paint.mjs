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

/** Returns the time at which an element whose label and text match `pattern` is painted. */
export function waitForListPaint(page, selector, pattern) {
  return page.evaluate(`(${WAIT_FOR_PAINT})(() => {
    const words = (of) => (of.getAttribute("aria-label") ?? "") + " " + of.textContent;
    const all = [...document.querySelectorAll(${JSON.stringify(selector)})];
    return all.some((of) => ${pattern}.test(words(of)));
  })`);
}

/**
 * Starts watching the map. `painted` resolves when the number of pixels in the given colours has
 * changed by `by`. Motion must be reduced, or a ripple counts as a dot. Only pixels of the exact
 * colour count.
 */
export async function watchMapPaint(page, colors, by) {
  const counter = `(() => {
    const copy = document.createElement("canvas").getContext("2d", { willReadFrequently: true });
    const probe = document.body.appendChild(document.createElement("span"));
    const pixels = (width, height) =>
      new Uint32Array(copy.getImageData(0, 0, width, height).data.buffer);
    const colours = ${JSON.stringify(colors)}.map((ink) => {
      probe.style.setProperty("color", "var(--color-" + ink + ")");
      copy.fillStyle = getComputedStyle(probe).color;
      copy.fillRect(0, 0, 1, 1);
      return pixels(1, 1)[0];
    });
    probe.remove();
    return () => {
      const map = document.querySelector("[role=img] canvas");
      if (map === null || map.width === 0 || map.height === 0) return 0;
      // Resizing clears the canvas.
      [copy.canvas.width, copy.canvas.height] = [map.width, map.height];
      copy.drawImage(map, 0, 0);
      let count = 0;
      for (const pixel of pixels(map.width, map.height)) {
        if (colours.includes(pixel)) count += 1;
      }
      return count;
    };
  })()`;
  const bound = by + (await page.evaluate(`${counter}()`));
  const condition = by > 0 ? `count() >= ${bound}` : `count() <= ${bound}`;
  const painted = page.evaluate(
    `(() => { const count = ${counter}; return (${WAIT_FOR_PAINT})(() => ${condition}); })()`,
  );
  return { painted };
}
