"""Cancels the orders that are not paid in time. docs/guides/orders.md explains it."""
import base64
import json
import math
import os
import sqlite3
import threading
import time
import uuid
from contextlib import closing
from typing import NamedTuple

from flask import Flask, abort, request

from xcron import XCron, is_genuine

PORT = int(os.getenv("PORT") or 8080)
PAY_SECONDS = int(os.getenv("PAY_SECONDS") or 1800)
XCRON = XCron((os.getenv("XCRON_NODES") or "http://localhost:8000").split(), os.getenv("XCRON_API_KEY"))
CALLBACK_URL = os.getenv("CALLBACK_URL") or f"http://localhost:{PORT}"
CANCEL_URL = f"{CALLBACK_URL}/xcron/cancel"
DATABASE = os.getenv("DATABASE") or "shop.db"
SECRET = base64.b64decode(os.getenv("WEBHOOK_SECRET", "").removeprefix("whsec_"))
if len(SECRET) < 24:
    raise SystemExit("Set WEBHOOK_SECRET to the secret with which xcron signs.")

app = Flask(__name__)
app.config["MAX_CONTENT_LENGTH"] = 100_000


class Order(NamedTuple):
    id: str
    expires: int


def connect() -> sqlite3.Connection:
    """This stands for your database. Each statement commits at once."""
    return sqlite3.connect(DATABASE, timeout=30, isolation_level=None)


def change(sql: str, *values: object) -> int:
    with closing(connect()) as db:
        return db.execute(sql, values).rowcount


def cancel(order: Order) -> None:
    """This can come twice, late, after the payment, or after an extension."""
    change("UPDATE orders SET status = 'cancelled' WHERE id = ? AND expires = ? AND status = 'unpaid'", *order)

    # An order that is still unpaid has another time. The loop makes sure that it has a task for that time.
    change("UPDATE orders SET has_task = 0 WHERE id = ? AND status = 'unpaid'", order.id)


def create_tasks(orders: list[Order]) -> None:
    """Each time of an order has its own task. So it is safe to send a task twice or late, also from two instances."""
    tasks = [{
        "name": f"order/{order.id}/cancel/{order.expires}", "format": str(order.expires), "if_past": "run",
        "callback": {"url": CANCEL_URL, "timeout": "10s", "body": order._asdict()},
    } for order in orders]
    results = XCRON.post("createTasks", {"tasks": tasks})["results"]

    # The call succeeds even if xcron refuses some of its tasks. An order may have been extended during the call.
    for order, result in zip(orders, results):
        if result["code"] == 0:
            change("UPDATE orders SET has_task = 1 WHERE id = ? AND expires = ?", *order)
        else:
            app.logger.error("xcron refused the task of order %s: %s", order.id, result["message"])


def send_tasks() -> None:
    """Gives each unpaid order its task."""
    query = "SELECT id, expires FROM orders WHERE has_task = 0 AND status = 'unpaid' ORDER BY expires LIMIT 500"
    while True:
        try:
            with closing(connect()) as db:
                orders = [Order(*row) for row in db.execute(query)]
            waiting = []
            for order in orders:
                if order.expires <= time.time():
                    cancel(order)
                else:
                    waiting.append(order)
            if waiting:
                create_tasks(waiting)
        except Exception as failure:
            app.logger.error("Orders wait for their tasks. %s", failure)
        time.sleep(1)


@app.post("/xcron/cancel")
def receive() -> str:
    # The signature covers the bytes as they came, and not the parsed JSON.
    body = request.get_data()
    if not is_genuine(SECRET, CANCEL_URL, request.headers.items(), body):
        abort(401)
    if request.headers.get("X-Xcron-Test") != "true":
        cancel(Order(**json.loads(body)))
    return "OK"


# These stand for your shop's API, which has its own login. No customer waits for xcron.
@app.post("/orders")
def create() -> str:
    order = Order(str(uuid.uuid4()), math.ceil(time.time()) + PAY_SECONDS)
    change("INSERT INTO orders (id, status, expires) VALUES (?, 'unpaid', ?)", *order)
    return order.id


@app.post("/orders/<order_id>/extend")
def extend(order_id: str) -> str:
    expires = math.ceil(time.time()) + PAY_SECONDS
    changed = change(
        "UPDATE orders SET expires = ?, has_task = 0 WHERE id = ? AND status = 'unpaid'", expires, order_id)
    return "extended" if changed == 1 else "too late"


@app.post("/orders/<order_id>/paid")
def pay(order_id: str) -> str:
    changed = change("UPDATE orders SET status = 'paid' WHERE id = ? AND status <> 'cancelled'", order_id)
    return "paid" if changed == 1 else "refund"


change("""CREATE TABLE IF NOT EXISTS orders (
  id CHAR(36) PRIMARY KEY, status VARCHAR(10) NOT NULL, expires BIGINT NOT NULL, has_task INT NOT NULL DEFAULT 0)""")
change("CREATE INDEX IF NOT EXISTS orders_without_task ON orders (has_task, status, expires)")

# The loop starts with the import, so that it also runs under "flask run" and gunicorn.
threading.Thread(target=send_tasks, daemon=True).start()
if __name__ == "__main__":
    app.run("127.0.0.1", PORT)
