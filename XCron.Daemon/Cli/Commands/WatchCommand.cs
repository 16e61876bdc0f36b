using System.CommandLine;
using System.Net.ServerSentEvents;
using System.Text.Json;
using XCron.Daemon.Cli.Output;
using XCron.Daemon.Contract;
using XCron.Daemon.StatusMessages;

namespace XCron.Daemon.Cli.Commands;

/// <summary>Prints the events of the cluster, and connects again when their node fails.</summary>
/// <param name="task">The only task to show, or null.</param>
internal sealed class WatchCommand(Invocation cli, TaskResponse? task)
{
    private const int MaxRememberedRuns = 10_000;
    private const int NameCells = 24;

    /// <summary>A node sends an event every second.</summary>
    private static readonly TimeSpan MaxSilence = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);
    private static readonly Argument<string> OnlyTask =
        TaskLookup.Argument("A name or an id. Default: all", isOptional: true);

    public static readonly CliCommand Command = new("watch", "Print runs as they happen, until Ctrl-C", RunAsync)
    {
        Takes = [OnlyTask, .. TaskFilters.All],
        Remarks = "It also shows when a node fails. With --json, each line is an event: run, task, cluster or reset.",
        Examples = ["xcron watch", "xcron watch --prefix pay/", "xcron watch --failing"],
    };

    /// <summary>What was last shown of each run. Any change of a task repeats its open runs.</summary>
    private readonly Dictionary<string, string> _shown = [];

    private string? _nodes;

    private static async Task<int> RunAsync(Invocation cli)
    {
        var task = cli.Get(OnlyTask) is { } text ? (await cli.Api.FindTaskAsync(text)).Data : null;
        (await TaskDates.OfAsync(cli, task)).ShowInZone();
        var query = TaskFilters.Query(cli);

        // The node filters only by a prefix of the name. Show drops the other tasks that begin with it.
        if (task?.Text("name") is { } name && cli.Get(TaskFilters.Prefix) is null)
            query.Add(("name_prefix", name));

        var watch = new WatchCommand(cli, task);
        var request = ApiRequest.Get("events", query);
        for (var events = await cli.Api.OpenAsync(request); ; events = await ConnectAgainAsync(cli, request))
        {
            cli.Terminal.Note(
                Styled.Dim($"Watching {cli.Api.Node}. Times are in {cli.Times.ZoneName}. Press Ctrl-C to stop."));
            await watch.ReadAsync(events);
            cli.Terminal.Warn(
                $"lost the connection at {cli.Times.ShortWithOffset(cli.Times.Now)}; runs may be missing");
            cli.Api.SkipNode();
        }
    }

    private static async Task<Stream> ConnectAgainAsync(Invocation cli, ApiRequest request)
    {
        while (true)
        {
            await Task.Delay(RetryPause, cli.Time, cli.Interrupt);
            try
            {
                return await cli.Api.OpenAsync(request);
            }
            catch (CommandException error) when (error.IsTemporary)
            {
                cli.Terminal.ThrowIfOutputClosed();
                cli.Terminal.ShowProgress(null, $"{error.Message}; trying again");
            }
        }
    }

    /// <summary>Returns when the stream ends, breaks off or falls silent.</summary>
    private async Task ReadAsync(Stream events)
    {
        await using var _ = events;
        using var silence = new CancellationTokenSource(MaxSilence, cli.Time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(silence.Token, cli.Interrupt);
        try
        {
            await foreach (var item in SseParser.Create(events).EnumerateAsync(either.Token))
            {
                // The time for which a pager holds back the output is no silence of the node.
                silence.CancelAfter(Timeout.InfiniteTimeSpan);
                cli.Terminal.ThrowIfOutputClosed();
                Show(item.EventType, item.Data);
                silence.CancelAfter(MaxSilence);
            }
        }
        catch (Exception error) when (error is HttpIOException or OperationCanceledException
            or IOException { InnerException: not null })
        {
            cli.Interrupt.ThrowIfCancellationRequested();
        }
    }

    private void Show(string kind, string json)
    {
        var run = kind == "run" ? Read<TaskRunResponse>(json) : null;
        var taskId = kind == "task" ? Read<TaskEvent>(json).TaskId : run?.TaskId;
        var isOfOtherTask = task is not null && taskId is not null && taskId != task.TaskId;
        if (kind is not ("run" or "task" or "cluster" or "reset") || isOfOtherTask)
            return;

        if (cli.IsJson)
            cli.Terminal.Json($"{{\"event\":\"{kind}\",\"data\":{json}}}");
        else if (run is not null)
            ShowRun(run);
        else if (kind == "cluster")
            ShowNodes(Read<ClusterResponse>(json));
        else if (kind == "reset")
            cli.Terminal.Warn($"too many runs at {cli.Times.Format(cli.Times.Now, "HH:mm zzz")}; some are left out");
    }

    private void ShowRun(TaskRunResponse run)
    {
        // The end of a long line is cut, so the caution comes first.
        var caution = run.Status == "failed" ? CautionMessages.OfWork(run.Work) : null;
        var detail = Words.Join("  ", run.Took, caution, run.Detail);
        if (run.RunId is { } id)
        {
            if (_shown.GetValueOrDefault(id) == run.StatusWord + detail)
                return;
            if (_shown.Count == MaxRememberedRuns)
                _shown.Clear();
            _shown[id] = run.StatusWord + detail;
        }

        Print(Words.Status(run.StatusWord), $"{(run.Name ?? run.TaskId).PadRight(NameCells)}  {detail}".TrimEnd());
    }

    private void ShowNodes(ClusterResponse cluster)
    {
        var down = cluster.Members.Where(member => !member.Up).Select(member => $"{member.Host} is down").ToList();
        var nodes = Words.Join(", ", [cluster.Leader is null ? "no leader" : $"leader {cluster.Leader}", .. down]);
        var isWell = cluster.Leader is not null && down.Count == 0;

        // Print each change. The first event is printed only if something is wrong.
        if (nodes != _nodes && (_nodes is not null || !isWell))
            Print(isWell ? Styled.Green("cluster") : Styled.Red("cluster"), nodes);
        _nodes = nodes;
    }

    private void Print(Styled status, Styled text)
    {
        var time = cli.Cell(cli.Times.Now).Text + "  ";
        var padded = status.With(status.Text.PadRight("cancelled  ".Length));
        var room = (cli.Terminal.Width ?? int.MaxValue) - time.Length - padded.Text.Length;
        cli.Terminal.Line(Styled.Dim(time), padded, Cells.Fit(text.Text, room));
    }

    private static TEvent Read<TEvent>(string json) => JsonSerializer.Deserialize(json, ResponseJson.TypeOf<TEvent>())!;
}
