// @boundaries-ignore The image of this application has the package.
const WebSocket = require("ws");

function connect() {
  const socket = new WebSocket("ws://chat:8080");
  socket.on("open", () => socket.send("hello", () => process.stdout.write("connected\n")));
  socket.on("message", () => setTimeout(() => socket.send("hello"), 100_000));
  socket.on("error", () => {}).on("close", () => setTimeout(connect, 1_000));
}
connect();
