// Terminal emulator. The module is large, so it is loaded when the first terminal opens.

import "@xterm/xterm/css/xterm.css";

import { FitAddon } from "@xterm/addon-fit";
import { Terminal } from "@xterm/xterm";

/** Lines that can be scrolled back. */
const SCROLLBACK_LINES = 5_000;
/** Minimum contrast of text in WCAG 2.2, level AA. Programs choose colours for a dark ground. */
const MIN_CONTRAST = 4.5;

/** Opens a terminal that fills `parent`, in the font and the colours of that element. */
export async function openEmulator(parent: HTMLElement): Promise<Terminal> {
  const { color, backgroundColor, fontFamily, fontSize } = getComputedStyle(parent);
  // The size of a character is measured once.
  await document.fonts.load(`${fontSize} ${fontFamily}`).catch(() => undefined);
  const terminal = new Terminal({
    fontFamily,
    fontSize: Number.parseFloat(fontSize),
    theme: {
      foreground: color,
      background: backgroundColor,
      cursor: color,
      cursorAccent: backgroundColor,
      selectionBackground: color,
    },
    minimumContrastRatio: MIN_CONTRAST,
    scrollback: SCROLLBACK_LINES,
    // Links in the output come from another computer, and open nothing.
    linkHandler: { activate: () => undefined },
  });
  const fit = new FitAddon();
  const observer = new ResizeObserver(() => {
    if (parent.clientWidth > 0) fit.fit();
  });
  terminal.loadAddon(fit);
  terminal.loadAddon({
    activate: () => observer.observe(parent),
    dispose: () => observer.disconnect(),
  });
  // Programs need Tab and Escape, so another key leads out of the terminal.
  terminal.attachCustomKeyEventHandler((event) => !(event.shiftKey && event.key === "Escape"));
  terminal.open(parent);
  fit.fit();
  return terminal;
}
