import base64, hashlib, hmac, os, time
from http.server import BaseHTTPRequestHandler, HTTPServer

secret = base64.b64decode(os.environ["WEBHOOK_SECRET"].removeprefix("whsec_"))

def is_genuine(headers, path, body):
    run, sent = headers.get("webhook-id", ""), headers.get("webhook-timestamp", "")
    if not sent.isdecimal() or abs(time.time() - int(sent)) > 300:
        return False

    # Behind a proxy, put the host and the path of the task's URL here.
    lines = ["xcron-v1", "POST", headers.get("Host", ""), path, run, sent]
    names = sorted({name.lower() for name in headers} - {"x-xcron-signature"})
    lines += [f"{name}:{headers[name]}" for name in names if name.startswith("x-xcron-")]
    content = "\n".join([*lines, "", ""]).encode() + body
    signature = b"v1," + base64.b64encode(hmac.digest(secret, content, hashlib.sha256))
    return any(hmac.compare_digest(given.encode(), signature) for given in headers.get("X-Xcron-Signature", "").split())

class Receiver(BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        genuine = is_genuine(self.headers, self.path, body)
        if genuine and self.headers["X-Xcron-Test"] != "true":
            print("settle", body.decode(), flush=True)
        self.send_response(200 if genuine else 401)
        self.end_headers()

HTTPServer(("127.0.0.1", 9002), Receiver).serve_forever()
