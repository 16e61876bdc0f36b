# Three nodes and a receiver that prints every callback:
#   docker compose up --build
# The API and the console are on ports 8001, 8002 and 8003. In tasks, use http://receiver:9001/ as the callback URL.
# Stop a node and watch the others continue: docker compose kill xcron1; docker compose start xcron1
x-node: &node
  # No image name: each node gets its own, because building one name three times at once fails.
  build: .
  restart: unless-stopped
  # A stop waits for open callbacks. Keep this 90 s above drain_timeout.
  stop_grace_period: 690s
  healthcheck:
    test: ["CMD", "/usr/bin/xcron_server", "--check-ready"]
    interval: 5s
    timeout: 5s
    start_period: 1m
  environment: &environment
    XCRON_PEER__PEER_HOSTS: xcron1:8899,xcron2:8899,xcron3:8899
    # Calls from your machine come from the gateway. Before you publish a port beyond 127.0.0.1, use API keys instead.
    XCRON_AUTH__TRUSTED_NETWORKS: gateway

services:
  xcron1:
    <<: *node
    environment: {<<: *environment, XCRON_PEER__SELF: "xcron1:8899"}
    ports: ["127.0.0.1:8001:8000"]
    volumes: ["xcron1:/var/lib/xcron"]
  xcron2:
    <<: *node
    environment: {<<: *environment, XCRON_PEER__SELF: "xcron2:8899"}
    ports: ["127.0.0.1:8002:8000"]
    volumes: ["xcron2:/var/lib/xcron"]
  xcron3:
    <<: *node
    environment: {<<: *environment, XCRON_PEER__SELF: "xcron3:8899"}
    ports: ["127.0.0.1:8003:8000"]
    volumes: ["xcron3:/var/lib/xcron"]
  receiver:
    image: python:3-slim
    stop_signal: SIGINT
    command:
      - python3
      - -uc
      - |
        from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
        class Receiver(BaseHTTPRequestHandler):
            def do_POST(self):
                body = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
                print(self.path, self.headers["X-Xcron-Run-Id"], body)
                self.send_response(503 if self.path == "/fail" else 200)
                self.end_headers()
            do_GET = do_PUT = do_PATCH = do_DELETE = do_POST
            def log_message(self, *ignored): pass
        ThreadingHTTPServer(("", 9001), Receiver).serve_forever()

volumes:
  xcron1:
  xcron2:
  xcron3:
