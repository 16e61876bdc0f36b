"""A worker for long jobs. It needs WEBHOOK_SECRET, and XCRON_NODES unless xcron is on this machine."""
import base64, hashlib, hmac, json, os, signal, threading, time
from http.client import HTTPException
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.error import HTTPError
from urllib.request import urlopen

# After SIGTERM, jobs have this many seconds to finish, and then 5 more to end and report.
FINISH_WITHIN = 25

nodes = os.environ.get("XCRON_NODES", "http://localhost:8000").split()
secret = base64.b64decode(os.environ["WEBHOOK_SECRET"].removeprefix("whsec_"))
requires_full_signature = os.environ.get("REQUIRE_FULL_SIGNATURE") != "false"
tokens, done, locks, jobs = set(), set(), {}, {}
gate, stopping = threading.Lock(), threading.Event()

class GiveUp(Exception):
    """Fails the run for good. Any other exception is retried."""

def settle(run, path, scheduled, state, stop):
    """Replace this with your work. Compute the business date from the scheduled time (Unix seconds)."""
    batches = int(path.partition("?batches=")[2] or 3)
    if batches < 1:
        raise GiveUp("there is no batch")
    for batch in range(1, batches + 1):
        if stop.is_set():
            raise RuntimeError("stopped")
        print(f"{run} batch {batch}\n", end="", flush=True)
        time.sleep(1)
        state["progress"] = batch / batches

def work(run, token, path, scheduled, stop):
    state, ended = {"progress": 0}, threading.Event()

    def send_heartbeats():
        while not ended.is_set():
            if report(token, "running", **state):
                stop.set()
            ended.wait(1)

    threading.Thread(target=send_heartbeats, daemon=True).start()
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
        with gate:
            del jobs[token]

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

def is_signed(signatures: str, content: bytes) -> bool:
    expected = b"v1," + base64.b64encode(hmac.digest(secret, content, hashlib.sha256))
    return any(hmac.compare_digest(expected, one.encode()) for one in signatures.split())

def is_genuine(headers, path: str, body: bytes) -> bool:
    run, sent = headers.get("webhook-id", ""), headers.get("webhook-timestamp", "")
    if not sent.isdecimal() or len(sent) > 18 or abs(time.time() - int(sent)) > 300:
        return False
    if not requires_full_signature:
        return is_signed(headers.get("webhook-signature", ""), f"{run}.{sent}.".encode() + body)

    # Behind a proxy, put the host and the path of the task's URL here.
    lines = ["xcron-v1", "POST", headers.get("Host", ""), path, run, sent]
    names = sorted({name.lower() for name in headers} - {"x-xcron-signature"})
    lines += [f"{name}:{headers[name]}" for name in names if name.startswith("x-xcron-")]
    return is_signed(headers.get("X-Xcron-Signature", ""), "\n".join([*lines, "", ""]).encode() + body)

def accept(headers, path: str) -> int:
    """Returns the status of the response. A test starts nothing, and neither does a token that comes again."""
    if headers["X-Xcron-Test"] == "true":
        return 200
    token, scheduled = headers["X-Xcron-Report-Token"], float(headers.get("X-Xcron-Scheduled-Time", 0))
    with gate:
        if token and token not in tokens:
            if stopping.is_set():
                return 503
            tokens.add(token)
            jobs[token] = threading.Event()
            arguments = (headers["webhook-id"], token, path, scheduled, jobs[token])
            threading.Thread(target=work, args=arguments, daemon=True).start()
    return 202 if token else 400

class Worker(BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(min(int(self.headers.get("Content-Length", 0)), 8 << 20))
        self.send_response(accept(self.headers, self.path) if is_genuine(self.headers, self.path, body) else 401)
        self.end_headers()

def wait_for_jobs(seconds: float) -> None:
    end = time.monotonic() + seconds
    while jobs and time.monotonic() < end:
        time.sleep(0.1)

signal.signal(signal.SIGTERM, lambda *_: stopping.set())
signal.signal(signal.SIGINT, lambda *_: stopping.set())
threading.Thread(target=ThreadingHTTPServer(("127.0.0.1", 9003), Worker).serve_forever, daemon=True).start()
while not stopping.is_set():
    time.sleep(0.1)
with gate:  # from here on, no job is added
    unfinished = list(jobs.values())
wait_for_jobs(FINISH_WITHIN)
for stop in unfinished:
    stop.set()
wait_for_jobs(5)
