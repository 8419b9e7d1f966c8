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

export default defineConfig({
  plugins: [svelte(), withoutToStringExport],
  resolve: {
    alias: {
      $lib: source("lib"),
      $design: source("design"),
      $features: source("features"),
      $pages: source("pages"),
    },
  },
  build: {
    // WebKitGTK 2.50 and the macOS web views of the last two years.
    target: ["safari17.5", "chrome123"],
    // Inlined assets are `data:` URLs, which the content security policy would have to allow.
    assetsInlineLimit: 0,
    sourcemap: false,
  },
  test: { include: ["src/**/*.test.ts"] },
});
