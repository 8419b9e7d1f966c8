// Text with the escape sequences of terminals, as styled spans.

import Anser from "anser";

export type AnsiSpan = { text: string; classes: string[] };

/* eslint-disable no-control-regex -- These patterns match control characters. */
/** Strings such as window titles and links, which end with BEL or ST (ECMA-48, section 5.6). */
const CONTROL_STRINGS = /\x1b[\]P^_X][^\x07\x1b]*(?:\x07|\x1b\\)?/g;
/** Escape sequences other than styles, including a sequence that the end of the line cuts off. */
const OTHER_SEQUENCES = /\x1b(?!\[[\d;:]*m)(?:\[[0-?]*[ -/]*[@-~]?|[ -/]*[0-~]?)/g;
/** Control characters except for tab, line feed and escape. */
const CONTROL_CHARACTERS = /[\x00-\x08\x0b-\x1a\x1c-\x1f\x7f]/g;
/* eslint-enable no-control-regex */

/** Hues of the color wheel, in steps of 60 degrees. */
const HUES = ["red", "yellow", "green", "cyan", "blue", "magenta"] as const;
const DECORATIONS = ["bold", "dim", "italic", "underline", "strikethrough"];
/** Difference between the channels of a color, out of 255, below which the color counts as gray. */
const MIN_CHROMA = 40;

/**
 * Splits a text into spans. Every color becomes the nearest of six hues, which each theme defines
 * with enough contrast. A background colors the text instead, for the same reason.
 */
export function ansiSpans(text: string): AnsiSpan[] {
  const styled = text
    .replace(CONTROL_STRINGS, "")
    .replace(OTHER_SEQUENCES, "")
    .replace(CONTROL_CHARACTERS, "");
  if (!styled.includes("\x1b")) return [{ text: styled, classes: [] }];
  return Anser.ansiToJson(styled, { remove_empty: true }).map(
    ({ content, fg, bg, decorations }) => ({
      text: content,
      classes: [
        ...[hueOf(bg) ?? hueOf(fg) ?? []].flat(),
        ...decorations.filter((name) => DECORATIONS.includes(name)),
      ],
    }),
  );
}

/** Returns a text without its styles and control characters. */
export const plainText = (text: string): string =>
  ansiSpans(text)
    .map((span) => span.text)
    .join("");

/** Returns the hue nearest to a color of the form `187, 0, 0`; undefined for gray or no color. */
function hueOf(color: string | null): string | undefined {
  const [red = 0, green = 0, blue = 0] = color?.split(",").map(Number) ?? [];
  if (Math.max(red, green, blue) - Math.min(red, green, blue) < MIN_CHROMA) return undefined;
  const angle = Math.atan2(Math.sqrt(3) * (green - blue), 2 * red - green - blue);
  return HUES.at(Math.round(angle / (Math.PI / 3)));
}
