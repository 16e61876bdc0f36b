namespace XCron.Daemon.Contract;

/// <summary>The limits of requests that clients must know in order to split their work.</summary>
internal static class ApiLimits
{
    /// <summary>In task_ids of changeTasks.</summary>
    public const int MaxTaskIds = 1000;

    /// <summary>In one apply.</summary>
    public const int MaxApplyTasks = 2000;
}
