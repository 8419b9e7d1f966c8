// Suggestions for the name and the command of a program, from the names of its files.

import { shellQuote } from "./shell";

/** Command that serves the files of the working folder. */
export const FILE_SERVER = "python3 -m http.server ${PORT} --bind 127.0.0.1";

const INTERPRETERS: Readonly<Record<string, string>> = {
  py: "python3",
  js: "node",
  mjs: "node",
  rb: "ruby",
  sh: "sh",
  jar: "java -jar",
};
/** Usual names of the file that starts a project. */
const ENTRY = /^(main|app|server|bot|run|start|index)\.(py|js|mjs|rb|sh)$/;

const extensionOf = (file: string): string => /\.(\w+)$/.exec(file)?.[1] ?? "";

/** Returns the file of a folder that most likely starts its program. */
export function entryFile(names: readonly string[]): string | undefined {
  const scripts = names.filter((name) => Object.hasOwn(INTERPRETERS, extensionOf(name)));
  // Beside a page, a JavaScript file is usually the script of that page.
  const page = names.includes("index.html") ? "index.html" : undefined;
  const isProgram = (name: string) => !page || !name.endsWith("js") || name.startsWith("server.");
  const programs = scripts.filter(isProgram);
  const onlyProgram = programs.length === 1 ? programs[0] : undefined;
  return programs.find((name) => ENTRY.test(name)) ?? page ?? onlyProgram;
}

/** Returns the command that runs a file. An HTML page gets a web server. */
export function commandFor(file: string): string {
  const extension = extensionOf(file);
  if (extension === "html") return FILE_SERVER;
  return Object.hasOwn(INTERPRETERS, extension)
    ? `${INTERPRETERS[extension] ?? ""} ${shellQuote(file)}`
    : shellQuote(`./${file}`);
}

/** Returns the name of an agent for a file or folder. */
export function agentNameFor(file: string): string {
  return file
    .toLowerCase()
    .replace(/\.[a-z0-9]+$/, "")
    .replaceAll(/[^a-z0-9._-]+/g, "-")
    .replace(/^[._-]+/, "");
}
