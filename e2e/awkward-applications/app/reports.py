import time


def application(environ, start_response):
    if environ["PATH_INFO"] == "/export":
        time.sleep(180)
    start_response("200 OK", [])
    return [b"ok"]
