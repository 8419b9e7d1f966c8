// Placeholders of a job for many files, in words.

/** Refusal of a command that writes to the file that it reads. */
export const OVERWRITE_FAULT =
  "The command would write over the file that it reads. Use {output} for the new file.";

/**
 * Translates `{input}` and `{output}` to the node's placeholders. The output is the input's name
 * after `out-`, so the two always differ. Text after `{output}` replaces the extension. Shell
 * variables are kept.
 */
export const toTemplate = (command: string): string =>
  command
    .replaceAll(/(?<!\$)\{input\}/gu, "{}")
    .replaceAll(/(?<!\$)\{output\}(?=$|[\s"';|&<>)])/gu, "out-{/}")
    .replaceAll(/(?<!\$)\{output\}/gu, "out-{/.}");

/** Returns a template that has an output of the form as it was typed, and any other unchanged. */
export function fromTemplate(template: string): string {
  const command = template.replaceAll(/out-\{\/\.?\}/gu, "{output}");
  return command === template ? template : command.replaceAll("{}", "{input}");
}

/**
 * Returns `true` if a template names its input as its output. `hasInput` tells whether an input has
 * an extension, such as `.txt`.
 */
export async function overwritesInput(
  template: string,
  hasInput: (extension: string) => Promise<boolean>,
): Promise<boolean> {
  const line = template.replaceAll('"', "").replaceAll("{/}", "{}");
  if (!line.includes("{}")) return false;
  if (/\{\}(?:\s+|\s+-o\s+|[^;&]*[^>;&]>\s*|>\s*)\{\}(?=$|[\s;|&)])/u.test(line)) return true;
  const extensions = line.match(/(?<=(?:^|[\s=>])\{\/?\.\})\.\w+(?=$|[\s;|&)])/gu) ?? [];
  const clashes = await Promise.all(extensions.map(hasInput));
  return clashes.includes(true);
}
