namespace XCron.Daemon.Api.Http;

/// <summary>What a caller must know about a call beyond its fields. OpenAPI and the reference show it.</summary>
internal static class CallRemarks
{
    /// <summary>Null if the summary and the fields say all.</summary>
    public static string? Of(ApiCall call) => Path.GetFileName(call.Path) switch
    {
        "createTask" =>
            "The task is on disk when you get the response. If the name exists with the same content, you get that "
            + "task. With other content you get error 1040, unless you ask to replace it. A replace updates a periodic "
            + "or waiting task, which keeps its id. It makes a new task in place of one that has finished or has "
            + "another type. A time in the past must be within completed_retention.",
        "createTasks" => "All are written together. Tasks that replace others are written after the rest.",
        "updateTask" =>
            "null resets a field to its default, so let your JSON library leave out the fields that you have not set. "
            + "To rename a task, send its id and the new name. A new schedule applies from now on. A new URL, headers, "
            + "timeout or retry settings apply from the next attempt. So does the new body of a one-time task, but a "
            + "periodic run that has started keeps its body.",
        "deleteTask" => "It is refused if the task has followers, or if a worker may have one of its long jobs.",
        "pauseTask" =>
            "Retries wait, but an attempt in progress goes on. A later pause or resume replaces until.",
        "changeTasks" =>
            "It needs at least one filter, and refuses one that is null or empty. "
            + "It writes 500 tasks at a time, and goes on if you disconnect. After an "
            + "error, data says how far it got, and you can send it again. To change only what a person has seen, make "
            + "a dry run, and send its plan. A dry run of over a million items has no plan. retry sends unresolved "
            + "runs with their own ids. dismiss ends the failures of one-time tasks, and with until or run_ids those "
            + "of periodic tasks too. repeat sends the ended runs from since on again with new ids, also those that "
            + "have succeeded. It needs a plan, and the role write.",
        "apply" =>
            "All changes are made, or none. An option that you leave out gets its default. A task keeps only its "
            + "timezone, its must_report and a day_off of skip. prune never deletes queues or calendars. A task that "
            + "has finished stays in its set, so no apply starts it again. A dry run needs only the role read.",
        "runTask" =>
            "It also works on a paused or finished task. By default, each call starts another run with a new id. To "
            + "make the call idempotent, send one of the fields scheduled_time, again or plan. While a run waits for "
            + "its retry, a call without them is refused unless it has extra or a body. A run with its own body "
            + "replaces no other run, and keeps that body for its retries.",
        "retryRun" =>
            "The run gets its retries anew, with the present definition of its task. A run that waits for a retry "
            + "gets that attempt now. Nothing is sent if the run has succeeded. A dismissed or forgotten run is sent "
            + "with a warning, so let a script set unless_settled.",
        "dismissRun" =>
            "Afterwards, only a call that names the run sends it again. Its retries end, but an attempt in progress "
            + "goes on.",
        "backfill" =>
            "It leaves out runs that are dismissed, and without again those that have succeeded or are forgotten. It "
            + "ignores start_at and deadline, and waits for needs. The same request continues a backfill that has "
            + "stopped.",
        "runFailed" =>
            "Send same_id after a failure. Without it, each run gets a new id, and the service does the work again. A "
            + "run whose work may be done is then refused, unless you select it by error or run_ids.",
        "cancelRun" => "A request in progress goes on, but its response is ignored. A one-time task ends as failed.",
        "reportRun" =>
            "A report with a valid token and status always counts. Other mistakes get a warning. Decide by stop and "
            + "code in the body, because a proxy can answer 404 while no node is ready.",
        "setQueue" =>
            "It changes only the fields that you send. null removes a limit. The role operate can only pause or resume "
            + "a queue that exists. To create a queue or to send a limit, even null, you need the role write.",
        "setCalendar" => "It replaces all dates of the calendar. After the response, no run starts by the old ones.",
        "queryTask" =>
            "A finished task is removed after completed_retention, unless it has followers, a set or unresolved runs.",
        "listFamilies" =>
            "An id is a word of digits, a word of at least 8 characters with a digit, or a UUID. A task without a name "
            + "goes by its URL. With a filter such as q or tag, the call reads all tasks, so do not poll it.",
        "listRuns" =>
            "A task remembers keep_runs runs. The cluster remembers its latest 10,000 runs, and as many failed ones. "
            + "If complete is false, a run that is missing may have taken place.",
        "listHistory" =>
            "After a second, a search returns what it has found, so a page can be empty although more follow. If "
            + "complete is false, give a since after complete_since before you conclude that something has not "
            + "happened.",
        "export" =>
            "An export is no backup. It has no queues, calendars, past runs or end marker, and an import skips most "
            + "finished tasks.",
        "backup" =>
            "The first line has the format and its version. Each further line has a change, a queue, a calendar, a "
            + "failed run or a task. The last line counts them. The file has the secrets in the headers of callbacks.",
        "import" => "Tasks keep their ids. It writes the lines as they arrive, so check them with dry_run first.",
        "removePeer" =>
            "It waits for the callbacks of that node. It is refused unless most of the remaining voters are up.",
        "events" =>
            "The events are run, task, cluster and stats. After the event reset, load your data again: there were more "
            + "than 50 a second, or you read too slowly. If it has wait, leave that many seconds between two loads.",
        "testCallback" =>
            "It is a real request. It has the header X-Xcron-Test: true, and a service that ignores this does its "
            + "work. Nothing is stored, and it waits for at most 30 s.",
        _ => null,
    };
}
