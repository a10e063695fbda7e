import { createServer } from "node:http";

const { PORT, VERSION } = process.env;
if (VERSION === undefined) throw new Error("VERSION is not set");

/** Asks five times a second, and counts the answers. */
const PAGE = `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="color-scheme" content="light dark">
<title>web</title>
<body style="font: 1.1rem/1.5 system-ui; max-width: 36rem; margin: 3rem auto; padding: 1rem">
<h1>Waiting for an answer</h1>
<p>Cut the power of a machine, or deploy another version.</p>
<pre></pre>
<script>
  const counts = { failed: 0 };
  setInterval(async () => {
    const answer = await fetch("/").then((response) => (response.ok ? response.text() : "failed"), () => "failed");
    counts[answer] = (counts[answer] ?? 0) + 1;
    document.querySelector("h1").textContent = answer;
    const lines = Object.entries(counts).sort().map(([text, count]) => String(count).padStart(6) + "  " + text.trim());
    document.querySelector("pre").textContent = lines.join("\\n");
  }, 200);
</script>`;

createServer((request, response) => {
  const isBrowser = request.headers.accept?.includes("text/html") === true;
  response.writeHead(200, { "content-type": isBrowser ? "text/html" : "text/plain", "cache-control": "no-store" });
  response.end(isBrowser ? PAGE : `version ${VERSION} from ${process.argv[2]}\n`);
}).listen(Number(PORT), "127.0.0.1", () => process.stdout.write(`version ${VERSION} listens on port ${PORT}\n`));
