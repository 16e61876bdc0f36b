import sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
class Receiver(BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
        print(f"{self.command} {self.path} {body}\n{self.headers}", end="", flush=True)
        self.send_response(503 if self.path == "/fail" else 200)
        self.end_headers()
    def log_message(self, *ignored): pass
address = sys.argv[1] if len(sys.argv) > 1 else "127.0.0.1"
ThreadingHTTPServer((address, 9001), Receiver).serve_forever()
