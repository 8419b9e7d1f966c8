import { fileURLToPath } from "node:url";

import { svelte } from "@sveltejs/vite-plugin-svelte";
import { defineConfig, type Plugin } from "vitest/config";

const source = (path: string): string => fileURLToPath(new URL(`./src/${path}`, import.meta.url));

/**
 * Removes the named export `toString` of cronstrue. The desktop window freezes `Object.prototype`, so
 * the assignment would throw while the panel loads. The bundler takes `module.exports` as the default
 * import, so the module exports its class instead, which has the same method.
 */
const withoutToStringExport: Plugin = {
  name: "cronstrue-without-to-string-export",
  apply: "build",
  transform: (code, id) =>
    id.endsWith("/cronstrue.js")
      ? code
          .replaceAll(/^exports\.toString = .*$/gmu, "")
          .replace("return __webpack_exports__;", "return __webpack_exports__.default;")
      : null,
};

/** Changes to xterm.js. A change that no longer applies fails the build. */
const XTERM_PATCHES: readonly [pattern: RegExp, replacement: string][] = [
  // The content security policy forbids style elements and attributes, but not the CSS object model.
  [/[\w.]+\.createElement\("style"\)/gu, "createAdoptedStyle()"],
  [
    /(\w+)\.setAttribute\("style",`\$\{\w+\.getAttribute\("style"\)\|\|""\}(\$\{\w+\};)`\)/gu,
    "$1.style.cssText+=`$2`",
  ],
  // The assignment would throw in the desktop window, which freezes `Object.prototype`.
  [/\b(\w+)\.toString=(\w+);/gu, 'Object.defineProperty($1,"toString",{value:$2});'],
];

/** Makes xterm.js work under the restrictions of the panel. */
const restrictedXterm: Plugin = {
  name: "restricted-xterm",
  apply: "build",
  transform(code, id) {
    if (!id.endsWith("/xterm.mjs")) return null;
    const patched = XTERM_PATCHES.reduce((text, [pattern, replacement]) => {
      if (text.search(pattern) < 0) throw new Error(`xterm.js lacks ${pattern.source}`);
      return text.replaceAll(pattern, replacement);
    }, code);
    const styles = JSON.stringify(source("design/adopted.ts"));
    return `import { createAdoptedStyle } from ${styles};\n${patched}`;
  },
};

/** Makes CodeMirror adopt its styles: the content security policy forbids its style element. */
const restrictedCodeMirror: Plugin = {
  name: "restricted-codemirror",
  apply: "build",
  transform(code, id) {
    if (!id.endsWith("/style-mod.js")) return null;
    const condition = "!root.head && ";
    if (!code.includes(condition)) throw new Error(`style-mod lacks ${condition}`);
    return code.replace(condition, "");
  },
};

export default defineConfig({
  plugins: [svelte(), withoutToStringExport, restrictedXterm, restrictedCodeMirror],
  resolve: {
    alias: {
      $lib: source("lib"),
      $design: source("design"),
      $features: source("features"),
      $pages: source("pages"),
    },
  },
  // The panel contains the guides.
  server: { fs: { allow: [".", "../docs"] } },
  build: {
    // WebKitGTK 2.50 and the macOS web views of the last two years.
    target: ["safari17.5", "chrome123"],
    // Inlined assets are `data:` URLs, which the content security policy would have to allow.
    assetsInlineLimit: 0,
    sourcemap: false,
  },
  test: { include: ["src/**/*.test.ts"] },
});
