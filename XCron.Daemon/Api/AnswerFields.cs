namespace XCron.Daemon.Api;

/// <summary>
/// The fields of the data in each response. The OpenAPI document contains these tables, and the tests compare every
/// response with them. The endpoints write their responses without them.
/// </summary>
internal static class AnswerFields
{
    private const string Time = "In Unix seconds, with up to three decimals.";

    /// <summary>A run by itself.</summary>
    private static readonly Field[] RunFields =
    [
        OrNull("run_id", FieldType.Text, "The same for every attempt of a run; null if a due time was skipped."),
        Always("scheduled_time", FieldType.Text, $"The time for which the run was scheduled. {Time}"),
        OrNull("start_time", FieldType.Text, $"When its last attempt started. {Time}", isAlways: false),
        OrNull("end_time", FieldType.Text, $"When it ended; null while it is in progress. {Time}", isAlways: false),
        Maybe("attempt", FieldType.Integer, "The number of its last attempt."),
        Always("status", FieldType.Text, "One of ok, failed, skipped, running, waiting and due."),
        OrNull("http_status", FieldType.Integer, "The last HTTP status of the service.", isAlways: false),
        OrNull("error", FieldType.Text, "Why the last attempt failed.", isAlways: false),
        Maybe("answer", FieldType.Text, "The beginning of the response to a failed run, if it is text."),
        OrNull("node", FieldType.Text, "The address of the node that sent it.", isAlways: false),
    ];

    private static readonly FieldTable Run = new("", RunFields);

    public static readonly FieldTable Created = new(
        "",
        [
            Always("task_id", FieldType.Text, "The task's id, a decimal number of up to 19 digits."),
            Maybe("existing", FieldType.Boolean, "True if the same task already existed under this name."),
        ]);

    public static readonly FieldTable CreatedMany = new(
        "",
        [
            List("results", "One for each task of the request, in its order.", new FieldTable(
                "",
                [
                    Always("code", FieldType.Integer, "0 if the task was created, otherwise an error code."),
                    Maybe("message", FieldType.Text, "What is wrong with the task."),
                    Maybe("task_id", FieldType.Text, "The task's id."),
                    Maybe("existing", FieldType.Boolean, "True if the same task already existed."),
                ])),
        ]);

    public static readonly FieldTable Changed = new(
        "",
        [
            Always("task_id", FieldType.Text, "The task's id."),
            Always("running", FieldType.Boolean, "Whether a run of the task is in progress."),
            Maybe("run_id", FieldType.Text, "The requested run, or otherwise the last one that started."),
            Maybe("existing", FieldType.Boolean, "True if the requested run already existed."),
        ]);

    public static readonly FieldTable Task = new(
        "",
        [
            Always("task_id", FieldType.Text, "The task's id."),
            Always("create_time", FieldType.Text, $"When it was created. {Time}"),
            Always("type", FieldType.Integer, "1: periodic. 2: runs once."),
            Always("format", FieldType.Text, "The expression or time, as given."),
            Always("description", FieldType.Text, "The schedule in words, in the language of Accept-Language."),
            Always("state", FieldType.Text, "One of scheduled, waiting, running, paused, completed, failed, expired."),
            Always("run_count", FieldType.Integer, "How many runs have ended."),
            Always("fail_count", FieldType.Integer, "How many of them failed."),
            OrNull("next_run_time", FieldType.Text, $"When it runs next; null if nothing is planned. {Time}"),
            Always("callback", FieldType.Object, "The request that it sends.") with { Fields = static () => Callback! },
            Maybe("name", FieldType.Text, "The task's name."),
            Maybe("timezone", FieldType.Text, "The IANA time zone of the format."),
            Maybe("misfire", FieldType.Text, "What happens to missed runs: fire_once, skip or fire_all."),
            Maybe("overlap", FieldType.Text, "What happens if the previous run has not ended: queue, skip or allow."),
            Maybe("deadline", FieldType.Number, "A run is skipped if it cannot start within this number of seconds."),
            Maybe("jitter", FieldType.Number, "Each run is delayed by up to this number of seconds."),
            Maybe("start_at", FieldType.Text, $"The task does not run before this time. {Time}"),
            Maybe("end_at", FieldType.Text, $"The task does not run after this time. {Time}"),
            Maybe("max_runs", FieldType.Integer, "The task is completed after this number of runs."),
            Maybe("alert", FieldType.Boolean, "False if xcron sends no alerts when the task fails."),
            Maybe("queue", FieldType.Text, "The task's queue, unless it is the default queue."),
            Always("retry", FieldType.Object, "When failed runs are retried.") with { Fields = static () => Retry! },
            Map("tags", "For listing."),
            Maybe("paused", FieldType.Boolean, "True while the task is paused."),
            OrNull("last_run", FieldType.Object, "The last run that has ended.") with { Fields = static () => Run },
            Strings("recent", "The outcomes of the last runs: ok, failed or skipped."),
            OrNull("owner", FieldType.Text, "The address of the node that will run it."),
        ])
    {
        Schema = "Task",
    };

    private static readonly FieldTable Callback = new(
        "",
        [
            Always("url", FieldType.Text, "What is called."),
            Always("method", FieldType.Text, "The HTTP method."),
            Maybe("body", FieldType.Object, "The JSON object that is sent."),
            Map("headers", "Extra request headers. Their values are hidden from keys with the role read."),
            Always("timeout", FieldType.Number, "The time limit for one attempt, in seconds."),
        ]);

    private static readonly FieldTable Retry = new(
        "",
        [
            Always("max_attempts", FieldType.Integer, "The highest number of attempts for each run."),
            Always("min_backoff", FieldType.Number, "The wait before the first retry, in seconds."),
            Always("max_backoff", FieldType.Number, "The longest wait, in seconds."),
        ]);

    public static readonly FieldTable Tasks = new(
        "",
        [
            List("tasks", "A page of tasks.", Task),
            OrNull("next_cursor", FieldType.Text, "The parameter cursor of the next page; null at the end."),
            Maybe("complete", FieldType.Boolean, "False if the time was too short to look at all tasks."),
        ]);

    public static readonly FieldTable Runs = new(
        "",
        [
            List("runs", "A page of runs, newest first.", new FieldTable(
                "",
                [
                    Always("task_id", FieldType.Text, "The task's id."),
                    Maybe("name", FieldType.Text, "The task's name."),
                    Always("type", FieldType.Integer, "The task's type, 1 or 2."),
                    Always("url", FieldType.Text, "What is called."),
                    Maybe("queue", FieldType.Text, "The task's queue, unless that is the default one."),
                    .. RunFields,
                    List("earlier_attempts", "In the runs of one task: recent failed attempts, newest first.", Run)
                        with { IsRequired = false },
                ])
            {
                Schema = "Run",
            }),
            OrNull("next_cursor", FieldType.Text, "The parameter cursor of the next page; null at the end."),
        ]);

    public static readonly FieldTable Queue = new(
        "",
        [
            Always("name", FieldType.Text, "The queue's name."),
            OrNull("max_concurrent", FieldType.Integer, "Limit of callbacks at the same time; null: no limit."),
            OrNull("max_per_second", FieldType.Number, "Limit of callbacks per second; null: no limit."),
            Always("paused", FieldType.Boolean, "Whether the queue is paused. Due runs then wait."),
            Always("tasks", FieldType.Integer, "The number of tasks in it, including finished ones."),
            Always("waiting", FieldType.Integer, "The number of due runs that wait for their turn."),
            Always("running", FieldType.Integer, "The number of callbacks in progress."),
            Always("failed", FieldType.Integer, "The number of tasks whose last run failed."),
        ])
    {
        Schema = "Queue",
    };

    public static readonly FieldTable Queues = new("", [List("queues", "All queues, the default one first.", Queue)]);

    public static readonly FieldTable QueueDeleted = new("", [Always("name", FieldType.Text, "The queue's name.")]);

    public static readonly FieldTable RanFailed = new(
        "",
        [
            Always("started", FieldType.Integer, "The number of runs that are repeated now."),
            Always("existing", FieldType.Integer, "The number of runs that had already been repeated."),
            Always("refused", FieldType.Integer, "The number of runs that cannot be repeated."),
            Always("complete", FieldType.Boolean, "False if xcron has forgotten failed runs that may match too."),
            List("errors", "The first ten runs that cannot be repeated.", new FieldTable(
                "",
                [
                    Always("run_id", FieldType.Text, "The failed run."),
                    Always("message", FieldType.Text, "Why it was refused."),
                ])),
        ]);

    public static readonly FieldTable Preview = new(
        "",
        [
            Strings("times", $"The next due times. {Time}"),
            Strings("local_times", "The same times in the local time of the time zone."),
            Always("timezone", FieldType.Text, "The IANA time zone."),
            Always("description", FieldType.Text, "The expression in words."),
        ]);

    public static readonly FieldTable Imported = new(
        "",
        [
            Always("dry_run", FieldType.Boolean, "Whether the lines were only checked."),
            Always("lines", FieldType.Integer, "The number of lines in the request."),
            Always("created", FieldType.Integer, "The number of tasks that were created."),
            Always("unchanged", FieldType.Integer, "The number of tasks that already existed."),
            Always("finished", FieldType.Integer, "The number of finished tasks, which are skipped."),
            Always("failed", FieldType.Integer, "The number of lines that were rejected."),
            List("errors", "The first lines that were rejected.", new FieldTable(
                "",
                [
                    Always("line", FieldType.Integer, "The number of the line, starting at 1."),
                    Always("code", FieldType.Integer, "Why it was refused."),
                    Always("message", FieldType.Text, "What is wrong with it."),
                ])),
        ]);

    public static readonly FieldTable Cluster = new(
        "",
        [
            OrNull("leader", FieldType.Text, "The leader's address; null while there is none."),
            Always("term", FieldType.Integer, "The newest term of Raft that this node knows."),
            Always("self", FieldType.Text, "The id of the node that sent this response."),
            List("members", "All nodes.", new FieldTable(
                "",
                [
                    Always("host", FieldType.Text, "Its address for other nodes."),
                    OrNull("http_host", FieldType.Text, "Its address for clients."),
                    Always("id", FieldType.Text, "Its id."),
                    Always("role", FieldType.Text, "One of leader, follower, candidate and learner."),
                    Always("voter", FieldType.Boolean, "Whether it is a voting member."),
                    OrNull("term", FieldType.Integer, "The newest term that it knows."),
                    OrNull("commit_index", FieldType.Integer, "The last log entry that it knows to be committed."),
                    OrNull("applied_index", FieldType.Integer, "The last log entry that it has applied."),
                    OrNull("lag", FieldType.Integer, "How many log entries it is behind."),
                    Always("shards", FieldType.Integer, "How many of the 256 shards of tasks it owns."),
                    Always("up", FieldType.Boolean, "Whether the node is reachable."),
                    OrNull("since", FieldType.Text, $"When it went up or down. {Time}"),
                    OrNull("version", FieldType.Text, "Its version of xcron."),
                    OrNull("clock_offset", FieldType.Number, "How far its clock is ahead of this one's, in seconds."),
                    OrNull("clock_offset_error", FieldType.Number, "The possible error of clock_offset, in seconds."),
                    OrNull("machine", FieldType.Object, "Its machine.") with { Fields = static () => Machine! },
                ])
            {
                Schema = "Member",
            }),
        ]);

    private static readonly FieldTable Machine = new(
        "",
        [
            Always("cpu", FieldType.Number, "The busy share of all cores, 0 to 1."),
            Always("memory_total", FieldType.Integer, "Memory in bytes."),
            Always("memory_available", FieldType.Integer, "Available memory in bytes."),
            Always("disk_total", FieldType.Integer, "The size of the disk with the data, in bytes."),
            Always("disk_free", FieldType.Integer, "Free space on that disk, in bytes."),
            Always("load", FieldType.Number, "Load average over one minute."),
            Always("process_memory", FieldType.Integer, "Memory of the process in bytes."),
        ]);

    public static readonly FieldTable MemberChanged = new(
        "", [Always("host", FieldType.Text, "The address of the member that was changed.")]);

    public static readonly FieldTable Stats = new(
        "",
        [
            Counts("tasks", "The number of tasks in each state, and of all tasks ever created and deleted.",
                "scheduled", "running", "paused", "completed", "failed", "expired", "created", "deleted"),
            Counts("runs", "The number of ended runs with each outcome, and the number of repeated attempts.",
                "ok", "failed", "skipped", "retries", "reclaims"),
            Always("failing", FieldType.Object, "Tasks whose last run failed.") with { Fields = static () => Failing! },
            OrNull("rates", FieldType.Object, "Rates per second.") with { Fields = static () => Rates! },
            Always("node", FieldType.Text, "The address of the node that sent this response."),
            OrNull("leader", FieldType.Text, "The leader's address; null while there is none."),
            Always("term", FieldType.Integer, "The newest term of Raft that this node knows."),
            Always("members", FieldType.Integer, "The number of nodes."),
            Always("uptime", FieldType.Integer, "How long this node has been up, in seconds."),
            Always("version", FieldType.Text, "Its version of xcron."),
        ]);

    private static readonly FieldTable Failing = new(
        "",
        [
            Always("tasks", FieldType.Integer, "How many there are."),
            OrNull("since", FieldType.Text, $"Since when at least one task has been failing. {Time}"),
        ]);

    private static readonly FieldTable Rates = new(
        "",
        [
            Always("seconds", FieldType.Number, "The period over which the rates were measured, in seconds."),
            .. Array.ConvertAll<string, Field>(
                ["created", "deleted", "ok", "failed", "skipped", "retries"],
                static name => Always(name, FieldType.Number, $"Those of {name}.")),
        ]);

    public static readonly FieldTable Timeline = new(
        "",
        [
            Always("now", FieldType.Text, $"The time on the node's clock. {Time}"),
            List("steps", "The runs in each step. Numbers that are 0 are left out.", new FieldTable(
                "",
                [
                    Always("time", FieldType.Text, $"The start of the step. {Time}"),
                    Maybe("ok", FieldType.Integer, "Runs that succeeded."),
                    Maybe("failed", FieldType.Integer, "Runs that failed."),
                    Maybe("skipped", FieldType.Integer, "Runs that were skipped."),
                    Maybe("running", FieldType.Integer, "Runs in progress."),
                    Maybe("late", FieldType.Integer, "Runs that started late, or are overdue."),
                    Maybe("overdue", FieldType.Integer, "Late runs that have not started yet."),
                    Maybe("due", FieldType.Integer, "Future runs."),
                ])),
            Maybe("complete", FieldType.Boolean, "False if the future runs of some tasks are not counted yet."),
        ]);

    public static readonly FieldTable Targets = new(
        "",
        [
            List("targets", "The services that were called recently, slowest first.", new FieldTable(
                "",
                [
                    Always("target", FieldType.Text, "Scheme, host and port."),
                    Always("runs", FieldType.Integer, "The number of runs."),
                    Always("failed", FieldType.Integer, "How many of them failed."),
                    Always("p50", FieldType.Number, "The median duration, in seconds."),
                    Always("p99", FieldType.Number, "The 99th percentile of the duration, in seconds."),
                    OrNull("last_error", FieldType.Text, "Why the last one failed."),
                    OrNull("failing_since", FieldType.Text, $"Since when all runs have failed. {Time}"),
                ])),
        ]);

    private static readonly Field[] TestFields =
    [
        Always("status", FieldType.Text, "Either ok or failed."),
        OrNull("http_status", FieldType.Integer, "The HTTP status of the response."),
        OrNull("error", FieldType.Text, "Why it failed."),
        Always("duration", FieldType.Number, "The duration in seconds."),
        OrNull("answer", FieldType.Text, "The beginning of the response body, if it is text."),
    ];

    public static readonly FieldTable TestedCallback = new("", TestFields);

    public static readonly FieldTable TestedAlerts = new(
        "",
        [
            List("results", "One for each address.", new FieldTable(
                "", [Always("address", FieldType.Text, "The address, without secrets."), .. TestFields])),
        ]);

    public static readonly FieldTable Alerts = new(
        "",
        [
            Strings("addresses", "The addresses to which alerts are sent, without secrets."),
            List("incidents", "The current incidents, newest first.", new FieldTable(
                "",
                [
                    Always("kind", FieldType.Text, "The kind of incident, such as task_failing."),
                    OrNull("name", FieldType.Text, "The name of the task or node."),
                    Always("since", FieldType.Text, $"When it began. {Time}"),
                    OrNull("detail", FieldType.Text, "The error or a number."),
                    Maybe("task_id", FieldType.Text, "The id of the failing task."),
                    Maybe("run_id", FieldType.Text, "The last run that failed."),
                    Maybe("failed_runs", FieldType.Integer, "The number of runs that have failed since then."),
                ])),
            Always("more", FieldType.Integer, "The number of incidents that are not in this list."),
            List("messages", "The last messages, newest first.", new FieldTable(
                "",
                [
                    Always("time", FieldType.Text, $"When it was sent. {Time}"),
                    OrNull("address", FieldType.Text, "The address; null if it is no longer configured."),
                    Always("title", FieldType.Text, "The first line of the message."),
                    Always("status", FieldType.Text, "Either ok or failed."),
                    OrNull("error", FieldType.Text, "Why it failed."),
                ])),
        ]);

    public static readonly FieldTable WhoAmI = new(
        "",
        [
            Always("role", FieldType.Text, "The role of the key: none, read, write or admin."),
            Always("keys", FieldType.Boolean, "Whether the cluster requires API keys."),
        ]);

    /// <summary>The tables that are named components of the document.</summary>
    public static IEnumerable<FieldTable> Named => [Task, Queue, Runs.Fields[0].Fields!(), Cluster.Fields[3].Fields!()];

    private static Field Always(string name, FieldType type, string doc) =>
        new(name, type, "") { Doc = doc, IsRequired = true };

    private static Field Maybe(string name, FieldType type, string doc) => new(name, type, "") { Doc = doc };

    private static Field OrNull(string name, FieldType type, string doc, bool isAlways = true) =>
        new(name, type, "") { Doc = doc, IsRequired = isAlways, IsNullable = true };

    private static Field List(string name, string doc, FieldTable elements) =>
        Always(name, FieldType.Array, doc) with { Fields = () => elements };

    private static Field Strings(string name, string doc) =>
        Always(name, FieldType.Array, doc) with { ValueType = FieldType.Text };

    private static Field Map(string name, string doc) =>
        Maybe(name, FieldType.Object, doc) with { ValueType = FieldType.Text };

    private static Field Counts(string name, string doc, params string[] counts)
    {
        var fields = new FieldTable(
            "", Array.ConvertAll(counts, static count => Always(count, FieldType.Integer, $"Those of {count}.")));
        return Always(name, FieldType.Object, doc) with { Fields = () => fields };
    }
}
