"""Bills each customer once a month, on their day and in their zone. docs/guides/customers.md explains it."""
import base64
import hmac
import json
import logging
import os
import sqlite3
import threading
import time
from contextlib import closing
from datetime import datetime
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any
from urllib.error import HTTPError
from urllib.parse import urlencode, urlsplit
from urllib.request import Request, urlopen
from zoneinfo import ZoneInfo

PORT = int(os.getenv("PORT") or 8080)
XCRON_URL = os.getenv("XCRON_URL") or "http://localhost:8000"
API_KEY = os.getenv("XCRON_API_KEY")
BILL_URL = os.getenv("BILL_URL") or f"http://localhost:{PORT}/bill"
DATABASE = os.getenv("DATABASE") or "customers.db"
SECRET = base64.b64decode(os.getenv("WEBHOOK_SECRET", "").removeprefix("whsec_"))
if len(SECRET) < 24:
    raise SystemExit("Set WEBHOOK_SECRET to the secret with which xcron signs.")

# A request has at most 256 KiB.
MAX_BATCH = 500
MONTH_ENDS = {29: "0 9 29 * *; 0 9 L 2 *", 30: "0 9 30 * *; 0 9 L 2 *", 31: "0 9 L * *"}


def sql(statement: str, *values: object) -> list[Any]:
    """This stands for your database. Each statement commits at once."""
    with closing(sqlite3.connect(DATABASE, timeout=30, isolation_level=None)) as db:
        db.row_factory = sqlite3.Row
        return db.execute(statement, values).fetchall()


def create_tables() -> None:
    sql("""CREATE TABLE IF NOT EXISTS customers (
      id INTEGER PRIMARY KEY, day INT NOT NULL CHECK (day BETWEEN 1 AND 31), zone TEXT NOT NULL,
      first_month TEXT NOT NULL, removed INT NOT NULL DEFAULT 0,
      version INT NOT NULL DEFAULT 1, sent_version INT NOT NULL DEFAULT 0)""")
    sql("CREATE TABLE IF NOT EXISTS invoices (customer INT, month TEXT, PRIMARY KEY (customer, month))")
    sql("CREATE TABLE IF NOT EXISTS pauses (customer INT NOT NULL, first_month TEXT NOT NULL, resume_month TEXT)")


# Your application calls these six functions. Only the last one needs xcron.
def add(customer: int, day: int, zone: str, first_month: str) -> None:
    """The first month that the customer pays for is a text such as 2030-01."""
    sql("INSERT INTO customers (id, day, zone, first_month) VALUES (?, ?, ?, ?)",
        customer, day, ZoneInfo(zone).key, parse_month(first_month))


def edit(customer: int, day: int, zone: str, version: int) -> bool:
    """Returns False if somebody has changed the customer since the form showed this version."""
    return bool(sql("""UPDATE customers SET day = ?, zone = ?, version = version + 1
      WHERE id = ? AND version = ? RETURNING id""", day, ZoneInfo(zone).key, customer, version))


def pause(customer: int, first_month: str) -> None:
    """No month from this one on is billed. The task keeps running: pauseTask would only postpone the invoices."""
    sql("INSERT INTO pauses (customer, first_month) VALUES (?, ?)", customer, parse_month(first_month))


def resume(customer: int, resume_month: str) -> None:
    """The customer pays again from this month on. The row stays, so that no later run bills the paused months."""
    sql("UPDATE pauses SET resume_month = ? WHERE customer = ? AND resume_month IS NULL",
        parse_month(resume_month), customer)


def remove(customer: int) -> None:
    """The row stays, so that its task is deleted also after a crash. The final invoice is up to you."""
    sql("UPDATE customers SET removed = 1, version = version + 1 WHERE id = ?", customer)


def runs_of(customer: int) -> tuple[str | None, list[Any]]:
    """Returns the time of the next run, which is None after pauseTask, and the last runs."""
    query = urlencode({"name": f"billing/{customer}"})
    return call(f"queryTask?{query}")["next_run_time"], call(f"listRuns?{query}&limit=12")["runs"]


class Refusal(Exception):
    def __init__(self, answer: dict[str, Any]) -> None:
        super().__init__(answer["message"])
        self.reason: str = answer["reason"]


def call(path: str, body: object = None) -> Any:
    request = Request(f"{XCRON_URL}/xcron/{path}", None if body is None else json.dumps(body).encode())
    request.add_header("Content-Type", "application/json")
    if API_KEY:
        request.add_header("Authorization", f"Bearer {API_KEY}")
    try:
        with urlopen(request, timeout=30) as response:
            return json.load(response)["data"]
    except HTTPError as error:
        raise Refusal(json.load(error)) from error


def task_of(customer: int, day: int, zone: str) -> dict[str, object]:
    # The body has the zone, because a retry can come after the customer has moved to another one.
    return {
        "name": f"billing/{customer}", "format": MONTH_ENDS.get(day, f"0 9 {day} * *"), "timezone": zone,
        "if_exists": "replace", "retry": {"for": "1d"},
        "callback": {"url": BILL_URL, "timeout": "5s", "body": {"customer": customer, "zone": zone}},
    }


def send_changes() -> None:
    """Sends each changed row as it is now. A row that is edited meanwhile has a newer version, and is sent again."""
    changed = sql("SELECT * FROM customers WHERE sent_version <> version AND NOT removed")
    for start in range(0, len(changed), MAX_BATCH):
        batch = changed[start:start + MAX_BATCH]
        tasks = [task_of(row["id"], row["day"], row["zone"]) for row in batch]
        sent = []
        for row, result in zip(batch, call("createTasks", {"tasks": tasks})["results"]):
            if result["code"] == 0:
                sent.append((row["version"], row["id"]))
            else:
                logging.error("xcron refused the task of customer %s: %s", row["id"], result["message"])
        mark_sent(sent)

    for row in sql("SELECT * FROM customers WHERE sent_version <> version AND removed"):
        try:
            call("deleteTask", {"name": f"billing/{row['id']}"})
        except Refusal as refusal:
            if refusal.reason != "task_not_found":
                logging.error("xcron keeps the task of customer %s: %s", row["id"], refusal)
                continue
        mark_sent([(row["version"], row["id"])])


def mark_sent(versions_and_ids: list[tuple[int, int]]) -> None:
    with closing(sqlite3.connect(DATABASE, timeout=30)) as db, db:
        db.executemany("UPDATE customers SET sent_version = ? WHERE id = ?", versions_and_ids)


def list_tasks() -> list[Any]:
    query = {"name_prefix": "billing/", "limit": "1000"}
    tasks = []
    while True:
        page = call(f"listTasks?{urlencode(query)}")
        tasks += page["tasks"]
        if page["next_cursor"] is None:
            return tasks
        query["cursor"] = page["next_cursor"]


def compare() -> None:
    """Has all customers sent again. Only a row deletes a task, so an empty database deletes nothing."""
    names = {task["name"] for task in list_tasks()}
    rows = {f"billing/{row['id']}": row for row in sql("SELECT * FROM customers")}
    mark_sent([(0, row["id"]) for name, row in rows.items() if name in names or not row["removed"]])
    if unknown := names - rows.keys():
        logging.error("%s tasks have no customer, such as %s.", len(unknown), min(unknown))


def report_unbilled() -> None:
    """A customer who keeps moving the day could avoid every run."""
    for row in sql("SELECT id, zone FROM customers"):
        this_month = month_of(time.time(), row["zone"])
        months = unbilled_months(row["id"], this_month)
        if months and months[0] < this_month:
            logging.error("Customer %s has no invoice for %s.", row["id"], months[0])


def keep_in_step() -> None:
    """Run this in one process only, so that an older version does not overtake a newer one."""
    next_comparison = time.monotonic()
    while True:
        try:
            if time.monotonic() >= next_comparison:
                compare()
                report_unbilled()
                next_comparison = time.monotonic() + 3600
            send_changes()
        except Exception as failure:
            logging.error("Changes wait for the next turn. %r", failure)
        time.sleep(1)


def parse_month(text: str) -> str:
    """Months are compared as texts, so 2030-1 must become 2030-01."""
    return f"{datetime.strptime(text, '%Y-%m'):%Y-%m}"


def month_of(unix_seconds: float, zone: str) -> str:
    return f"{datetime.fromtimestamp(unix_seconds, ZoneInfo(zone)):%Y-%m}"


def month_after(month: str) -> str:
    year, number = map(int, month.split("-"))
    return f"{year + number // 12}-{number % 12 + 1:02}"


def unbilled_months(customer: int, last_month: str) -> list[str]:
    """Returns the months up to this one that the customer must pay for, and that have no invoice."""
    billed = {row["month"] for row in sql("SELECT month FROM invoices WHERE customer = ?", customer)}
    pauses = sql("SELECT first_month, resume_month FROM pauses WHERE customer = ?", customer)
    months = []
    for row in sql("SELECT first_month FROM customers WHERE id = ? AND NOT removed", customer):
        month = row["first_month"]
        while month <= last_month:
            paused = any(start <= month and (end is None or month < end) for start, end in pauses)
            if not paused and month not in billed:
                months.append(month)
            month = month_after(month)
    return months


def bill(customer: int, last_month: str) -> None:
    """Two runs at once can find the same month. The primary key refuses the second invoice."""
    for month in unbilled_months(customer, last_month):
        # Do your work in the transaction of this statement, and only if it inserts a row.
        sql("INSERT INTO invoices VALUES (?, ?) ON CONFLICT DO NOTHING", customer, month)


class Job(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"]))
        genuine = self.is_genuine(body)
        if genuine and self.headers["X-Xcron-Test"] != "true":
            task = json.loads(body)
            bill(task["customer"], month_of(float(self.headers["X-Xcron-Scheduled-Time"]), task["zone"]))
        self.send_response(200 if genuine else 401)
        self.end_headers()

    def is_genuine(self, body: bytes) -> bool:
        run, sent = self.headers.get("webhook-id", ""), self.headers.get("webhook-timestamp", "")
        if not sent.isdecimal() or abs(time.time() - float(sent)) > 300:
            return False

        # The URL is that of the task, because a proxy may have changed the host and the path of the request.
        url = urlsplit(BILL_URL)
        host = url.netloc.lower().removesuffix(":443" if url.scheme == "https" else ":80")
        lines = ["xcron-v1", "POST", host, url.path, run, sent]
        names = sorted({name.lower() for name in self.headers.keys()} - {"x-xcron-signature"})
        lines += [f"{name}:{self.headers[name]}" for name in names if name.startswith("x-xcron-")]
        content = "\n".join([*lines, "", ""]).encode() + body
        expected = b"v1," + base64.b64encode(hmac.digest(SECRET, content, "sha256"))
        signatures = self.headers.get("X-Xcron-Signature", "").encode().split()
        return any(hmac.compare_digest(given, expected) for given in signatures)


class Server(ThreadingHTTPServer):
    # xcron opens up to 64 connections at once, and Python's default lets only 5 wait.
    request_queue_size = 128


if __name__ == "__main__":
    create_tables()
    threading.Thread(target=keep_in_step, daemon=True).start()
    Server(("127.0.0.1", PORT), Job).serve_forever()
