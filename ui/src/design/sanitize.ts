// Converts Markdown from untrusted authors, such as language models, to harmless elements.

import DOMPurify from "dompurify";
import { Marked } from "marked";

const ALLOWED_TAGS = [
  ...["p", "br", "hr", "strong", "em", "del", "a", "code", "pre", "span", "blockquote"],
  ...["ul", "ol", "li", "table", "thead", "tbody", "tr", "th", "td"],
];
const ALLOWED_ATTR = ["href", "title", "target", "rel", "class", "start", "align"];
const DIFF_CLASSES: Record<string, string> = { "+": "added", "-": "removed" };

const escapeHtml = (text: string): string =>
  text.replaceAll(/[&<>"']/gu, (character) => `&#${character.charCodeAt(0)};`);

/** Returns a link that opens outside the panel. Only web addresses become links. */
function link(href: string, content: string): string {
  let url: URL;
  try {
    url = new URL(href);
  } catch {
    return content;
  }
  const isPanel = url.origin === location.origin || url.hostname === "tauri.localhost";
  if (isPanel || !["http:", "https:"].includes(url.protocol)) return content;
  const address = escapeHtml(url.href);
  return `<a href="${address}" title="${address}" target="_blank" rel="noopener noreferrer">${content}</a>`;
}

const markDiffLine = (line: string): string =>
  `<span class="${DIFF_CLASSES[line.charAt(0)] ?? ""}">${escapeHtml(line)}</span>`;

const parser = new Marked({
  breaks: true,
  renderer: {
    html: ({ text }) => escapeHtml(text),
    // After a tag such as `<code>`, the parser would pass text through as HTML.
    text: (token) => (token.type === "text" && token.escaped ? escapeHtml(token.text) : false),
    // Loading an image would report the reader, and any text in the address, to its server.
    image: ({ href, text }) => link(href, escapeHtml(text || "Image")),
    checkbox: ({ checked }) => (checked ? "☑ " : "☐ "),
    code: ({ text, lang }) =>
      lang === "diff" ? `<pre>${text.split("\n").map(markDiffLine).join("\n")}</pre>` : false,
    link({ href, tokens }) {
      return link(href, this.parser.parseInline(tokens));
    },
    // Headings of a message stay out of the outline of the page.
    heading({ tokens }) {
      return `<p class="heading">${this.parser.parseInline(tokens)}</p>`;
    },
  },
});

/** Renders Markdown. HTML in the text is shown as text, and images become links. */
export function renderMarkdown(text: string): DocumentFragment {
  const fragment = DOMPurify.sanitize(parser.parse(text, { async: false }), {
    ALLOWED_TAGS,
    ALLOWED_ATTR,
    RETURN_DOM_FRAGMENT: true,
  });
  return fragment ?? new DocumentFragment();
}
