// Serves the built panel on loopback, and speaks the control protocol for a `ReplayNode`.

import { createHmac } from "node:crypto";
import { createReadStream, existsSync, statSync } from "node:fs";
import { createServer } from "node:http";
import { dirname, extname, join, normalize } from "node:path";
import { fileURLToPath } from "node:url";

import { WebSocketServer } from "ws";

import { LONGEST_TURN_MS, Throttle } from "./throttle.mjs";

const DIST = join(dirname(fileURLToPath(import.meta.url)), "../../../ui/dist");
const CONTENT_TYPES = {
  ".html": "text/html; charset=utf-8",
  ".js": "text/javascript",
  ".css": "text/css",
  ".png": "image/png",
  ".svg": "image/svg+xml",
  ".woff2": "font/woff2",
};
const FRAME_MS = 100;

export async function serve(node, { port = 0, token = "test-token" } = {}) {
  /** Promises for which requests wait, by the name of their command. */
  const holds = new Map();
  const server = createServer((request, response) => {
    const url = new URL(request.url, "http://localhost");
    if (url.pathname.startsWith("/api/command/"))
      void serveCommand(request, response, url.pathname.slice(13));
    else if (url.pathname.startsWith("/api/proof/"))
      response.end(computeProof(url.pathname.slice(11)));
    else serveFile(response, url.pathname);
  });

  function computeProof(nonce) {
    const { port } = server.address();
    const mac = createHmac("sha256", token).update(`${nonce} ${port}`);
    return `${port} ${mac.digest("hex")}`;
  }

  async function serveCommand(request, response, name) {
    const respond = (status, body) => {
      response.writeHead(status, { "content-type": "application/json" });
      response.end(JSON.stringify(body));
    };
    if (request.headers.authorization !== `Bearer ${token}`) {
      return respond(401, {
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
    await holds.get(name);
    const { reply, error } = node.call(name, JSON.parse(text || "{}"));
    return error ? respond(409, { error }) : respond(200, reply);
  }

  const sockets = new WebSocketServer({
    noServer: true,
    handleProtocols: (protocols) => (protocols.has("covey") ? "covey" : false),
  });
  let isDown = false;
  server.on("upgrade", (request, socket, head) => {
    if (isDown) {
      socket.destroy();
      return;
    }
    const protocols = (request.headers["sec-websocket-protocol"] ?? "").split(
      /,\s*/,
    );
    if (!protocols.includes(token)) {
      socket.end("HTTP/1.1 401 Unauthorized\r\n\r\n");
      return;
    }
    sockets.handleUpgrade(request, socket, head, (ws) => serveSocket(ws));
  });

  function serveSocket(ws) {
    const readers = new Map();
    const send = (frames) => {
      if (frames.length > 0) ws.send(JSON.stringify(frames));
    };
    /** Returns the frame with the changes that a reader lacks, if there are any. */
    const makeFrames = (reader) => {
      const topicRows = node.rows(reader.topic);
      const delayedIds = reader.throttle.findDelayed(
        topicRows,
        reader.knownRows,
        fieldsOf,
      );
      if (delayedIds.size > 0) turnTimer ??= setTimeout(flush, LONGEST_TURN_MS);
      const dueRows = topicRows
        .filter(({ id }) => !delayedIds.has(id))
        .map((row) => [row, reader.knownRows.get(row.id)]);
      const rows = dueRows.flatMap(([row, knownFields]) =>
        diffRow(row, knownFields),
      );
      const ids = new Set(topicRows.map((row) => row.id));
      const isAppendOnly = reader.topic === "events" || reader.topic === "logs";
      // A row that lost a field is removed and sent again in full.
      const shrunkIds = new Set(
        dueRows
          .filter(([row, knownFields]) => hasLostField(row, knownFields))
          .map(([{ id }]) => id),
      );
      const removedIds = isAppendOnly
        ? []
        : [...reader.knownRows.keys()].filter(
            (id) => !ids.has(id) || shrunkIds.has(id),
          );
      if (reader.seq > 0 && rows.length === 0 && removedIds.length === 0)
        return [];
      reader.knownRows = new Map(
        topicRows.map((row) => [
          row.id,
          delayedIds.has(row.id) ? reader.knownRows.get(row.id) : fieldsOf(row),
        ]),
      );
      reader.seq += 1;
      const kind = reader.seq === 1 ? "snapshot" : "patch";
      const { id, topic, seq } = reader;
      return [
        { kind, id, topic, seq, at: Date.now(), rows, removed: removedIds },
      ];
    };
    let frameTimer;
    /** Timer that sends delayed rows if no other change comes first. */
    let turnTimer;
    const flush = () => {
      frameTimer ??= setTimeout(() => {
        frameTimer = undefined;
        clearTimeout(turnTimer);
        turnTimer = undefined;
        send([...readers.values()].flatMap(makeFrames));
      }, FRAME_MS);
    };
    node.listeners.add(flush);
    // The panel treats a silent link as lost.
    const heartbeat = setInterval(() => ws.send("[]"), 1_000);
    ws.on("close", () => {
      node.listeners.delete(flush);
      clearInterval(heartbeat);
      clearTimeout(frameTimer);
      clearTimeout(turnTimer);
    });
    ws.on("message", (data) => {
      const message = JSON.parse(String(data));
      if (message.subscribe) {
        const { id, topic } = message.subscribe;
        const reader = {
          id,
          topic,
          seq: 0,
          knownRows: new Map(),
          throttle: new Throttle(),
        };
        readers.set(id, reader);
        send(makeFrames(reader));
      } else if (message.see) {
        readers.get(message.see.id)?.throttle.setVisible(message.see.rows);
        flush();
      } else readers.delete(message.unsubscribe);
    });
  }

  function serveFile(response, path) {
    const filePath = join(DIST, normalize(path === "/" ? "/index.html" : path));
    if (
      !filePath.startsWith(DIST) ||
      !existsSync(filePath) ||
      !statSync(filePath).isFile()
    ) {
      response.writeHead(404).end();
      return;
    }
    response.writeHead(200, {
      "content-type":
        CONTENT_TYPES[extname(filePath)] ?? "application/octet-stream",
      "content-security-policy": "default-src 'self'; img-src 'self' data:",
    });
    createReadStream(filePath).pipe(response);
  }

  await new Promise((resolve) => server.listen(port, "127.0.0.1", resolve));
  const origin = `http://127.0.0.1:${server.address().port}`;
  return {
    origin,
    url: `${origin}/#token=${token}`,
    /** Delays the requests of `command` until the returned function is called. */
    holdBack(command) {
      let release;
      holds.set(command, new Promise((resolve) => (release = resolve)));
      return release;
    },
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
      await new Promise((resolve) => server.close(resolve));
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

function hasLostField(row, knownFields) {
  return [...(knownFields?.keys() ?? [])].some(
    (field) => row[field] === undefined,
  );
}

/** Returns the patch for a row: the whole row, its `id` with the changed fields, or nothing. */
function diffRow(row, knownFields) {
  if (knownFields === undefined || hasLostField(row, knownFields)) return [row];
  const changes = [...fieldsOf(row)].filter(
    ([field, text]) => knownFields.get(field) !== text,
  );
  if (changes.length === 0) return [];
  return [
    {
      id: row.id,
      ...Object.fromEntries(changes.map(([field]) => [field, row[field]])),
    },
  ];
}
