// Measures when a change of a page reaches the screen.
//
// The page marks the change of its document. The browser's trace then shows when the first frame
// committed after the mark was presented. A change that paints nothing has no such frame, and never
// counts as shown.

/** These trace categories hold the frames of the compositor and the marks of pages. */
const CATEGORIES = ["cc", "benchmark", "blink.user_timing"];
const MARK = "covey-shown";
/** Timeout for a change. */
const TIMEOUT_MS = 60_000;
/** Maximum time from the commit of a frame to the screen, with room for a busy machine. */
const PRESENT_TIMEOUT_MS = 200;

/**
 * Watches `page` for elements that match `selector` and have `pattern` in their label or text, or
 * with `gone` for their absence. The returned function waits, and returns the time at which the
 * screen showed the change. Only one watch may run in a browser at a time.
 */
export async function watchScreen(
  page,
  selector,
  pattern,
  { gone = false } = {},
) {
  const browser = page.context().browser();
  await browser.startTracing(page, { categories: CATEGORIES });
  const options = {
    selector,
    source: pattern.source,
    gone,
    mark: MARK,
    timeoutMs: TIMEOUT_MS,
  };
  await page.evaluate(markWhen, options);
  return async () => {
    let trace;
    let changedAt;
    try {
      changedAt = await page.evaluate(waitForChange);
      await page.waitForTimeout(PRESENT_TIMEOUT_MS);
    } finally {
      trace = JSON.parse(String(await browser.stopTracing()));
    }
    return changedAt + measurePresentDelay(trace.traceEvents);
  };
}

/** Runs in the page: waits for the change, marks it and records its time. */
function markWhen({ selector, source, gone, mark, timeoutMs }) {
  const pattern = new RegExp(source);
  const readText = (element) =>
    `${element.getAttribute("aria-label") ?? ""} ${element.textContent}`;
  const isShown = () =>
    [...document.querySelectorAll(selector)].some((element) =>
      pattern.test(readText(element)),
    ) !== gone;
  globalThis.coveyShown = new Promise((resolve, reject) => {
    const check = () => {
      if (!isShown()) return;
      observer.disconnect();
      performance.mark(mark);
      resolve(performance.timeOrigin + performance.now());
    };
    const observer = new MutationObserver(check);
    observer.observe(document, {
      subtree: true,
      childList: true,
      characterData: true,
      attributes: true,
    });
    check();
    setTimeout(() => {
      observer.disconnect();
      reject(new Error(`not shown within ${timeoutMs} ms: ${source}`));
    }, timeoutMs);
  });
  // The caller that awaits it reports a failure.
  globalThis.coveyShown.catch(() => {});
}

/** Runs in the page: returns the time of the change once two more frames have begun. */
async function waitForChange() {
  const changedAt = await globalThis.coveyShown;
  for (let i = 0; i < 2; i += 1) await new Promise(requestAnimationFrame);
  return changedAt;
}

/** Returns the milliseconds from the mark until the next committed frame is on screen. */
function measurePresentDelay(events) {
  const mark = events.find(({ name }) => name === MARK);
  if (mark === undefined) throw new Error("the trace has no mark");
  const frames = events
    .filter(({ pid, ts }) => pid === mark.pid && ts >= mark.ts)
    .sort((a, b) => a.ts - b.ts);
  const committedFrames = new Set();
  for (const { name, ph, id2, ts } of frames) {
    const frame = id2?.local;
    if (name === "Commit" && ph === "b") committedFrames.add(frame);
    // An id is reused once its frame has ended.
    if (name === "PipelineReporter") committedFrames.delete(frame);
    if (
      name === "SwapEndToPresentationCompositorFrame" &&
      ph === "e" &&
      committedFrames.has(frame)
    ) {
      return (ts - mark.ts) / 1_000;
    }
  }
  throw new Error("no frame came to the screen after the change");
}
