// Walks the table of commands: every command that changes something has a screen, or an exception.

import { existsSync, readFileSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { fileURLToPath } from "node:url";

import { compile } from "svelte/compiler";
import ts from "typescript";
import { expect, test } from "vitest";

import { COMMANDS } from "$lib/ipc/bindings";
import { WITHOUT_SCREEN } from "$lib/state/offers";

/** Functions that execute a command, each with the position of the argument that names it. */
const EXECUTORS = new Map([
  ["tryCommand", 0],
  ["backend().call", 0],
  ["runCommand", 1],
  ["tryCommandOn", 1],
  ["runCommandOn", 2],
]);
const SOURCE = dirname(fileURLToPath(import.meta.url));

const excepted: readonly string[] = WITHOUT_SCREEN;
const changes = COMMANDS.filter(({ tier }) => tier !== "read").map(({ name }): string => name);
const reachable = reachableCommands(importedModules(resolve(SOURCE, "main.ts")));

test("every command that changes something has a screen or an exception", () => {
  expect(changes.filter((name) => !reachable.has(name) && !excepted.includes(name))).toEqual([]);
});

test("every exception is a changing command without a screen", () => {
  expect(excepted.filter((name) => reachable.has(name) || !changes.includes(name))).toEqual([]);
});

test("command in an unused function, an unused method or a mere list is not reachable", () => {
  const source = parse(`
    const OFFERS = ["a.listed"];
    export const dead = () => tryCommand("a.dead", {});
    export const used = () => tryCommand(on ? "a.on" : "a.off", {});
    class Store { unused() { used(); tryCommand("a.method", {}); } }
    show(OFFERS, new Store(), used);`);

  expect([...reachableCommands([source])].toSorted()).toEqual(["a.off", "a.on"]);
});

function parse(code: string): ts.SourceFile {
  return ts.createSourceFile("module.ts", code, ts.ScriptTarget.Latest, true);
}

/** Returns the modules that `entry` imports, directly or not. Components are compiled first. */
function importedModules(entry: string): ts.SourceFile[] {
  const paths = new Set([entry]);
  const modules: ts.SourceFile[] = [];
  for (const path of paths) {
    const text = readFileSync(path, "utf8");
    const code = path.endsWith(".svelte")
      ? compile(text.replace(/<style>[^]*<\/style>/u, ""), { generate: "client" }).js.code
      : text;
    modules.push(parse(code));
    for (const { fileName } of ts.preProcessFile(code).importedFiles) {
      const base = fileName.startsWith("$")
        ? resolve(SOURCE, fileName.slice(1))
        : resolve(dirname(path), fileName);
      const file = [`${base}.ts`, base].find((file) => existsSync(file));
      if (file !== undefined && /\.(ts|svelte)$/u.test(file)) paths.add(file);
    }
  }
  return modules;
}

/**
 * Returns the commands that live code executes. A function, constant or method is live once live
 * code mentions its name; the rest of a module is always live.
 */
function reachableCommands(modules: readonly ts.SourceFile[]): Set<string> {
  const commands = new Set<string>();
  const mentioned = new Set<string>();
  const waiting = new Map<string, ts.Node[]>();

  function visit(node: ts.Node): void {
    if (ts.isImportDeclaration(node) || ts.isTypeNode(node)) return;
    const name = declaredName(node);
    if (name !== undefined && !mentioned.has(name)) {
      waiting.set(name, [...(waiting.get(name) ?? []), node]);
      return;
    }
    if (ts.isIdentifier(node) && !mentioned.has(node.text)) {
      mentioned.add(node.text);
      waiting.get(node.text)?.forEach(visit);
    }
    if (ts.isCallExpression(node) && EXECUTORS.has(node.expression.getText())) {
      const command = node.arguments[EXECUTORS.get(node.expression.getText()) ?? 0];
      // A variable in place of the command stands for the names in its function.
      const scope =
        command && ts.isIdentifier(command) ? ts.findAncestor(node, ts.isFunctionLike) : command;
      if (scope) for (const text of stringsIn(scope)) commands.add(text);
    }
    ts.forEachChild(node, visit);
  }

  modules.forEach(visit);
  return commands;
}

/** Returns the name of a method, or of a named declaration at the top of a module. */
function declaredName(node: ts.Node): string | undefined {
  if (ts.isMethodDeclaration(node) && ts.isClassLike(node.parent) && ts.isIdentifier(node.name))
    return node.name.text;
  if (ts.isFunctionDeclaration(node) && ts.isSourceFile(node.parent)) {
    const isComponent = node.modifiers?.some(({ kind }) => kind === ts.SyntaxKind.DefaultKeyword);
    return isComponent ? undefined : node.name?.text;
  }
  if (ts.isVariableDeclaration(node) && ts.isSourceFile(node.parent.parent.parent))
    return ts.isIdentifier(node.name) ? node.name.text : undefined;
  return undefined;
}

function stringsIn(node: ts.Node): string[] {
  const texts = ts.isStringLiteral(node) ? [node.text] : [];
  ts.forEachChild(node, (child) => void texts.push(...stringsIn(child)));
  return texts;
}
