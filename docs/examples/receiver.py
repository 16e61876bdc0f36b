import base64, hashlib, hmac, os, time
from http.server import BaseHTTPRequestHandler, HTTPServer

secret = base64.b64decode(os.environ["WEBHOOK_SECRET"].removeprefix("whsec_"))

def is_genuine(headers, body):
    run, sent = headers.get("webhook-id", ""), headers.get("webhook-timestamp", "")
    if not sent.isdecimal() or abs(time.time() - int(sent)) > 300:
        return False
    expected = hmac.digest(secret, f"{run}.{sent}.".encode() + body, hashlib.sha256)
    signature = "v1," + base64.b64encode(expected).decode()
    return any(hmac.compare_digest(given, signature) for given in headers.get("webhook-signature", "").split())

class Receiver(BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        genuine = is_genuine(self.headers, body)
        if genuine:
            print("settle", body.decode(), flush=True)
        self.send_response(200 if genuine else 401)
        self.end_headers()

HTTPServer(("127.0.0.1", 9002), Receiver).serve_forever()
