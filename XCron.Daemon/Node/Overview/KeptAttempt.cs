using XCron.Daemon.State;
using XCron.Daemon.State.Runs;

namespace XCron.Daemon.Node.Overview;

/// <summary>A failed attempt after which its run went on.</summary>
/// <param name="Url">What it has called, as in <see cref="TaskRun.Url"/>.</param>
internal readonly record struct KeptAttempt(TaskId Task, FinishedRun Attempt, string Url);
