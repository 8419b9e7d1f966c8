// Dragging of a chip to a computer. Uses pointer events, because the desktop window reserves HTML
// drag and drop for files.

/** Distance in pixels from which a press is a drag rather than a click. */
const THRESHOLD = 6;

type Dragged = { name: string; x: number; y: number; over: string | undefined };

export class Drag {
  /** Dragged agent, the position of the pointer, and the computer that would accept the drop. */
  current = $state.raw<Dragged>();

  readonly #ondrop: (name: string, node: string) => void;

  constructor(ondrop: (name: string, node: string) => void) {
    this.#ondrop = ondrop;
  }

  /** Follows the pointer until its release, or until Escape. A touch scrolls instead. */
  begin(press: PointerEvent, name: string, accepts: (node: string) => boolean): void {
    if (press.button !== 0 || press.pointerType === "touch") return;
    const listeners = new AbortController();
    const options = { signal: listeners.signal };
    const end = () => {
      listeners.abort();
      this.current = undefined;
    };
    const onMove = ({ clientX: x, clientY: y }: PointerEvent) => {
      if (!this.current && Math.hypot(x - press.clientX, y - press.clientY) < THRESHOLD) return;
      const card = document.elementFromPoint(x, y)?.closest<HTMLElement>("[data-computer]");
      const node = card?.dataset["computer"];
      this.current = { name, x, y, over: node !== undefined && accepts(node) ? node : undefined };
    };
    const onRelease = () => {
      const target = this.current?.over;
      end();
      if (target !== undefined) this.#ondrop(name, target);
    };
    const onKey = ({ key }: KeyboardEvent) => {
      if (key === "Escape") end();
    };
    addEventListener("pointermove", onMove, options);
    addEventListener("pointerup", onRelease, options);
    addEventListener("pointercancel", end, options);
    addEventListener("keydown", onKey, options);
  }
}
