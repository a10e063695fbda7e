# An application that keeps its data in SQLite. Each POST is a row. It is careless: SIGTERM ends it at once.
import http.server, os, signal, sqlite3, threading

signal.signal(signal.SIGTERM, lambda *_: os._exit(0))
database = sqlite3.connect("/data/notes.db", isolation_level=None, check_same_thread=False)
database.executescript("PRAGMA journal_mode=WAL; PRAGMA synchronous=NORMAL; CREATE TABLE IF NOT EXISTS posts (id text)")
lock = threading.Lock()


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    wbufsize = -1

    def answer(self, text):
        self.send_response_only(200)
        self.send_header("Content-Length", len(text))
        self.end_headers()
        self.wfile.write(text.encode())

    def do_GET(self):
        if self.path != "/posts":
            return self.answer("read")
        with lock:
            self.answer(str(database.execute("SELECT count(*) FROM posts").fetchone()[0]))

    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        with lock:
            database.execute("INSERT INTO posts VALUES (?)", [self.path])
        self.answer("stored")


http.server.ThreadingHTTPServer.request_queue_size = 511
http.server.ThreadingHTTPServer(("", 8080), Handler).serve_forever()
