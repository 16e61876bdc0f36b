"""Calls xcron, and checks its signature. Copy this file. It needs only the standard library."""
import base64
import hmac
import json
import time
from collections.abc import Iterable
from http.client import HTTPException
from typing import Any
from urllib.error import HTTPError
from urllib.parse import urlencode, urlsplit
from urllib.request import Request, urlopen


class XCronError(Exception):
    """xcron has refused the call. Decide by code and reason, and not by the message."""

    def __init__(self, code: int, reason: str, message: str) -> None:
        super().__init__(message)
        self.code = code
        self.reason = reason


class XCron:
    def __init__(self, nodes: list[str], api_key: str | None = None) -> None:
        self._nodes = nodes
        self._api_key = api_key
        self._next = 0
        self._cluster = "any"

    def get(self, call: str, **query: object) -> Any:
        values = {name: json.dumps(value) if isinstance(value, bool) else value for name, value in query.items()}
        return self._send(f"{call}?{urlencode(values, doseq=True)}", None)

    def post(self, call: str, body: dict[str, Any]) -> Any:
        """A call can reach two nodes, so it must be safe to repeat. Give each task a name: see docs/guides/api.md."""
        return self._send(call, json.dumps(body).encode())

    def _send(self, path: str, body: bytes | None) -> Any:
        """Tries each node once, beginning with the one that worked last. If none works, the outcome is unknown."""
        failures = []
        for index in [*range(self._next, len(self._nodes)), *range(self._next)]:
            try:
                data = self._send_to(self._nodes[index], path, body)
                self._next = index
                return data
            except (XCronError, OSError, HTTPException, ValueError) as failure:
                # Every node would give the same error, unless this one has no majority (1050) or is overloaded (1051).
                if isinstance(failure, XCronError) and failure.code not in (1050, 1051):
                    raise
                failures.append(f"{self._nodes[index]}: {failure}")
        raise ConnectionError(f"No node of xcron has confirmed the call. {'; '.join(failures)}")

    def _send_to(self, node: str, path: str, body: bytes | None) -> Any:
        # A node of another cluster refuses a call that names this one.
        headers = {"Content-Type": "application/json", "X-Xcron-Cluster": self._cluster}
        if self._api_key:
            headers["Authorization"] = f"Bearer {self._api_key}"
        try:
            response = urlopen(Request(f"{node}/xcron/{path}", body, headers), timeout=5)
        except HTTPError as refusal:
            response = refusal
        with response:
            answer = json.load(response) if response.headers.get_content_type() == "application/json" else {}
        if "uuid" not in answer:
            raise ConnectionError(f"HTTP {response.status}, which is no response of xcron")
        if answer["code"] != 0:
            raise XCronError(answer["code"], answer.get("reason", ""), answer["message"])
        self._cluster = response.headers.get("X-Xcron-Cluster", self._cluster)
        return answer["data"]


def is_genuine(secret: bytes, url: str, headers: Iterable[tuple[str, str]], body: bytes) -> bool:
    """Whether xcron has signed this POST in the last five minutes.

    Give the URL of the task, because a proxy may have changed the host and the path of the request. Give the bytes of
    the body as they came.
    """
    values = {name.lower(): value for name, value in headers}
    sent = values.get("webhook-timestamp", "")
    if not sent.isdecimal() or abs(time.time() - float(sent)) > 300:
        return False
    signatures = values.pop("x-xcron-signature", "").encode().split()
    target = urlsplit(url)
    host = target.netloc.lower().removesuffix(":443" if target.scheme == "https" else ":80")
    path = (target.path or "/") + (f"?{target.query}" if target.query else "")
    lines = ["xcron-v1", "POST", host, path, values.get("webhook-id", ""), sent]
    lines += [f"{name}:{values[name]}" for name in sorted(values) if name.startswith("x-xcron-")]
    expected = b"v1," + base64.b64encode(hmac.digest(secret, "\n".join([*lines, "", ""]).encode() + body, "sha256"))
    return any(hmac.compare_digest(given, expected) for given in signatures)
