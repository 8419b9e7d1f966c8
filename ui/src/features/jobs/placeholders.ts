// Placeholders of a job for many files, in words.

/** Translates `{input}` and `{output}` to the node's `{}` and `{.}`. Shell variables are kept. */
export const toTemplate = (command: string): string =>
  command.replaceAll(/\$?\{(?:input|output)\}/gu, (match) => {
    if (match.startsWith("$")) return match;
    return match === "{input}" ? "{}" : "{.}";
  });
