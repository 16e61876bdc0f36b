using XCron.Daemon.Text;
using XCron.Daemon.Text.Errors;

namespace XCron.Daemon.StatusMessages;

/// <summary>The words for an attempt that has lost contact with its service: the likely cause, and its mend.</summary>
internal static class LostContactMessages
{
    /// <summary>What has ended the attempt: a gateway or the timeout. Null if the error is of another kind.</summary>
    public static string? LimitOf(string? error) =>
        StoredErrors.Find(error, RunErrors.LostContact) is [_, _] ? "gateway"
        : StoredErrors.Is(error, RunErrors.Timeout) ? "timeout"
        : null;

    /// <summary>Null if the error is of another kind.</summary>
    public static Wording? Of(string? error)
    {
        if (StoredErrors.Find(error, RunErrors.LostContact) is [_, var seconds])
        {
            var hasStatus = StoredErrors.Is(error, RunErrors.HttpStatus);
            return new(
                $"{(hasStatus ? "A" : "Perhaps a")} gateway gave up after {seconds} s, and the job may still be "
                    + "running. If the service is up, raise the gateway's timeout, or use a long job.",
                $"{(hasStatus ? "" : "可能是")}网关在 {seconds} 秒后放弃了等待，作业可能仍在执行。"
                    + "如果服务正常，请调大网关的超时时间，或改用长任务。");
        }

        if (StoredErrors.Is(error, RunErrors.Timeout))
        {
            return new(
                "The job may still be running. If it needs more time, raise callback.timeout, or use a long job.",
                "作业可能仍在执行。如果它需要更多时间，请调大 callback.timeout，或改用长任务。");
        }

        return null;
    }
}
