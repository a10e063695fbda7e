import http.server
import os
import time

import redis


class Check(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.send_response(500 if os.path.exists("/tmp/broken") else 200)
        self.end_headers()

    def log_message(self, *arguments):
        pass


class Server(http.server.HTTPServer):
    request_queue_size = 100
    timeout = 1

    def handle_error(self, *arguments):
        pass


server = Server(("127.0.0.1", 8000), Check)
queue = redis.Redis("redis", socket_timeout=0.5)
while True:
    # Between two jobs it answers its checks for a while.
    end = time.monotonic() + 15
    while time.monotonic() < end:
        server.handle_request()
    try:
        job = queue.lindex("jobs", 0)
    except redis.RedisError:
        continue
    if job is not None:
        time.sleep(70)
        redis.Redis("redis").lmove("jobs", "done")
