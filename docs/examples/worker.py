import json, os, threading, time
from http.client import HTTPException
from http.server import BaseHTTPRequestHandler, HTTPServer
from urllib.error import HTTPError
from urllib.request import urlopen

nodes = os.environ.get("XCRON_NODES", "http://localhost:8000").split()
tokens, done, locks = set(), set(), {}

class GiveUp(Exception):
    """Fails the run for good. Any other exception is retried."""

def settle(run, path, scheduled, state, stop):
    """Replace this with your work. Compute the business date from the scheduled time (Unix seconds)."""
    batches = int(path.partition("?batches=")[2] or 3)
    for batch in range(1, batches + 1):
        if stop.is_set():
            raise RuntimeError("stopped")
        print(f"{run} batch {batch}\n", end="", flush=True)
        time.sleep(1)
        state["progress"] = batch / batches

def work(run, token, path, scheduled):
    state, stop, ended = {"progress": 0}, threading.Event(), threading.Event()

    def send_heartbeats():
        while not ended.is_set():
            if report(token, "running", **state):
                stop.set()
            ended.wait(1)

    threading.Thread(target=send_heartbeats).start()
    try:
        with locks.setdefault(run, threading.Lock()):  # a retry waits for the attempt before it
            if run not in done:
                settle(run, path, scheduled, state, stop)
            done.add(run)
        report(token, "ok", message="settled")
    except Exception as error:
        report(token, "failed", message=repr(error)[:250], retry=not isinstance(error, GiveUp))
    finally:
        ended.set()

def report(token, status, **fields):
    """Tries until a node has judged the report. Returns whether to stop."""
    body = json.dumps({"token": token, "status": status, **fields}).encode()
    while True:
        for node in nodes:
            try:
                # Only the body tells xcron's verdict from the error page of a proxy.
                answer = post(f"{node}/xcron/reportRun", body)
                return answer["code"] in (1000, 1030, 1040) or answer["data"]["stop"]
            except (OSError, HTTPException, ValueError, LookupError, TypeError):
                pass  # try the next node
        time.sleep(1)

def post(url, body):
    try:
        response = urlopen(url, body, timeout=5)
    except HTTPError as error:
        response = error
    with response:
        return json.load(response)

class Worker(BaseHTTPRequestHandler):
    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        run, token = self.headers["X-Xcron-Run-Id"], self.headers["X-Xcron-Report-Token"]
        scheduled = float(self.headers.get("X-Xcron-Scheduled-Time", 0))
        if token and token not in tokens:
            tokens.add(token)
            threading.Thread(target=work, args=(run, token, self.path, scheduled)).start()
        self.send_response(202 if token else 400)
        self.end_headers()

HTTPServer(("127.0.0.1", 9003), Worker).serve_forever()
