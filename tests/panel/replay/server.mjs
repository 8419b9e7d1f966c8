// Serves the built panel on loopback, and speaks the control protocol for a `ReplayNode`.

import { createHmac } from "node:crypto";
import { createReadStream, existsSync, statSync } from "node:fs";
import { createServer } from "node:http";
import { dirname, extname, join, normalize } from "node:path";
import { fileURLToPath } from "node:url";

import { WebSocketServer } from "ws";

import { LONGEST_TURN_MS, Throttle } from "./throttle.mjs";

const DIST = join(dirname(fileURLToPath(import.meta.url)), "../../../ui/dist");
const TYPES = {
  ".html": "text/html; charset=utf-8",
  ".js": "text/javascript",
  ".css": "text/css",
  ".svg": "image/svg+xml",
  ".woff2": "font/woff2",
};
const FRAME_MS = 100;

export async function serve(node, { port = 0, token = "test-token" } = {}) {
  const server = createServer((request, response) => {
    const url = new URL(request.url, "http://localhost");
    if (url.pathname.startsWith("/api/command/"))
      void command(request, response, url.pathname.slice(13));
    else if (url.pathname.startsWith("/api/proof/"))
      response.end(proof(url.pathname.slice(11)));
    else file(response, url.pathname);
  });

  function proof(nonce) {
    const { port } = server.address();
    const mac = createHmac("sha256", token).update(`${nonce} ${port}`);
    return `${port} ${mac.digest("hex")}`;
  }

  async function command(request, response, name) {
    const answer = (status, body) => {
      response.writeHead(status, { "content-type": "application/json" });
      response.end(JSON.stringify(body));
    };
    if (request.headers.authorization !== `Bearer ${token}`) {
      return answer(401, {
        error: {
          code: "unauthorized",
          what: "The request was rejected.",
          why: "",
          next: "",
        },
      });
    }
    let text = "";
    for await (const chunk of request) text += chunk;
    const { reply, error } = node.call(name, JSON.parse(text || "{}"));
    return error ? answer(409, { error }) : answer(200, reply);
  }

  const sockets = new WebSocketServer({
    noServer: true,
    handleProtocols: (offered) => (offered.has("covey") ? "covey" : false),
  });
  let isDown = false;
  server.on("upgrade", (request, socket, head) => {
    if (isDown) {
      socket.destroy();
      return;
    }
    const offered = (request.headers["sec-websocket-protocol"] ?? "").split(
      /,\s*/,
    );
    if (!offered.includes(token)) {
      socket.end("HTTP/1.1 401 Unauthorized\r\n\r\n");
      return;
    }
    sockets.handleUpgrade(request, socket, head, (ws) => attend(ws));
  });

  function attend(ws) {
    const readers = new Map();
    const send = (frames) => {
      if (frames.length > 0) ws.send(JSON.stringify(frames));
    };
    /** Returns the frame with the changes that a reader lacks, if there are any. */
    const framesFor = (reader) => {
      const now = node.rows(reader.topic);
      const late = reader.throttle.late(now, reader.known, fieldsOf);
      if (late.size > 0) next ??= setTimeout(flush, LONGEST_TURN_MS);
      const current = now
        .filter(({ id }) => !late.has(id))
        .map((row) => [row, reader.known.get(row.id)]);
      const rows = current.flatMap(([row, known]) => changed(row, known));
      const ids = new Set(now.map((row) => row.id));
      const grows = reader.topic === "events" || reader.topic === "logs";
      // A row that lost a field is removed and sent again in full.
      const shrunk = new Set(
        current
          .filter(([row, known]) => lostField(row, known))
          .map(([{ id }]) => id),
      );
      const removed = grows
        ? []
        : [...reader.known.keys()].filter(
            (id) => !ids.has(id) || shrunk.has(id),
          );
      if (reader.seq > 0 && rows.length === 0 && removed.length === 0)
        return [];
      reader.known = new Map(
        now.map((row) => [
          row.id,
          late.has(row.id) ? reader.known.get(row.id) : fieldsOf(row),
        ]),
      );
      reader.seq += 1;
      const kind = reader.seq === 1 ? "snapshot" : "patch";
      const { id, topic, seq } = reader;
      return [{ kind, id, topic, seq, at: Date.now(), rows, removed }];
    };
    let due;
    /** Timer that sends delayed rows if no other change comes first. */
    let next;
    const flush = () => {
      due ??= setTimeout(() => {
        due = undefined;
        clearTimeout(next);
        next = undefined;
        send([...readers.values()].flatMap(framesFor));
      }, FRAME_MS);
    };
    node.listeners.add(flush);
    // The panel treats a silent link as lost.
    const alive = setInterval(() => ws.send("[]"), 1_000);
    ws.on("close", () => {
      node.listeners.delete(flush);
      clearInterval(alive);
      clearTimeout(due);
      clearTimeout(next);
    });
    ws.on("message", (data) => {
      const message = JSON.parse(String(data));
      if (message.subscribe) {
        const { id, topic } = message.subscribe;
        const reader = {
          id,
          topic,
          seq: 0,
          known: new Map(),
          throttle: new Throttle(),
        };
        readers.set(id, reader);
        send(framesFor(reader));
      } else if (message.see) {
        readers.get(message.see.id)?.throttle.see(message.see.rows);
        flush();
      } else readers.delete(message.unsubscribe);
    });
  }

  function file(response, path) {
    const wanted = join(DIST, normalize(path === "/" ? "/index.html" : path));
    if (
      !wanted.startsWith(DIST) ||
      !existsSync(wanted) ||
      !statSync(wanted).isFile()
    ) {
      response.writeHead(404).end();
      return;
    }
    response.writeHead(200, {
      "content-type": TYPES[extname(wanted)] ?? "application/octet-stream",
      "content-security-policy": "default-src 'self'",
    });
    createReadStream(wanted).pipe(response);
  }

  await new Promise((done) => server.listen(port, "127.0.0.1", done));
  const origin = `http://127.0.0.1:${server.address().port}`;
  return {
    origin,
    url: `${origin}/#token=${token}`,
    /** Drops every panel, as a node that is killed does, and accepts none until `restart`. */
    drop() {
      isDown = true;
      for (const ws of sockets.clients) ws.terminate();
    },
    /** Accepts panels again. */
    restart() {
      isDown = false;
    },
    async close() {
      for (const ws of sockets.clients) ws.terminate();
      server.closeAllConnections();
      await new Promise((done) => server.close(done));
    },
  };
}

/** Returns the fields of a row as JSON texts, for comparison. */
function fieldsOf(row) {
  return new Map(
    Object.entries(row)
      .filter(([, value]) => value !== undefined)
      .map(([field, value]) => [field, JSON.stringify(value)]),
  );
}

function lostField(row, known) {
  return [...(known?.keys() ?? [])].some((field) => row[field] === undefined);
}

/** Returns the patch for a row: the whole row, its `id` with the changed fields, or nothing. */
function changed(row, known) {
  if (known === undefined || lostField(row, known)) return [row];
  const changes = [...fieldsOf(row)].filter(
    ([field, text]) => known.get(field) !== text,
  );
  if (changes.length === 0) return [];
  return [
    {
      id: row.id,
      ...Object.fromEntries(changes.map(([field]) => [field, row[field]])),
    },
  ];
}
