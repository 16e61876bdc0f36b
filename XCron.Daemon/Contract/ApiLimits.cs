namespace XCron.Daemon.Contract;

/// <summary>The limits of requests that clients must know in order to split their work.</summary>
internal static class ApiLimits
{
    /// <summary>The largest command. It has room for the largest task that a request can make, and its runs.</summary>
    public const int MaxEntryBytes = 8 * 1024 * 1024;

    /// <summary>A client says in this header who uses it. A longer name is cut.</summary>
    public const string UserHeader = "X-Xcron-User";

    public const int MaxUserCharacters = 64;

    public const int MaxNoteCharacters = 200;

    /// <summary>What a log entry needs beside its command, for the author.</summary>
    public const int MaxAuthorBytes = 2048;

    /// <summary>In task_ids and in run_ids of changeTasks.</summary>
    public const int MaxTaskIds = 100_000;

    /// <summary>How many tasks a response of changeTasks names.</summary>
    public const int MaxShownTasks = 20;

    /// <summary>How many errors of a request or a file are explained.</summary>
    public const int MaxShownErrors = 100;

    /// <summary>In one apply.</summary>
    public const int MaxApplyTasks = 2000;

    /// <summary>The request of an apply.</summary>
    public const int MaxApplyBytes = 4 * 1024 * 1024;
}
