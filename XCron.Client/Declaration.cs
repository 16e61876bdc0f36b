using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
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
/// A set that was accepted is applied again only when <see cref="ServingVersion"/> allows it. Otherwise the versions of
/// a rolling deployment would undo each other's schedules, and no change by an operator would last.
///
/// A test callback that fails makes it degraded, and never unhealthy. Many load balancers ask all health checks, and
/// would never send the callback to an instance that is waiting for it. So does a rename that is unclear: that depends
/// on the stored tasks, so the same code can be right in one cluster and refused in the next.
/// </remarks>
internal sealed class Declaration(
    IServiceProvider services, IOptions<XCronOptions> options, TimeProvider time, ILogger<Declaration> log)
    : IHostedLifecycleService, IDisposable
{
    private const string TestServer = "Microsoft.AspNetCore.TestHost.TestServer";

    /// <summary>While all is well, only so many comparisons are followed by a test callback.</summary>
    private const int LooksForOneTest = 15;

    private static readonly TimeSpan MinBackoff = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan RefusalPause = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan ComparisonPause = TimeSpan.FromSeconds(20);

    private readonly CancellationTokenSource _stopping = new();
    private Task _loop = Task.CompletedTask;

    /// <summary>The loop writes it, and health checks read it.</summary>
    private volatile State _state = new(HealthStatus.Healthy, "This application declares no tasks.");

    // Only the loop uses these.
    private bool _isAccepted;
    private bool _owesPrune;
    private bool _listens;
    private int _calmLooks;
    private CallbackCheck? _check;
    private ServingVersion? _version;

    /// <summary>Empty if the application declares nothing.</summary>
    public string SetName { get; private set; } = "";

    public string? Fingerprint => _check?.Fingerprint;

    public HealthCheckResult Health
    {
        get
        {
            var (status, text, _) = _state;
            return new HealthCheckResult(status, text);
        }
    }

    /// <summary>The name of the application's set, also if it declares nothing.</summary>
    public static string ApplicationOf(IServiceProvider services, XCronOptions settings) =>
        settings.Set ?? services.GetService<OwnSet>()?.Set.Name ?? string.Concat(
            (services.GetService<IHostEnvironment>()?.ApplicationName ?? "")
            .Select(static character => XCronTask.IsOfName(character) ? character : '-'));

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>The application listens by now, so a task that is due at once finds its handler.</summary>
    public Task StartedAsync(CancellationToken cancellationToken)
    {
        var server = services.GetService<IServer>();
        var addresses = server?.Features.Get<IServerAddressesFeature>()?.Addresses ?? [];
        if (!options.Value.Enabled)
        {
            services.GetRequiredService<LocalCalls>().Announce(addresses);
            _state = new State(HealthStatus.Healthy, "xcron is switched off.");
            return Task.CompletedTask;
        }

        if (ReadSet() is not { } set)
            return Task.CompletedTask;

        // A test with an in-memory server must pass without a cluster, and stay healthy.
        var client = services.GetRequiredService<IXCronClient>();
        if (client is XCronClient && server?.GetType().FullName == TestServer)
        {
            Show(new(HealthStatus.Healthy, $"The set {set.Name} is not declared, because no web server listens."));
            return Task.CompletedTask;
        }

        if (client is XCronClient)
            PrepareCheck(set);
        (SetName, _listens) = (set.Name, addresses.Count > 0);
        _state = new State(HealthStatus.Degraded, $"The set {set.Name} is pending.");
        _loop = LoopAsync(client, set, _stopping.Token);
        return Task.CompletedTask;
    }

    public Task StoppingAsync(CancellationToken cancellationToken) => _stopping.CancelAsync();

    public async Task StopAsync(CancellationToken cancellationToken) =>
        await _loop.WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>The source is not disposed, because a host can stop a service after it has disposed it.</summary>
    public void Dispose() => _stopping.Cancel();

    /// <summary>Instances that start together can collide, which is no fault of the set.</summary>
    private static bool IsRefusal(Exception failure) => failure is XCronException
    {
        IsPassing: false, Code: not null, Reason: not ("concurrent_change" or "internal_error"),
    };

    private static TimeSpan Doubled(TimeSpan backoff) => backoff < MaxBackoff / 2 ? backoff * 2 : MaxBackoff;

    private static string Describe(List<XCronStoredTask> elsewhere) =>
        $"{ApiValues.ListOf(elsewhere.Select(static task => task.Name!), ", ")} "
        + $"{(elsewhere.Count == 1 ? "calls" : "call")} another address, such as "
        + $"{new Uri(elsewhere[0].Url).Authority}.";

    /// <summary>Returns what an apply would create or update. Leftovers are reported apart.</summary>
    private async Task<IReadOnlyList<XCronChange>> PlanAsync(
        IXCronClient client, XCronTaskSet set, CancellationToken stop)
    {
        var plan = await ApplyAsync(client, set with { DryRun = true, IsQuiet = true }, stop);
        return [.. plan.Changes.Where(static change => change.Action != "delete")];
    }

    /// <summary>A leftover that cannot be deleted, as while its job is at work, holds back no other task.</summary>
    private async Task<XCronApplied> ApplyAsync(IXCronClient client, XCronTaskSet set, CancellationToken stop)
    {
        var note = set.DryRun ? null : _version?.Note;
        try
        {
            return await client.ApplyAsync(set, note, stop);
        }
        catch (XCronException refusal) when (set.Prune && refusal.Code == Servers.Conflict && IsRefusal(refusal))
        {
            var applied = await client.ApplyAsync(set with { Prune = false }, note, stop);
            _owesPrune |= !set.DryRun;
            return applied;
        }
    }

    private void PrepareCheck(XCronTaskSet set)
    {
        var (servers, jobs) = (services.GetRequiredService<Servers>(), services.GetRequiredService<JobCatalog>());
        if (options.Value.CallbackUrl is { } url && jobs.Prefixes.Count > 0)
        {
            var sorted = set with { Tasks = [.. set.Tasks.OrderBy(static task => task.Name, StringComparer.Ordinal)] };
            var declaration = services.GetRequiredService<TaskFields>().ToApply(sorted);
            if (new CallbackCheck(servers, url, jobs.Prefixes, set, declaration) is { IsPossible: true } check)
                (_check, _version) = (check, new ServingVersion(servers, check, set.Name));
        }

        if (_check is null)
            log.DeclaresUnchecked(set.Name);
    }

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

        var set = own ?? new XCronTaskSet { Name = ApplicationOf(services, settings) };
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
                Show(await LookAsync(client, set, stop));
                (pause, backoff) = _state.AwaitsCallback ? (backoff, Doubled(backoff)) : (ComparisonPause, MinBackoff);
            }
            catch (Exception failure)
            {
                // The application's own HTTP handlers can throw anything.
                if (stop.IsCancellationRequested)
                    return;
                var isRefusal = IsRefusal(failure);
                var (status, what) =
                    _isAccepted ? (HealthStatus.Degraded, "is declared, but a later call has failed")
                    : isRefusal ? (HealthStatus.Unhealthy, "was refused")
                    : (HealthStatus.Degraded, "is pending");
                Show(new State(status, $"The set {set.Name} {what}: {failure.Message}"));
                pause = isRefusal ? RefusalPause : backoff;
                backoff = Doubled(backoff);
            }

            await Task.Delay(pause, time, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <summary>Applies the set until it is accepted. From then on, returns what somebody has changed.</summary>
    private async Task<IReadOnlyList<XCronChange>> DeclareAsync(
        IXCronClient client, XCronTaskSet set, CancellationToken stop)
    {
        if (_isAccepted)
            return await PlanAsync(client, set, stop);
        await ApplyAsync(client, set, stop);
        _isAccepted = true;
        return [];
    }

    /// <summary>Says why this instance may not declare its set yet. Returns null if it may.</summary>
    private async Task<string?> FindObstacleAsync(IXCronClient client, XCronTaskSet set, CancellationToken stop)
    {
        if (_version is null)
            return null;

        // A new set harms nothing, and xcron alerts about its jobs if their callbacks never arrive.
        var stored = await ListAsync(client, set, stop);
        if ((stored.Count == 0 && _listens) || await _version.FindObstacleAsync(stop) is not { } why)
            return null;

        // A wrong set must show before the instance gets any traffic.
        await PlanAsync(client, set, stop);
        var moved = _check!.FindElsewhere(stored) is [_, ..] elsewhere ? $"{Describe(elsewhere)} " : "";
        return $"{moved}This instance changes the set only when callbacks reach it. {why}";
    }

    /// <summary>The first request may schedule a task that needs a new queue. Such items belong to no set.</summary>
    private async Task AddNewItemsAsync(IXCronClient client, XCronTaskSet set, CancellationToken stop)
    {
        if (!_listens || set.Queues.Count + set.Calendars.Count == 0)
            return;

        var items = set with { Tasks = [], Prune = false };
        var plan = await PlanAsync(client, items, stop);
        var additions = items with
        {
            Queues = [.. set.Queues.Where(queue => IsNew("queue", queue.Name))],
            Calendars = [.. set.Calendars.Where(calendar => IsNew("calendar", calendar.Name))],
        };
        if (additions.Queues.Count + additions.Calendars.Count > 0)
            await client.ApplyAsync(additions, note: null, stop);

        bool IsNew(string kind, string name) =>
            plan.Any(one => (one.Action, one.Kind, one.Name) == ("create", kind, name));
    }

    private async Task<State> LookAsync(IXCronClient client, XCronTaskSet set, CancellationToken stop)
    {
        State undeclared;
        try
        {
            if (_isAccepted || await FindObstacleAsync(client, set, stop) is not { } obstacle)
                return await CompareAsync(client, set, stop);
            undeclared = Undeclared(obstacle) with { AwaitsCallback = true };
        }
        catch (XCronException unclear) when (!_isAccepted && unclear.Reason == "rename_unclear")
        {
            undeclared = Undeclared(unclear.Message);
        }

        await AddNewItemsAsync(client, set, stop);
        return undeclared;

        State Undeclared(string why) => new(HealthStatus.Degraded, $"The set {set.Name} is not declared. {why}");
    }

    private async Task<State> CompareAsync(IXCronClient client, XCronTaskSet set, CancellationToken stop)
    {
        var changes = await DeclareAsync(client, set, stop);
        if (_version is not null && await _version.MayRepairAsync(client, changes, stop))
        {
            await ApplyAsync(client, set, stop);
            log.Repaired(set.Name);
            changes = [];
        }

        if (changes.Count == 0 && _state.Status == HealthStatus.Healthy && ++_calmLooks % LooksForOneTest != 0)
            return _state;

        List<string> notes = [];
        if (changes.Count > 0)
        {
            var items = changes.Select(static change =>
                $"{change.Name} ({(change.Action == "create" ? "missing" : string.Join(", ", change.Fields))})");
            notes.Add(
                $"Since then, a person, a restore or another version has changed {ApiValues.ListOf(items, ", ")}. "
                + "If another version did that, this instance undoes it when that version is gone. To undo the change "
                + "of a person, restart an instance.");
        }
        else if (_owesPrune)
        {
            await client.ApplyAsync(set with { IsQuiet = true }, _version?.Note, stop);
            _owesPrune = false;
        }

        var stored = await client.ListAsync(new() { Set = set.Name }, stop).ToListAsync(stop);
        if (_check?.FindElsewhere(stored) is [_, ..] elsewhere)
            notes.Add($"This instance gets no runs for some tasks: {Describe(elsewhere)}");
        var fault = _check is null ? null : await _check.FindFaultAsync(stop);
        if (fault is not null)
            notes.Add($"Its jobs cannot run. {fault}");

        var names = stored.Select(static task => task.Name ?? task.Id);
        if (names.Except(set.Tasks.Select(static task => task.Name)).ToArray() is [_, ..] leftovers)
        {
            notes.Add(
                "It still has tasks that this code does not declare. Unless a newer version of the application "
                + $"declares them, delete them: xcron delete {ApiValues.ListOf(leftovers, " ")}");
        }

        return new State(
            notes.Count == 0 ? HealthStatus.Healthy : HealthStatus.Degraded,
            string.Join(' ', notes.Prepend($"The set {set.Name} is declared.")),
            AwaitsCallback: fault is not null);
    }

    /// <summary>The stored tasks that a declaration would change. With adopt, they can belong to no set.</summary>
    private static async Task<List<XCronStoredTask>> ListAsync(
        IXCronClient client, XCronTaskSet set, CancellationToken stop)
    {
        var stored = await client.ListAsync(new() { Set = set.Name }, stop).ToListAsync(stop);
        var others = set.Tasks.SelectMany(static task => new[] { task.Name, task.Options.RenamedFrom ?? task.Name })
            .Except(stored.Select(static task => task.Name!));
        foreach (var name in set.Adopt ? others.ToList() : [])
        {
            if (await client.QueryAsync(name, stop) is { } task)
                stored.Add(task);
        }

        return stored;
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

    private sealed record State(HealthStatus Status, string Text, bool AwaitsCallback = false);
}
