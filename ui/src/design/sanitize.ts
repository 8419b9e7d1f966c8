// Converts Markdown to harmless elements: messages from untrusted authors, such as language models,
// and the documents that are built into the panel.

import DOMPurify from "dompurify";
import { Marked, type RendererObject } from "marked";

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

const HTML_AS_TEXT: RendererObject = {
  html: ({ text }) => escapeHtml(text),
  // After a tag such as `<code>`, the parser would pass text through as HTML.
  text: (token) => (token.type === "text" && token.escaped ? escapeHtml(token.text) : false),
};

const parser = new Marked({
  breaks: true,
  renderer: {
    ...HTML_AS_TEXT,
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

/** Addresses in the panel for the links of a document; undefined for a target that it lacks. */
export type DocumentLinks = Record<"page" | "picture", (href: string) => string | undefined>;

/** Returns the anchor of a heading, as GitHub and the website form it. */
const anchorOf = (heading: string): string =>
  heading
    .toLowerCase()
    .replaceAll(/[^\p{L}\p{N}_ -]/gu, "")
    .replaceAll(" ", "-");

/** Renders a document with its headings, and with the pictures and pages that `links` knows. */
export function renderDocument(text: string, links: DocumentLinks): DocumentFragment {
  const renderer: RendererObject = {
    ...HTML_AS_TEXT,
    image({ href, text }) {
      const source = links.picture(href);
      return source ? `<img src="${escapeHtml(source)}" alt="${escapeHtml(text)}">` : "";
    },
    link({ href, tokens }) {
      const [page, content] = [links.page(href), this.parser.parseInline(tokens)];
      return page ? `<a href="${escapeHtml(page)}">${content}</a>` : link(href, content);
    },
    // The title of the surrounding dialog is an `h2`.
    heading({ text, tokens, depth }) {
      const tag = depth > 2 ? "h4" : "h3";
      const content = this.parser.parseInline(tokens);
      return `<${tag} data-anchor="${anchorOf(text)}" tabindex="-1">${content}</${tag}>`;
    },
  };

  const fragment = DOMPurify.sanitize(new Marked({ renderer }).parse(text, { async: false }), {
    ALLOWED_TAGS: [...ALLOWED_TAGS, "h3", "h4", "img"],
    ALLOWED_ATTR: [...ALLOWED_ATTR, "src", "alt", "tabindex"],
    RETURN_DOM_FRAGMENT: true,
  });
  return fragment ?? new DocumentFragment();
}
