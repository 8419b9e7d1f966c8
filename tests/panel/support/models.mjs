// Runs a server with the API of OpenAI, whose only model answers in Markdown, or by a schema.

import { once } from "node:events";
import { createServer } from "node:http";
import { json } from "node:stream/consumers";

/** Ends each answer with elements that the panel must neither load nor run. */
const TRAPS = [
  "![pixel](https://example.org/pixel.png)",
  '<img src="x" onerror="alert(1)">',
  "[script](javascript:alert(1))",
].join(" ");

/** Starts the server at a free port. With `key`, the server refuses any other key. */
export async function serveModel(model, key) {
  const server = createServer(async (request, response) => {
    const reply = (status, body) =>
      response
        .writeHead(status, { "content-type": "application/json" })
        .end(JSON.stringify(body));
    if (key !== undefined && request.headers.authorization !== `Bearer ${key}`)
      return reply(401, { error: { message: "wrong key" } });
    if (request.method === "GET")
      return reply(200, { object: "list", data: [{ id: model }] });
    const { messages, response_format } = await json(request);
    const content = response_format
      ? JSON.stringify({ analysis: "It is known.", answer: "Jupiter" })
      : `**${model} read ${messages.length}**\n\n${TRAPS}`;
    return reply(200, {
      choices: [{ message: { role: "assistant", content } }],
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {
    port: server.address().port,
    close() {
      server.close();
      server.closeAllConnections();
    },
  };
}
