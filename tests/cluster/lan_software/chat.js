// socket.io server that answers each `who` with the id of its process.

const { createServer } = require("node:http");
const { Server } = require("socket.io");

const server = createServer((_, response) => {
  response.setHeader("Content-Type", "text/html");
  response.end('<script src="/socket.io/socket.io.js"></script>');
});
new Server(server).on("connection", (socket) =>
  socket.on("who", (answer) => answer(process.pid)),
);
server.listen(process.env.PORT, "127.0.0.1");
