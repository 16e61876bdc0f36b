using System.Runtime.InteropServices;
using XCron.Daemon.Tests.Soak;

namespace XCron.Daemon.Tests.Tools;

/// <summary>
/// Three built servers on loopback under creates, deletes and queries, while nodes are killed, paused, ended, cut off,
/// slowed, wiped, left without disk and without the right time. Prints one line, and fails if a promise was broken.
/// </summary>
internal static class SoakCommand
{
    private const int Held = 0;
    private const int Broken = 1;
    private const int Misused = 2;
    private const int MaxFindingsShown = 20;
    private const int MaxLateShown = 5;

    /// <summary>
    /// With no fault on and nothing new to do, all that is due is sent and recorded within this: what is not is lost,
    /// and not late.
    /// </summary>
    private static readonly TimeSpan SettleLimit = TimeSpan.FromMinutes(3);

    /// <summary>Then nothing more must come, as what was sent again because it was not recorded would.</summary>
    private const double StillSeconds = 5;

    public static async Task<int> RunAsync(string[] arguments)
    {
        if (SoakOptions.Parse(arguments) is not { } options)
        {
            await Console.Error.WriteLineAsync(SoakOptions.Usage);
            return Misused;
        }

        if (!OperatingSystem.IsLinux())
        {
            await Console.Error.WriteLineAsync("soak: needs Linux: signals, /proc and tmpfs are its tools");
            return Misused;
        }

        if (ServerCommand.Find(options.Server) is not { } server)
        {
            await Console.Error.WriteLineAsync(
                $"soak: there is no {options.Server ?? "./xcron_server"}; build it with: bash build.sh");
            return Misused;
        }

        using var stop = new CancellationTokenSource();
        using var interrupted = PosixSignalRegistration.Create(PosixSignal.SIGINT, EndInOrder);
        using var terminated = PosixSignalRegistration.Create(PosixSignal.SIGTERM, EndInOrder);
        return await RunAsync(options, server, stop.Token);

        void EndInOrder(PosixSignalContext context)
        {
            context.Cancel = true;
            stop.Cancel();
        }
    }

    private static async Task<int> RunAsync(SoakOptions options, string server, CancellationToken stop)
    {
        var folder = Directory.CreateTempSubdirectory("xcron-soak-");
        var isHeld = false;
        try
        {
            using var history = new SoakHistory(options.History);
            await using var cluster = new SoakCluster(server, folder.FullName, options.Seed);
            await cluster.MountAsync();
            var soak = new SoakRun(options, cluster, history);
            isHeld = await soak.RunAsync(stop);
            if (!isHeld)
            {
                await cluster.EndAsync();
                KeepEvidence(cluster, folder);
            }
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            await Console.Error.WriteLineAsync("soak: interrupted; nothing was judged");
            isHeld = true;
        }

        if (!isHeld)
            return Broken;
        folder.Delete(recursive: true);
        return stop.IsCancellationRequested ? Broken : Held;
    }

    /// <summary>The small disks are gone with the soak: what is on them is copied beside the servers' output.</summary>
    private static void KeepEvidence(SoakCluster cluster, DirectoryInfo folder)
    {
        foreach (var node in cluster.All)
        {
            var kept = Directory.CreateDirectory(Path.Combine(folder.FullName, $"evidence{node.Index}"));
            foreach (var file in new DirectoryInfo(node.DataFolder).EnumerateFiles().Where(file => file.Name != "lock"))
                file.CopyTo(Path.Combine(kept.FullName, file.Name));
        }

        Console.Error.WriteLine($"soak: the servers' output and data are kept in {folder.FullName}");
    }

    /// <summary>One soak: its parts, its order, its line.</summary>
    private sealed class SoakRun
    {
        private readonly SoakOptions _options;
        private readonly SoakCluster _cluster;
        private readonly SoakHistory _history;
        private readonly TaskStories _stories = new();
        private readonly SoakAlerts _alerts = new();
        private readonly SoakQueue _queue = new();
        private readonly FaultLog _faults;
        private readonly List<string> _findings = [];
        private bool _isNative;

        public SoakRun(SoakOptions options, SoakCluster cluster, SoakHistory history)
        {
            _options = options;
            _cluster = cluster;
            _history = history;
            _faults = new FaultLog(history);
        }

        /// <returns>Whether all promises held.</returns>
        public async Task<bool> RunAsync(CancellationToken stop)
        {
            using var api = new SoakApi();
            var client = new SoakClient(api, _cluster, stop);
            var jobs = new SoakJobs(client, _options.Seed, stop);
            var debts = new SoakDebts(client, _faults, _options.Seed, stop);
            var order = new SoakOrder(client, _options.Seed, stop);
            var backfills = new SoakBackfills(client, _options.Seed, stop);
            var outages = new SoakOutages(client, _options.Seed, stop);
            await using var receiver = await SoakReceiver.StartAsync(
                _stories, _alerts, _queue, jobs, debts, order, backfills, outages, _history);
            var actions = new FaultActions(_cluster, api, _faults, _options.Seed);
            var workload = new SoakWorkload(api, _cluster, _stories, _history, receiver.Url, _options.Seed);
            var watch = new SoakWatch(_cluster, workload, _stories, _faults, _options.Seed);
            _cluster.Spare.AlertsTo = receiver.Url + SoakAlerts.HookPath;
            foreach (var node in _cluster.Nodes)
            {
                node.AlertsTo = receiver.Url + SoakAlerts.HookPath;
                node.Start(withClock: node.Index == 0);
            }

            await actions.AllReadyAsync(stop);
            _isNative = _cluster.Nodes[0].IsNative();

            var howLong = TimeSpan.FromMinutes(_options.Minutes);
            await order.CreateAsync(receiver.Url, howLong);
            var ordering = order.OperateAsync();
            var failing = SoakAlerts.CreateAsync(client, receiver.Url, howLong, stop);
            var queueing = _queue.RunAsync(client, receiver.Url, howLong, stop);
            var chaining = jobs.RunAsync(receiver.Url, howLong);
            var owing = debts.RunAsync(receiver.Url, howLong);
            var backfilling = backfills.RunAsync(receiver.Url, howLong, SettleLimit);
            var troubling = outages.RunAsync(receiver.Url, howLong);
            await SoakAsync(actions, new MemberActions(_cluster, api, _faults, actions), workload, watch, stop);

            // The queue, the chains and the alerts go on until the end, which can be an hour away.
            foreach (var finding in _findings)
                await Console.Error.WriteLineAsync($"soak: no more faults, because {finding}");
            await Task.WhenAll(failing, queueing, chaining, owing, ordering, backfilling, troubling);
            if (_findings.Count == 0)
                await actions.AllReadyAsync(stop);
            await watch.SettleAllAsync(SettleLimit, stop);
            await _alerts.SettleAsync(SettleLimit, stop);
            await _queue.SettleAsync(SettleLimit, stop);
            await jobs.SettleAsync(SettleLimit);
            await order.SettleAsync(SettleLimit);
            await outages.SettleAsync();
            await SoakTime.Delay(StillSeconds, stop);
            return Judge(workload, jobs, debts, order, backfills, outages);
        }

        private async Task SoakAsync(
            FaultActions actions, MemberActions members, SoakWorkload workload, SoakWatch watch,
            CancellationToken stop)
        {
            var howLong = TimeSpan.FromMinutes(_options.Minutes);
            using var over = CancellationTokenSource.CreateLinkedTokenSource(stop);
            var nemesis = new Nemesis(actions, members, LeftOut(), _options.Seed);
            var creating = workload.RunAsync(_options.Rate, howLong, over.Token);
            var harming = nemesis.RunAsync(howLong, over.Token);
            var telling = TellAsync(over.Token);
            var watching = watch.WatchAsync(over.Token);
            var settling = watch.SettleAsync(over.Token);
            var done = Task.WhenAll(creating, harming);
            try
            {
                if (await Task.WhenAny(done, watching, harming) == watching && await watching is { } why)
                    _findings.Add(why);
                else
                    await (harming.IsFaulted ? harming : done);
            }
            catch (SoakFinding finding)
            {
                _findings.Add(finding.Message);
            }

            await over.CancelAsync();
            await Task.WhenAll(creating, harming, telling, watching, settling)
                .ContinueWith(static _ => { }, TaskScheduler.Default);
            stop.ThrowIfCancellationRequested();
        }

        private IEnumerable<FaultKind> LeftOut()
        {
            foreach (var kind in _options.Without)
                yield return kind;
            if (!_cluster.HasSmallDisks && !_options.Without.Contains(FaultKind.DiskFull))
                yield return FaultKind.DiskFull;
            if (!SlowDisk.IsAvailable && !_options.Without.Contains(FaultKind.SlowDisk))
                yield return FaultKind.SlowDisk;
            if (!_isNative && !_options.Without.Contains(FaultKind.NoFiles))
                yield return FaultKind.NoFiles;
            if (!SkewedClock.IsAvailable && !_options.Without.Contains(FaultKind.Skew))
                yield return FaultKind.Skew;
        }

        private async Task TellAsync(CancellationToken stop)
        {
            for (var minute = 1; ; minute++)
            {
                await SoakTime.Delay(60, stop);
                var stories = _stories.All;
                await Console.Error.WriteLineAsync(
                    $"minute {minute}: {stories.Count} tasks, {_faults.Windows.Length} faults");
            }
        }

        private bool Judge(
            SoakWorkload workload, SoakJobs jobs, SoakDebts debts, SoakOrder order, SoakBackfills backfills,
            SoakOutages outages)
        {
            var windows = _faults.Windows;
            var verdict = new SoakChecker(windows).Check(_stories.All);
            _findings.AddRange(_cluster.All.Select(node => node.EndedByItself).OfType<string>().Except(_findings));
            _findings.AddRange(verdict.Findings);
            _findings.AddRange(_stories.Strangers.Select(key => $"{key} was called and never created"));
            _findings.AddRange(_alerts.Check(windows));
            _findings.AddRange(_queue.Check());
            _findings.AddRange(jobs.Check(windows));
            _findings.AddRange(debts.Findings);
            _findings.AddRange(order.Check());
            _findings.AddRange(outages.Check(windows));
            if (backfills.Check() is { } wrong)
                _findings.Add(wrong);
            foreach (var finding in _findings.Take(MaxFindingsShown))
                Console.WriteLine(finding);
            foreach (var late in verdict.Late.Take(MaxLateShown))
                Console.WriteLine($"late: {late}");
            if (workload.PassedOver > 0)
                Console.WriteLine($"{workload.PassedOver} creates were passed over: too many under way");
            Console.WriteLine($"alerts: {_alerts}; queue: {_queue}; jobs: {jobs}; watched: {debts}; in order: {order}");
            Console.WriteLine($"backfills: {backfills}; a service in trouble: {outages}");
            Console.WriteLine(verdict.Line(windows, _options.Seed, LeftOut()));
            return _findings.Count == 0;
        }
    }
}
