// Writes pieces of Markdown for the generated pages.

/** Escapes plain text, except for its code spans. */
export function prose(text = "") {
  return text
    .replace(/\s+/g, " ")
    .replace(/`[^`]*`|[\\<*[]/g, (part) =>
      part.length > 1 ? part : `\\${part}`,
    );
}

export function table(head, rows) {
  const line = (cells) =>
    `| ${cells.map((cell) => cell.replaceAll("|", "\\|")).join(" | ")} |`;
  return [head, head.map(() => "---"), ...rows].map(line).join("\n");
}

/** Joins the parts that are not empty. */
export function paragraphs(...parts) {
  return parts.flat().filter(Boolean).join("\n\n");
}
