// Numbers with units, in the reader's language.

/** Language of the user. WebKitGTK reports an invalid one under LANG=C.UTF-8. */
export const LANGUAGE: string | undefined = (() => {
  try {
    new Intl.NumberFormat(navigator.language);
    return navigator.language;
  } catch {
    return "en-US";
  }
})();

const integerFormat = new Intl.NumberFormat(LANGUAGE, { maximumFractionDigits: 0 });
const tenthsFormat = new Intl.NumberFormat(LANGUAGE, {
  minimumFractionDigits: 1,
  maximumFractionDigits: 1,
});

export function count(value: number): string {
  return integerFormat.format(value);
}

/** Formats a number with its noun: `1 agent`, `2 agents`. */
export function pluralize(value: number, singular: string, plural = `${singular}s`): string {
  return `${count(value)} ${value === 1 ? singular : plural}`;
}

export function percent(value: number): string {
  return `${integerFormat.format(value)} %`;
}

export function memory(mib: number): string {
  return mib < 1_024
    ? `${integerFormat.format(mib)} MiB`
    : `${tenthsFormat.format(mib / 1_024)} GiB`;
}

export function bytes(size: number): string {
  if (size < 1_024) return `${integerFormat.format(size)} B`;
  return size < 1_048_576 ? `${tenthsFormat.format(size / 1_024)} KiB` : memory(size / 1_048_576);
}

/** Formats a short measured duration: `340 µs`, `1.2 ms`, `3.4 s`. */
export function formatMicros(us: number): string {
  if (us < 1_000) return `${integerFormat.format(us)} µs`;
  if (us < 1_000_000) return `${tenthsFormat.format(us / 1_000)} ms`;
  return `${tenthsFormat.format(us / 1_000_000)} s`;
}
