// Runs a web service with a WebSocket, whose page shows the echo.

import { createServer } from "node:http";

import { WebSocketServer } from "ws";

const PAGE = `<!doctype html><title>Chat</title><p></p><script>
  const socket = new WebSocket("ws://" + location.host);
  socket.onopen = () => socket.send("hello");
  socket.onmessage = ({ data }) => (document.querySelector("p").textContent = data);
</script>`;

const server = createServer((_, response) => {
  response.setHeader("content-type", "text/html");
  response.end(PAGE);
});
new WebSocketServer({ server }).on("connection", (socket) =>
  socket.on("message", (text) => socket.send(`${text} by WebSocket`)),
);
server.listen(process.env.PORT, "127.0.0.1");
