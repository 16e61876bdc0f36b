using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace XCron.Client;

/// <summary>
/// Declares the set of this application in the background, and then compares the cluster with it now and then.
/// </summary>
/// <remarks>
/// A set that was accepted is not applied again. Otherwise the two versions of a rolling deployment would undo each
/// other's schedules for as long as both run, and no change by an operator would last. Differences are only shown.
/// </remarks>
internal sealed class Declaration(
    IServiceProvider services, IOptions<XCronOptions> options, TimeProvider time, ILogger<Declaration> log)
    : IHostedLifecycleService, IHealthCheck, IDisposable
{
    private static readonly TimeSpan MinBackoff = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan RefusalPause = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan ComparisonPause = TimeSpan.FromMinutes(5);

    private readonly CancellationTokenSource _stopping = new();
    private Task _loop = Task.CompletedTask;

    /// <summary>The loop writes it, and health checks read it.</summary>
    private volatile State _state = new(HealthStatus.Healthy, "This application declares no tasks.");

    /// <summary>What was accepted: the set, or its form for older servers. Only the loop uses it.</summary>
    private XCronTaskSet? _accepted;

    public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken)
    {
        var (status, text) = _state;
        return Task.FromResult(new HealthCheckResult(status, text));
    }

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>The application listens by now, so a task that is due at once finds its handler.</summary>
    public Task StartedAsync(CancellationToken cancellationToken)
    {
        if (ReadSet() is { } set)
        {
            _state = new State(HealthStatus.Degraded, $"The set {set.Name} is pending.");
            _loop = LoopAsync(services.GetRequiredService<IXCronClient>(), set, _stopping.Token);
        }

        return Task.CompletedTask;
    }

    public Task StoppingAsync(CancellationToken cancellationToken) =>
        _stopping.IsCancellationRequested ? Task.CompletedTask : _stopping.CancelAsync();

    public async Task StopAsync(CancellationToken cancellationToken) =>
        await _loop.WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public void Dispose()
    {
        // The container disposes this service twice, because it has two registrations.
        if (!_stopping.IsCancellationRequested)
            _stopping.Cancel();
        _stopping.Dispose();
    }

    /// <summary>A server of 0.5 refuses must_report only together with ok_status, or without a timeout.</summary>
    private static bool IsTooNew(XCronTaskSet set, XCronException refusal) =>
        refusal.Reason == "upgrade_pending"
        || (refusal.Fields.Contains("async.must_report") && set.Tasks.All(static task =>
            task.Options is { MustReport: not true } or { OkStatus: null, JobTimeout: not null }));

    /// <summary>Returns null if the application declares nothing.</summary>
    private XCronTaskSet? ReadSet()
    {
        var (settings, jobs) = (options.Value, services.GetRequiredService<JobCatalog>());
        var own = services.GetService<OwnSet>()?.Set;
        XCronTask[] tasks = [.. jobs.Tasks, .. own?.Tasks.Select(jobs.Resolve) ?? []];
        if (own is null && settings.Set is null && tasks.Length == 0)
            return null;
        if (settings.CallbackUrl is null && Array.Find(tasks, static task => task.Path.StartsWith('/')) is { } local)
        {
            throw new InvalidOperationException(
                $"{local.Name} calls this application and XCron:CallbackUrl is not set; must be the URL at which xcron "
                + "reaches it, such as http://shop:8080");
        }

        var set = own ?? new XCronTaskSet
        {
            Name = settings.Set ?? string.Concat(services.GetRequiredService<IHostEnvironment>().ApplicationName
                .Select(static character => XCronTask.IsOfName(character) ? character : '-')),
        };
        if ((settings.Set ?? set.Name) != set.Name)
        {
            throw new InvalidOperationException(
                $"XCron:Set is '{settings.Set}'; must be left out, or be '{set.Name}' as in DeclareXCron.");
        }

        return set with { Tasks = tasks, Prune = set.Prune || settings.Prune, Adopt = set.Adopt || settings.Adopt };
    }

    private async Task LoopAsync(IXCronClient client, XCronTaskSet set, CancellationToken stop)
    {
        var backoff = MinBackoff;
        while (!stop.IsCancellationRequested)
        {
            TimeSpan pause;
            try
            {
                var isFresh = !ReferenceEquals(_accepted, set) && await TryApplyAsync(client, set, stop);
                Show(await CompareAsync(client, set, isFresh, stop));
                (pause, backoff) = (ComparisonPause, MinBackoff);
            }
            catch (Exception failure)
            {
                // The application's own HTTP handlers can throw anything.
                if (stop.IsCancellationRequested)
                    return;
                var isRefusal = failure is XCronException { IsPassing: false, Code: not null };
                var (status, what) =
                    _accepted is not null ? (HealthStatus.Degraded, "is declared, but cannot be checked now")
                    : isRefusal ? (HealthStatus.Unhealthy, "was refused")
                    : (HealthStatus.Degraded, "is pending");
                Show(new State(status, $"The set {set.Name} {what}: {failure.Message}"));
                pause = isRefusal ? RefusalPause : backoff;
                backoff = backoff < MaxBackoff / 2 ? backoff * 2 : MaxBackoff;
            }

            await Task.Delay(pause, time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <returns>False if the servers are still older, and have their form of the set already.</returns>
    private async Task<bool> TryApplyAsync(IXCronClient client, XCronTaskSet set, CancellationToken stop)
    {
        try
        {
            await client.ApplyAsync(set, note: null, stop);
            _accepted = set;
        }
        catch (XCronException refusal) when (IsTooNew(set, refusal))
        {
            if (_accepted is not null)
                return false;
            var older = set with
            {
                Tasks =
                [
                    .. set.Tasks.Where(static task => task.Schedule != XCronTask.ManualSchedule)
                        .Select(static task => task.WithoutMustReport()),
                ],
            };
            await client.ApplyAsync(older, note: null, stop);
            _accepted = older;
        }

        return true;
    }

    private async Task<State> CompareAsync(IXCronClient client, XCronTaskSet set, bool isFresh, CancellationToken stop)
    {
        var accepted = _accepted!;
        List<string> notes = [];
        if (!ReferenceEquals(accepted, set))
            notes.Add("Until all servers have 0.5, it is declared without must_report and without its manual tasks.");

        var leftovers = await client.ListAsync(new() { Set = set.Name }, stop)
            .Select(static task => task.Name ?? task.Id)
            .Except(accepted.Tasks.Select(static task => task.Name).ToAsyncEnumerable()).ToListAsync(stop);
        if (leftovers.Count > 0)
        {
            notes.Add(
                "It still has tasks that this code does not declare. Unless a newer version "
                + $"of the application declares them, delete them: xcron delete {ApiValues.ListOf(leftovers, " ")}");
        }

        var plan = accepted with { DryRun = true, Prune = false, IsQuiet = true };
        if (!isFresh && (await client.ApplyAsync(plan, note: null, stop)).Changes is { Count: > 0 } changes)
        {
            var items = changes.Select(static change =>
                $"{change.Name} ({(change.Action == "create" ? "missing" : string.Join(", ", change.Fields))})");
            notes.Insert(
                0,
                $"Since then, a person, a restore or another version has changed {ApiValues.ListOf(items, ", ")}. "
                + "To declare the set again, restart an instance.");
        }

        return new State(
            notes.Count == 0 ? HealthStatus.Healthy : HealthStatus.Degraded,
            string.Join(' ', notes.Prepend($"The set {set.Name} is declared.")));
    }

    private void Show(State state)
    {
        var level = state.Status switch
        {
            HealthStatus.Healthy => LogLevel.Information,
            HealthStatus.Degraded => LogLevel.Warning,
            _ => LogLevel.Error,
        };
        if (state != _state)
            log.DeclarationChanged(level, state.Text);
        _state = state;
    }

    /// <summary>The set from <see cref="XCronServices.DeclareXCron"/>.</summary>
    public sealed record OwnSet(XCronTaskSet Set);

    private sealed record State(HealthStatus Status, string Text);
}
