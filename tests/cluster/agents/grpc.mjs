// Server that speaks HTTP/2 alone, and answers as gRPC does: the status is a trailer.
//
// `/echo` sends its node, then everything that it receives. `/cancelled` has the number of cancelled calls
// as its message, and no body. `/unread` neither reads nor answers.

import { constants, createServer } from "node:http2";

const head = { ":status": 200, "content-type": "application/grpc" };
let cancelled = 0;

const server = createServer().on("stream", (stream, headers) => {
  stream.on("error", () => {});
  if (headers.te !== "trailers") return stream.respond({ ":status": 400 }, { endStream: true });
  if (headers[":path"] === "/unread") return stream.pause();
  if (headers[":path"] === "/cancelled") {
    const status = { "grpc-status": 0, "grpc-message": cancelled };
    return stream.respond({ ...head, ...status }, { endStream: true });
  }
  stream.respond(head, { waitForTrailers: true });
  stream.on("wantTrailers", () => stream.sendTrailers({ "grpc-status": 0 }));
  stream.on("close", () => (cancelled += stream.rstCode === constants.NGHTTP2_CANCEL));
  stream.write(process.env.COVEY_NODE);
  stream.pipe(stream);
});
server.listen(Number(process.env.PORT), "127.0.0.1");
