using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;
using static XCron.Daemon.Contract.Json.GuessedValue;

namespace XCron.Daemon.Contract.Json;

/// <summary>
/// The words that people try as fields and query parameters: those of Cloud Tasks, QStash, Dkron, xxl-job, Hangfire,
/// BullMQ, Kubernetes and Quartz, and plain guesses. None is accepted. They only choose the advice of a refusal.
/// </summary>
internal static class FieldSuggestions
{
    /// <summary>
    /// A row counts only for calls that have its target. A word such as "retry.delay" counts only in that object.
    /// </summary>
    public static readonly FieldSuggestion[] All =
    [
        // When a task runs.
        new("cron crontab cron_expression cron_expr cron_schedule cron_spec expression expr schedule schedule_conf "
            + "schedule_expression job_cron pattern repeat recurrence spec trigger when", "format", AsSchedule),
        new("run_at at time date datetime timestamp schedule_time scheduled_time scheduled_at schedule_at execute_at "
            + "enqueue_at fire_at send_at process_at trigger_at due due_at due_time eta not_before", "format", AsTime),
        new("delay in after run_in countdown wait", "format", AsDelay) { Expected = GuessRefusals.DelayWithUnit },
        new("every interval period frequency repeat_interval repeat_every fixed_rate", "format", AsInterval)
        {
            Expected = GuessRefusals.IntervalWithUnit,
        },
        new("parent_job parent depends_on after", "format", AsPredecessor) { Expected = GuessRefusals.AfterName },
        new("child_job_id dependent_jobs", "format", Hidden) { Expected = GuessRefusals.AfterName },
        new("tz zone time_zone_id cron_tz", "timezone", Same),
        new("start start_date start_time starts_at", "start_at", Same),
        new("end end_date end_time ends_at stop_at until expires_at", "end_at", Same),
        new("limit times max_executions", "max_runs", Same),
        new("repeat_count", "max_runs", OneMore),
        new("starting_deadline ttl", "deadline", AsDuration),
        new("concurrency concurrency_policy executor_block_strategy", "overlap", AsChoice),
        new("misfire_strategy misfire_policy misfire_instruction misfire_handling catch_up", "misfire", AsChoice),
        new("suspend suspended disabled pause is_paused", "paused", Same),
        new("enabled active", "paused", Opposite),
        new("suspend suspended disabled enabled active state status", "rewind", GuessRefusals.UsePause),

        // What it sends.
        new("url uri endpoint destination target target_url webhook webhook_url callback_url", "callback.url", Same),
        new("http http_request http_target request target webhook executor_config", "callback", Hidden),
        new("http_method verb", "callback.method", Same),
        new("body payload data json args params input executor_param job_data job_data_map", "callback.body", Hidden),
        new("payload data json args params", "body", Hidden),
        new("header http_headers content_type", "callback.headers", Hidden),
        new("timeout dispatch_deadline attempt_deadline active_deadline request_timeout", "callback.timeout",
            AsDuration),
        new("executor_timeout", "callback.timeout", Same),
        new("expect_code expected_status success_codes", "callback", GuessRefusals.Every2xxSucceeds),
        new("auth authorization token oidc_token oauth_token", "callback", GuessRefusals.CredentialsAreHeaders),

        // Retries.
        new("retries max_retries max_retry retry_count retry_limit backoff_limit executor_fail_retry_count retry.limit "
            + "retry.count retry.times retry.max", "retry.max_attempts", OneMore)
        {
            Reason = GuessRefusals.CountsFirstAttempt,
        },
        new("attempts tries max_tries maximum_attempts", "retry.max_attempts", Same),
        new("backoff retry_delay retry_interval min_backoff_duration retry.delay retry.interval retry.wait "
            + "retry.initial_interval", "retry.min_backoff", AsDuration),
        new("max_backoff_duration retry.max_delay retry.max_interval", "retry.max_backoff", AsDuration),
        new("retry_for max_retry_duration retry.duration", "retry.for", AsDuration),
        new("retry_config retry_policy retry_options", "retry", Hidden),
        new("heartbeat_timeout heartbeat_interval", "async.heartbeat", AsDuration),

        // Names.
        new("id job_id task job", "task_id", Same),
        new("id run execution_id", "run_id", Same),
        new("id task_id job_id task job key job_key job_name task_name schedule_id recurring_job_id deduplication_id "
            + "idempotency_key queue queue_name calendar calendar_name", "name", Same),
        new("description desc display_name job_desc label", "title", Same),
        new("labels metadata annotations owner author group job_group namespace", "tags", Hidden),
        new("queue_name", "queue", Same),
        new("calendar_name", "calendar", Same),
        new("successful_jobs_history_limit failed_jobs_history_limit history_limit", "keep_runs", Same),
        new("jobs job task schedules crons items", "tasks", Hidden),
        new("defaults default default_args common", "tasks", GuessRefusals.NoDefaults),

        // What a task does not have.
        new("priority lifo", "callback", GuessRefusals.NoPriorities),
        new("command cmd script shell exec executor executor_handler handler function class job_class job_template "
            + "image glue_type glue_source", "callback", GuessRefusals.NoCommands),
        new("concurrency max_concurrent max_per_second parallelism rate rate_limit flow_control", "callback",
            GuessRefusals.LimitsAreInQueues),
        new("alarm_email owner_email email notify failure_callback on_failure", "callback",
            GuessRefusals.AlertsAreInSettings),
        new("api_version kind schedule_type executor_route_strategy remove_on_complete remove_on_fail max_doublings "
            + "retry.multiplier retry.factor retry.type retry.strategy", "callback", GuessRefusals.NotNeeded),

        // Queues and calendars.
        new("concurrency max_concurrency parallelism workers max_concurrent_dispatches", "max_concurrent", Same),
        new("max_dispatches_per_second rate_per_second per_second rps qps", "max_per_second", Same),
        new("rate rate_limit limiter max_per_minute", "max_per_second", Hidden),
        new("priority", "max_concurrent", GuessRefusals.NoPriorities),
        new("retry retries retry_config", "max_concurrent", GuessRefusals.RetriesAreInTasks),
        new("holidays days_off dates exclude", "off", Hidden),

        // Lists.
        new("page page_number page_token offset skip start next next_cursor", "cursor", GuessRefusals.UseCursor),
        new("size page_size per_page count max max_results top", "limit", Same),
        new("limit n", "count", Same),
        new("status", "state", Same),
        new("state result", "status", Same),
        new("prefix name", "name_prefix", Same),
        new("search query keyword filter", "q", Same),
        new("sort sort_by order_by", "order", Same),
        new("tags label labels", "tag", Hidden),
        new("from start start_time after", "since", Same),
        new("to end end_time before", "until", Same),
    ];

    /// <summary>Objects that other schedulers put around fields which xcron has at the top.</summary>
    private static readonly string[] Wrappers =
        ["task", "job", "spec", "opts", "options", "config", "repeat", "schedule", "trigger", "ratelimits"];

    private static readonly (string Ending, string Unit)[] Units =
    [
        ("milliseconds", "ms"), ("millis", "ms"), ("ms", "ms"), ("seconds", "s"), ("secs", "s"), ("sec", "s"),
        ("minutes", "m"), ("hours", "h"),
    ];

    private static readonly ILookup<string, FieldSuggestion> ByWord = All
        .SelectMany(static guess => guess.Words.Split(' '), static (guess, word) => (Word: Plain(word), Guess: guess))
        .ToLookup(static pair => pair.Word, static pair => pair.Guess);

    public static IEnumerable<string> Words => ByWord.Select(static rows => rows.Key);

    /// <summary>A name without its style, so that maxRetries, max-retries and Upstash-Max-Retries are equal.</summary>
    public static string Plain(string name)
    {
        const string Vendor = "upstash";
        var plain = string.Concat(name.Where(static letter => letter is not ('_' or '-' or ' '))).ToLowerInvariant();
        return plain.StartsWith(Vendor, StringComparison.Ordinal) ? plain[Vendor.Length..] : plain;
    }

    public static IEnumerable<FieldSuggestion> Of(string plainWord) => ByWord[plainWord];

    public static bool IsWrapper(string plainWord) => Wrappers.Contains(plainWord);

    /// <summary>Splits "timeoutms" into "timeout" and "ms". Null if the word ends with no unit.</summary>
    public static (string Word, string Unit)? WithoutUnit(string plainWord)
    {
        foreach (var (ending, unit) in Units)
        {
            if (plainWord.Length > ending.Length && plainWord.EndsWith(ending, StringComparison.Ordinal))
                return (plainWord[..^ending.Length], unit);
        }

        return null;
    }
}

/// <summary>A row of <see cref="FieldSuggestions"/>.</summary>
/// <param name="Words">With spaces between them.</param>
/// <param name="Target">The path of the right field.</param>
/// <param name="Convert">Gives the value for that field.</param>
internal sealed record FieldSuggestion(string Words, string Target, Func<GuessedValue, Field, string?> Convert)
{
    /// <summary>For words that have no field. The advice holds for the calls that have the target.</summary>
    public FieldSuggestion(string words, string target, Wording advice)
        : this(words, target, Hidden) => Advice = advice;

    public Wording? Advice { get; }

    /// <summary>What to write if the value cannot be converted. By default, all that the target takes.</summary>
    public Wording? Expected { get; init; }

    /// <summary>Why the value differs from the one that was given.</summary>
    public Wording? Reason { get; init; }
}
