// Renders the help of `covey` as pages: one for each command, with its subcommands.

import { execFileSync } from "node:child_process";

import { paragraphs, prose } from "./markdown.mjs";
import { COVEY } from "./places.mjs";

/** Runs `covey` without the variables of the builder, whose values the help would show. */
export function covey(...args) {
  // A wide screen keeps each description on one line.
  const env = { COLUMNS: "10000" };
  return execFileSync(COVEY, args, { encoding: "utf8", env });
}

export function commandPages() {
  const help = covey("help", "--all");
  const globalOptions = parse(help).sections.flatMap(({ body }) =>
    optionsOf(body),
  );
  const isOwn = ({ term }) =>
    !globalOptions.some((option) => option.term === term);
  const names = commandsOf(
    help.slice(help.indexOf("Usage:"), help.indexOf("\nOptions:")),
  );
  return [
    { name: "covey", title: "covey", text: paragraphs("# covey", block(help)) },
    ...names.sort().map((name) => ({
      name,
      title: `covey ${name}`,
      text: render([name], isOwn),
    })),
  ];
}

function render(words, isOwn) {
  const { about, usage, sections } = parse(covey("help", ...words));
  const commands = sections.find(({ heading }) => heading === "Commands:");
  return paragraphs(
    `${"#".repeat(words.length)} covey ${words.join(" ")}`,
    about
      .split("\n\n")
      .map((text) => (/^ {2}/m.test(text) ? block(text) : prose(text))),
    block(usage),
    sections
      .filter((section) => section !== commands)
      .map((section) => renderSection(section, isOwn)),
    commandsOf(commands?.body ?? "").map((name) =>
      render([...words, name], isOwn),
    ),
  );
}

function renderSection({ heading, body }, isOwn) {
  if (!body) return prose(heading);
  const title = `**${prose(heading.replace(/:$/, ""))}**`;
  const options = optionsOf(body);
  if (options.length === 0)
    return paragraphs(title, block(body.replace(/^ {2}/gm, "")));
  const entries = options
    .filter(isOwn)
    .map(
      ({ term, lines }) => `\`${term}\`\n: ${lines.map(prose).join("  \n  ")}`,
    );
  return entries.length > 0 && paragraphs(title, entries);
}

/** Splits a help text of clap: after the usage, each line without indentation opens a section. */
function parse(help) {
  const [about, rest] = help.split(/^Usage: /m);
  const [usage, ...parts] = rest.split(/\n+(?=\S)/);
  const sections = parts.map((part) => {
    const [heading, ...lines] = part.trimEnd().split("\n");
    return { heading, body: lines.join("\n") };
  });
  return { about: about.trim(), usage: usage.replace(/^ +/gm, ""), sections };
}

/** Returns the options and arguments of a section; their texts stand beside or below them. */
function optionsOf(body) {
  if (!/^ +[-<[]/.test(body)) return [];
  return body.split(/\n(?= {2,6}[-<[])/).map((entry) => {
    const [term, ...lines] = entry.trim().split(/\s*\n\s*|(?<!: *) {2,}/);
    return { term, lines };
  });
}

function commandsOf(text) {
  return text.match(/(?<=^ {2})[a-z][\w-]*/gm) ?? [];
}

function block(text) {
  return `\`\`\`text\n${text.trimEnd()}\n\`\`\``;
}
