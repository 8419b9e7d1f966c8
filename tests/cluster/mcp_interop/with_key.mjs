// Runs a client that cannot send the key of `covey assistant add`:
//
//   node with_key.mjs URL AUTHORIZATION PROGRAM ARGS…
//
// The client gets the address of a proxy, which adds the key, in place of `URL` in its arguments.

import { spawn } from "node:child_process";
import { createServer, request } from "node:http";

const [url, authorization, program, ...args] = process.argv.slice(2);

const proxy = createServer((asked, answer) => {
  const { method, headers } = asked;
  const options = { method, headers: { ...headers, authorization } };
  const passed = request(url, options, (found) => {
    answer.writeHead(found.statusCode, found.headers);
    found.pipe(answer);
  });
  passed.on("error", () => answer.destroy());
  answer.on("close", () => passed.destroy());
  asked.pipe(passed);
});

proxy.listen(0, "127.0.0.1", () => {
  const own = `http://127.0.0.1:${proxy.address().port}/mcp`;
  const words = args.map((word) => (word === "URL" ? own : word));
  const client = spawn(program, words, { stdio: "inherit" });
  client.on("exit", (code) => process.exit(code ?? 1));
});
