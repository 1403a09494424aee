# A WSGI app whose pages wait for a database. Four synchronous workers answer 40 of them a second.
import time


def events():
    for _ in range(6):
        yield b"data: tick\n\n"
        time.sleep(0.5)


def app(environ, start_response):
    path = environ["PATH_INFO"]
    environ["wsgi.input"].read()
    time.sleep({"/page": 0.1, "/report": 3, "/poll": 12}.get(path, 0))
    if path == "/events":
        start_response("200 OK", [("Content-Type", "text/event-stream")])
        return events()
    start_response("200 OK", [("Content-Length", "2")])
    return [b"ok"]
