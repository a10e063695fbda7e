const { existsSync } = require("node:fs");
const { createServer } = require("node:http");
// @boundaries-ignore The image of this application has the package.
const { WebSocketServer } = require("ws");

const server = createServer(({ url }, response) => {
  const isBroken = existsSync("/tmp/broken");
  if (url === "/ready") response.writeHead(isBroken ? 503 : 200).end();
  else if (url === "/poll") setTimeout(() => response.end("ok"), 50_000);
  else if (!isBroken || url !== "/orders") response.end("ok");
});
new WebSocketServer({ server }).on("connection", (socket) => socket.on("message", (data) => socket.send(data)));
server.listen(8080);
