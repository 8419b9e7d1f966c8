// Colours that tell the speakers of a conversation apart. A name always stands beside the colour.

const COLOURS = ["moving", "active", "warn", "ok", "idle"];

export const seatColour = (seat: number): string =>
  `var(--color-status-${COLOURS[seat % COLOURS.length] ?? "idle"})`;
