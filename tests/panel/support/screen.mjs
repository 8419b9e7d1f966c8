// Measures when a change of a page reaches the screen.
//
// The page marks the change of its document. The browser's trace then shows when the first frame
// committed after the mark was presented. A change that paints nothing has no such frame, and never
// counts as shown.

/** Frames of the compositor, and the marks of pages. */
const CATEGORIES = ["cc", "benchmark", "blink.user_timing"];
const MARK = "covey-shown";
/** Timeout for a change. */
const TIMEOUT_MS = 60_000;
/** Maximum time from the commit of a frame to the screen, with room for a busy machine. */
const SETTLE_MS = 200;

/**
 * Watches `page` for elements that match `selector` and have `pattern` in their label or text, or
 * with `gone` for their absence. The returned function waits, and returns the time at which the
 * screen showed the change. Only one watch may run in a browser at a time.
 */
export async function watch(page, selector, pattern, { gone = false } = {}) {
  const browser = page.context().browser();
  await browser.startTracing(page, { categories: CATEGORIES });
  const wanted = {
    selector,
    source: pattern.source,
    gone,
    mark: MARK,
    patience: TIMEOUT_MS,
  };
  await page.evaluate(markWhen, wanted);
  return async () => {
    let trace;
    let wall;
    try {
      wall = await page.evaluate(changeAndFrames);
      await page.waitForTimeout(SETTLE_MS);
    } finally {
      trace = JSON.parse(String(await browser.stopTracing()));
    }
    return wall + presentedAfter(trace.traceEvents);
  };
}

/** Runs in the page: waits for the change, marks it and records its time. */
function markWhen({ selector, source, gone, mark, patience }) {
  const pattern = new RegExp(source);
  const words = (of) =>
    `${of.getAttribute("aria-label") ?? ""} ${of.textContent}`;
  const holds = () =>
    [...document.querySelectorAll(selector)].some((of) =>
      pattern.test(words(of)),
    ) !== gone;
  globalThis.coveyShown = new Promise((done, fail) => {
    const look = () => {
      if (!holds()) return;
      observer.disconnect();
      performance.mark(mark);
      done(performance.timeOrigin + performance.now());
    };
    const observer = new MutationObserver(look);
    observer.observe(document, {
      subtree: true,
      childList: true,
      characterData: true,
      attributes: true,
    });
    look();
    setTimeout(() => {
      observer.disconnect();
      fail(new Error(`not shown within ${patience} ms: ${source}`));
    }, patience);
  });
  // The caller that awaits it reports a failure.
  globalThis.coveyShown.catch(() => {});
}

/** Runs in the page: returns the time of the change once two more frames have begun. */
async function changeAndFrames() {
  const wall = await globalThis.coveyShown;
  for (let i = 0; i < 2; i += 1) await new Promise(requestAnimationFrame);
  return wall;
}

/** Milliseconds from the mark to the end of the first frame on screen that was committed after it. */
function presentedAfter(events) {
  const mark = events.find(({ name }) => name === MARK);
  if (mark === undefined) throw new Error("the trace has no mark");
  const frames = events
    .filter(({ pid, ts }) => pid === mark.pid && ts >= mark.ts)
    .sort((a, b) => a.ts - b.ts);
  const committed = new Set();
  for (const { name, ph, id2, ts } of frames) {
    const frame = id2?.local;
    if (name === "Commit" && ph === "b") committed.add(frame);
    // An id is reused once its frame has ended.
    if (name === "PipelineReporter") committed.delete(frame);
    if (
      name === "SwapEndToPresentationCompositorFrame" &&
      ph === "e" &&
      committed.has(frame)
    ) {
      return (ts - mark.ts) / 1_000;
    }
  }
  throw new Error("no frame came to the screen after the change");
}
