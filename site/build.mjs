// Builds the site: gathers the pages that the indexes list, adds the references, and runs mdBook.

import { spawnSync } from "node:child_process";
import {
  existsSync,
  mkdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { basename, dirname, join } from "node:path/posix";

import { commandPages, covey } from "./command-line.mjs";
import { apiPages } from "./http-api.mjs";
import { brokenLinks } from "./links.mjs";
import { paragraphs } from "./markdown.mjs";
import { describeApi } from "./openapi.mjs";
import { BOOK, HTML, MDBOOK, ROOT } from "./places.mjs";

/** The headings and rows of this page are the summary of the book. */
const INDEX = "docs/README.md";
/** Matches code, which stays as it is, or the path of a relative link. */
const CODE_OR_LINK = /^```[^]*?^```|`[^`\n]*`|(?<=\]\()(?!\w+:)([^)#\s]+)/gm;

const api = await describeApi(JSON.parse(covey("version", "--json")).version);
/** Generated pages, by the page that introduces them. */
const references = {
  "docs/reference/command-line.md": { pages: commandPages() },
  "docs/reference/http-api.md": {
    pages: apiPages(api),
    note: "Download: [openapi.json](../../openapi.json)",
  },
};

rmSync(BOOK, { recursive: true, force: true });
copy("site/book.toml", "book.toml");
copy("site/covey.css", "covey.css");
copy("icons/covey.svg", "theme/favicon.svg");
write("src/openapi.json", JSON.stringify(api, null, 2));
write("src/SUMMARY.md", addChapters().join("\n"));

const env = { ...process.env, MDBOOK_LOG: "warn" };
const { error, status, stderr } = spawnSync(MDBOOK, ["build", BOOK], {
  env,
  encoding: "utf8",
});
// A warning means lost text, such as a `<NAME>` that was read as a tag.
if (status !== 0 || stderr) throw error ?? new Error(`mdbook: ${stderr}`);
const findings = brokenLinks(HTML);
if (findings.length > 0) throw new Error(findings.join("\n"));
console.log(`  ${join(HTML, "index.html")}`);

/** Adds all pages, and returns the lines of the summary. */
function addChapters() {
  const lines = [
    addPage("README.md", "Introduction"),
    addPage(INDEX, "All pages"),
  ];
  const entries = read(INDEX).matchAll(/^## (.+)|^\| \[(.+?)\]\((.+?)\)/gm);
  for (const [, part, title, link] of entries) {
    if (part) {
      lines.push(`\n# ${part}\n`);
      continue;
    }
    const path = join(dirname(INDEX), link);
    lines.push(
      `- ${addPage(path, title)}`,
      ...addChildren(path).map((child) => `  - ${child}`),
    );
  }
  return lines;
}

/** Adds the generated pages below `path`, or the pages of the folder whose index it is. */
function addChildren(path) {
  if (basename(path) === "README.md") {
    const names = new Set(read(path).match(/(?<=\]\()[\w-]+\.md(?=\))/g));
    return [...names].map((name) => addPage(join(dirname(path), name)));
  }
  return (references[path]?.pages ?? []).map(({ name, title, text }) => {
    const child = path.replace(/\.md$/, `/${name}.md`);
    write(join("src", child), text);
    return `[${title}](${child})`;
  });
}

/** Adds a page with the files to which it links, and returns the link to it. */
function addPage(path, title = /^# (.+)/.exec(read(path))[1]) {
  const text = withoutFolderLinks(path).replace(CODE_OR_LINK, (code, link) => {
    if (!link) return code;
    const target = join(dirname(path), link);
    if (!link.endsWith(".md")) copy(target, join("src", nameInBook(target)));
    return nameInBook(link);
  });
  write(join("src", nameInBook(path)), paragraphs(text, listReference(path)));
  return `[${title}](${nameInBook(path)})`;
}

/** Reads a page, and turns its links to folders into text, because the site has no folder views. */
function withoutFolderLinks(path) {
  return read(path).replace(/\[([^[\]]+)\]\(([\w./-]+)\)/g, (link, text, to) =>
    existsSync(`${join(ROOT, dirname(path), to)}/.`) ? text : link,
  );
}

function listReference(path) {
  if (!references[path]) return "";
  const { pages, note } = references[path];
  const links = pages.map(
    ({ name }) => `[${name}](${basename(path, ".md")}/${name}.md)`,
  );
  return paragraphs("## All commands", note, links.join(" · "));
}

/** Source files get the ending `.txt`, so that a browser shows them. */
function nameInBook(path) {
  return /\.(md|png|gif|svg)$/.test(path)
    ? path.replace(/README\.md$/, "index.md")
    : `${path}.txt`;
}

function read(path) {
  return readFileSync(join(ROOT, path), "utf8");
}

function copy(from, to) {
  write(to, readFileSync(join(ROOT, from)));
}

function write(path, content) {
  mkdirSync(dirname(join(BOOK, path)), { recursive: true });
  writeFileSync(join(BOOK, path), content);
}
