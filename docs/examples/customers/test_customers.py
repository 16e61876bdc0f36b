"""Tests customers.py against a real xcron, without waiting for a billing day. docs/guides/testing.md explains it."""
import base64
import calendar
import os
import secrets
import shlex
import subprocess
import sys
import tempfile
import threading
import time
import unittest
from datetime import datetime
from unittest import addModuleCleanup, mock
from urllib.error import HTTPError
from urllib.request import urlopen
from zoneinfo import ZoneInfo

os.environ["WEBHOOK_SECRET"] = "whsec_" + base64.b64encode(secrets.token_bytes(32)).decode()

import customers  # noqa: E402
from customers import add, call, compare, edit, list_tasks, pause, remove, resume, send_changes, sql  # noqa: E402

BERLIN, AUCKLAND, LOS_ANGELES = "Europe/Berlin", "Pacific/Auckland", "America/Los_Angeles"


def setUpModule():
    command = [*shlex.split(os.getenv("XCRON") or "xcron"), "test-server"]
    command += ["--callback.signing_secrets", os.environ["WEBHOOK_SECRET"]]
    xcron = subprocess.Popen(command, stdout=subprocess.PIPE, text=True)
    addModuleCleanup(xcron.communicate)
    addModuleCleanup(xcron.terminate)
    customers.XCRON_URL = xcron.stdout.readline().strip()
    if not customers.XCRON_URL:
        raise RuntimeError("xcron did not start.")

    job = customers.Server(("127.0.0.1", 0), customers.Job)
    threading.Thread(target=job.serve_forever, daemon=True).start()
    addModuleCleanup(job.server_close)
    addModuleCleanup(job.shutdown)
    customers.BILL_URL = f"http://127.0.0.1:{job.server_port}/bill"


def wait_for(find):
    limit = time.monotonic() + 30
    while not (found := find()):
        if time.monotonic() > limit:
            raise TimeoutError("Nothing happened within 30 seconds.")
        time.sleep(0.02)
    return found


def task(customer):
    return call(f"queryTask?name=billing/{customer}")


def local(unix_seconds, zone):
    return datetime.fromtimestamp(float(unix_seconds), ZoneInfo(zone))


def run(customer, scheduled_time):
    """Starts the run of a past time, and waits until it has succeeded."""
    run_id = call("runTask", {"name": f"billing/{customer}", "scheduled_time": scheduled_time})["run_id"]
    wait_for(lambda: [one for one in call(f"listRuns?run_id={run_id}")["runs"] if one["status"] == "ok"])


def invoices():
    return [row["month"] for row in sql("SELECT month FROM invoices ORDER BY month")]


class CustomersTest(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        self.addCleanup(call, "changeTasks", {"action": "delete", "all_tasks": True})
        customers.DATABASE = os.path.join(folder.name, "customers.db")
        customers.create_tables()

    def start(self, day, zone=BERLIN):
        add(1, day, zone, "2024-01")
        send_changes()

    def move(self, day, zone=BERLIN):
        self.assertTrue(edit(1, day, zone, sql("SELECT version FROM customers")[0]["version"]))
        send_changes()

    def test_a_one_time_task_runs_at_once_after_an_update(self):
        add(1, 5, BERLIN, customers.month_of(time.time(), BERLIN))
        callback = customers.task_of(1, 5, BERLIN)["callback"]
        due = str(int(time.time()) + 86400)
        call("createTask", {"name": "billing/1", "format": due, "callback": callback})
        self.assertEqual(task(1)["next_run_time"], due)

        call("updateTask", {"name": "billing/1", "format": "+0s"})

        last_run = wait_for(lambda: task(1).get("last_run"))
        self.assertEqual(last_run["status"], "ok")
        self.assertIn(customers.month_of(float(last_run["scheduled_time"]), BERLIN), invoices())

    def test_3000_customers_get_their_days_and_zones(self):
        rows = [(number, number % 31 + 1, [BERLIN, AUCKLAND, LOS_ANGELES][number % 3]) for number in range(3000)]
        values = ", ".join(f"({number}, {day}, '{zone}', '2024-01')" for number, day, zone in rows)
        sql(f"INSERT INTO customers (id, day, zone, first_month) VALUES {values}")

        send_changes()

        next_runs = {one["name"]: one["next_run_time"] for one in list_tasks()}
        self.assertEqual(len(next_runs), 3000)
        for number, day, zone in rows:
            due = local(next_runs[f"billing/{number}"], zone)
            self.assertEqual((due.day, due.hour), (min(day, calendar.monthrange(due.year, due.month)[1]), 9))

    def test_a_late_day_comes_once_in_each_month_also_in_a_leap_year(self):
        months = [(year, month) for year in (2043, 2044) for month in range(1, 13)]
        for day in (28, 29, 30, 31):
            times = []
            start = "2043-01-01T00:00:00Z"
            while len(times) < len(months):
                preview = {**customers.task_of(1, day, BERLIN), "start_at": start, "dry_run": True}
                times += call("createTask", preview)["next_runs"]
                start = str(int(times[-1]) + 1)

            dates = [local(due, BERLIN).timetuple()[:3] for due in times[:len(months)]]
            self.assertEqual(dates, [(*month, min(day, calendar.monthrange(*month)[1])) for month in months])

    def test_a_later_day_bills_no_month_twice(self):
        self.start(5)
        run(1, "2024-01-05T09:00:00+01:00")
        self.move(25)
        run(1, "2024-01-25T09:00:00+01:00")
        self.assertEqual(invoices(), ["2024-01"])

    def test_an_earlier_day_leaves_out_no_month(self):
        self.start(25)
        self.move(5)
        run(1, "2024-02-05T09:00:00+01:00")
        self.assertEqual(invoices(), ["2024-01", "2024-02"])

    def test_the_month_is_that_of_the_zone_of_the_task(self):
        # In UTC and in Los Angeles, this is still January.
        self.start(1, AUCKLAND)
        run(1, "2024-02-01T09:00:00+13:00")
        self.assertEqual(invoices(), ["2024-01", "2024-02"])

        # In Auckland, this is already March.
        self.move(31, LOS_ANGELES)
        edit(1, 31, AUCKLAND, version=2)
        run(1, "2024-02-29T09:00:00-08:00")
        self.assertEqual(invoices(), ["2024-01", "2024-02"])

    def test_a_month_without_an_invoice_is_reported(self):
        self.start(5)
        run(1, "2024-12-05T09:00:00+01:00")
        with self.assertLogs() as logs:
            customers.report_unbilled()
        self.assertIn("2025-01", logs.output[0])

    def test_a_paused_month_is_billed_neither_by_its_own_run_nor_by_a_later_one(self):
        self.start(5)
        run(1, "2024-01-05T09:00:00+01:00")
        pause(1, "2024-02")
        run(1, "2024-02-05T09:00:00+01:00")
        self.assertEqual(invoices(), ["2024-01"])

        resume(1, "2024-04")
        run(1, "2024-03-05T09:00:00+01:00")
        run(1, "2024-04-05T09:00:00+02:00")
        self.assertEqual(invoices(), ["2024-01", "2024-04"])

    def test_the_months_around_pauses_are_still_billed(self):
        self.start(5)
        add(2, 5, BERLIN, "2024-01")
        pause(2, "2024-01")
        pause(1, "2024-02")
        resume(1, "2024-03")
        pause(1, "2024-4")
        resume(1, "2024-6")
        run(1, "2024-06-05T09:00:00+02:00")
        self.assertEqual(invoices(), ["2024-01", "2024-03", "2024-06"])

    def test_a_paused_month_is_not_reported(self):
        self.start(5)
        pause(1, "2024-01")
        with mock.patch("logging.error") as error:
            customers.report_unbilled()
        error.assert_not_called()

        resume(1, "2024-04")
        with self.assertLogs() as logs:
            customers.report_unbilled()
        self.assertIn("2024-04", logs.output[0])

    def test_a_pause_of_the_task_only_postpones_the_invoices(self):
        self.start(5)
        run(1, "2024-01-05T09:00:00+01:00")
        call("pauseTask", {"name": "billing/1"})
        call("resumeTask", {"name": "billing/1"})
        run(1, "2024-03-05T09:00:00+01:00")
        self.assertEqual(invoices(), ["2024-01", "2024-02", "2024-03"])

    def test_an_edit_keeps_the_id_the_pause_and_the_runs(self):
        self.start(5)
        run(1, "2024-01-05T09:00:00+01:00")
        task_id = call("pauseTask", {"name": "billing/1"})["task_id"]

        self.move(25)

        next_run, last_runs = customers.runs_of(1)
        self.assertEqual((task(1)["task_id"], task(1)["format"]), (task_id, "0 9 25 * *"))
        self.assertEqual((next_run, [one["status"] for one in last_runs]), (None, ["ok"]))

    def test_the_second_of_two_editors_is_refused(self):
        self.start(5)
        self.assertEqual([edit(1, day, BERLIN, version=1) for day in (6, 7)], [True, False])

        update = {"name": "billing/1", "if_revision": task(1)["revision"]}
        call("updateTask", {**update, "format": "0 9 6 * *"})
        with self.assertRaises(customers.Refusal) as refused:
            call("updateTask", {**update, "format": "0 9 7 * *"})
        self.assertEqual(refused.exception.reason, "concurrent_change")

    def test_a_crash_after_the_call_makes_no_second_task(self):
        with mock.patch("customers.mark_sent", side_effect=OSError), self.assertRaises(OSError):
            self.start(5)
        task_id = task(1)["task_id"]

        send_changes()

        self.assertEqual([one["task_id"] for one in list_tasks()], [task_id])

    def test_an_edit_during_the_call_is_sent_next(self):
        def edit_and_call(path, body):
            edit(1, 25, BERLIN, version=1)
            return call(path, body)

        with mock.patch("customers.call", edit_and_call):
            self.start(5)
        send_changes()
        self.assertEqual(task(1)["format"], "0 9 25 * *")

    def test_a_removed_customer_is_not_billed_and_loses_the_task(self):
        self.start(5)
        remove(1)
        run(1, "2024-01-05T09:00:00+01:00")
        send_changes()
        self.assertEqual((invoices(), list_tasks()), ([], []))

    def test_the_comparison_repairs_late_writes_and_lost_tasks(self):
        for customer in (1, 2, 3):
            add(customer, 25, BERLIN, "2024-01")
        remove(3)
        send_changes()
        call("createTasks", {"tasks": [customers.task_of(customer, 5, BERLIN) for customer in (1, 3)]})
        call("deleteTask", {"name": "billing/2"})

        compare()
        send_changes()

        formats = {one["name"]: one["format"] for one in list_tasks()}
        self.assertEqual(formats, {"billing/1": "0 9 25 * *", "billing/2": "0 9 25 * *"})

    def test_an_empty_database_deletes_nothing(self):
        self.start(5)
        sql("DELETE FROM customers")
        with self.assertLogs(level="ERROR"):
            compare()
        send_changes()
        self.assertEqual(len(list_tasks()), 1)

    def test_a_callback_without_a_signature_is_refused(self):
        with self.assertRaises(HTTPError) as refused:
            urlopen(customers.BILL_URL, b"{}")
        with refused.exception as response:
            self.assertEqual(response.code, 401)

    def test_the_program_sends_a_new_customer_by_itself(self):
        settings = {"XCRON_URL": customers.XCRON_URL, "DATABASE": customers.DATABASE, "PORT": "0"}
        settings["BILL_URL"] = customers.BILL_URL
        program = subprocess.Popen([sys.executable, customers.__file__], env={**os.environ, **settings})
        self.addCleanup(program.wait)
        self.addCleanup(program.terminate)

        add(1, 5, BERLIN, "2044-01")

        self.assertEqual(wait_for(list_tasks)[0]["name"], "billing/1")


if __name__ == "__main__":
    unittest.main()
