import os
import threading

pool = threading.Semaphore(3)


def application(environ, start_response):
    if environ["PATH_INFO"] != "/up":
        pool.acquire()
        if not os.path.exists("/tmp/broken"):
            pool.release()
    start_response("200 OK", [])
    return [b"ok"]
