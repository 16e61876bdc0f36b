using System.Globalization;
using System.Text;
using System.Text.Json;
using XCron.Daemon.Contract;
using XCron.Daemon.State;
using XCron.Daemon.Tests.Api;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>
/// Asks the API of whatever node runs, and notes what it was told. A node that dies meanwhile answers nothing.
/// </summary>
internal sealed class SimulatedClient(SimulationWorld world)
{
    private const int MaxTries = 20;

    private long PatienceMs => 2 * (long)world.Timeouts.Request.TotalMilliseconds;

    /// <param name="call">The call's name, such as createTask.</param>
    /// <param name="story">The number of the workload's task.</param>
    /// <param name="body">JSON; null for a query.</param>
    /// <param name="ended">Told of the operation once it has an answer.</param>
    /// <returns>Null where no node runs.</returns>
    public ClientOperation? Ask(string call, int story, string body, Action<ClientOperation> ended) =>
        Running() is { } machine ? AskOf(machine, call, story, body, ended) : null;

    /// <summary>As <see cref="Ask"/>, of a node that runs.</summary>
    public ClientOperation AskOf(
        SimulatedMachine machine, string call, int story, string body, Action<ClientOperation> ended)
    {
        var operation = Begin(machine, call, null, story, body);
        var process = machine.Process!;
        process.Context.Do(() => _ = AskAsync(process, operation, ended));
        return operation;
    }

    /// <summary>As <see cref="Ask"/>. Goes on after the answer, or when it has waited long enough for one.</summary>
    public ClientOperation? AskOnce(string call, int story, string body, Action? next)
    {
        if (next is not null)
            world.Agenda.After(PatienceMs, GoOn);
        return Ask(call, story, body, _ => world.Agenda.After(0, GoOn));

        void GoOn()
        {
            (var once, next) = (next, null);
            once?.Invoke();
        }
    }

    /// <summary>Asks until it is done. While the nodes are being upgraded, it never is.</summary>
    public void Insist(string call, int story, string body, Action done, int tries = 1)
    {
        var isOver = false;
        Ask(call, story, body, ended =>
        {
            Assert.That(ended.Code, Is.Not.EqualTo(1000).And.Not.EqualTo(1010), ended.Text);
            if (!ended.IsAcknowledged || isOver)
                return;
            isOver = true;
            done();
        });
        world.Agenda.After(PatienceMs, () =>
        {
            if (isOver || tries == MaxTries)
                return;
            isOver = true;
            Insist(call, story, body, done, tries + 1);
        });
    }

    /// <summary>Asks for an export or a backup, and passes it on if it comes.</summary>
    public void Download(string call, Action<string> downloaded)
    {
        if (Running()?.Process is { } process)
            process.Context.Do(() => _ = DownloadAsync(process, call, downloaded));
    }

    /// <summary>Creates several tasks by one request: an operation for each, which share its fate.</summary>
    /// <param name="stories">The workload's tasks.</param>
    /// <param name="isImport">By import, else by createTasks.</param>
    /// <param name="ended">Told of each operation once there is an answer.</param>
    /// <returns>Null where no node runs.</returns>
    public IReadOnlyList<ClientOperation>? CreateMany(
        IReadOnlyList<TaskStory> stories, bool isImport, Action<ClientOperation> ended)
    {
        if (Running() is not { } machine)
            return null;

        var bodies = stories.Select(story => isImport ? story.ImportLine() : story.CreateBody()).ToArray();
        var call = isImport ? "import" : "createTasks";
        ClientOperation[] operations = [.. stories.Zip(
            bodies, (story, body) => Begin(machine, "createTask", call, story.Number, body))];
        var request = isImport ? string.Join('\n', bodies) : $"{{\"tasks\":[{string.Join(',', bodies)}]}}";
        var process = machine.Process!;
        process.Context.Do(() => _ = AskManyAsync(process, call, request, operations, ended));
        return operations;
    }

    private SimulatedMachine? Running()
    {
        var running = world.Machines.Where(static machine => machine.IsRunning).ToArray();
        return running.Length == 0 ? null : running[world.Random.Next(running.Length)];
    }

    private ClientOperation Begin(SimulatedMachine machine, string call, string? via, int story, string body)
    {
        var operation = new ClientOperation
        {
            InvokedMs = world.History.NowMs,
            Call = call,
            Via = via,
            Story = story,
            Node = machine.Id,
            Process = machine.Process!.Session,
            NodeWallMs = machine.Clock.WallMs,
            Body = body,
            Note = call is "retryRun" or "runFailed" ? $"request-{world.History.Operations.Count}" : "",
        };
        world.History.Operations.Add(operation);
        return operation;
    }

    private async Task AskAsync(SchedulerProcess process, ClientOperation operation, Action<ClientOperation> ended)
    {
        var body = operation.Note == "" ? operation.Body : $"{operation.Body[..^1]},\"note\":\"{operation.Note}\"}}";
        var answer = await SendAsync(process, operation.Call, body);
        End(operation, answer.Code, answer.Code == 0 ? "" : answer.Message);
        if (answer.Code == 0)
            ReadData(operation, answer.Data);
        ended(operation);
    }

    private async Task DownloadAsync(SchedulerProcess process, string call, Action<string> downloaded)
    {
        var context = ApiHost.Request("GET", "/xcron/" + call);
        await process.Endpoints.HandleAsync(context);
        var text = Encoding.UTF8.GetString(((MemoryStream)context.Response.Body).ToArray());
        if (context.Response.StatusCode == 200)
            world.Agenda.After(0, () => downloaded(text));
    }

    private async Task AskManyAsync(
        SchedulerProcess process,
        string call,
        string body,
        ClientOperation[] operations,
        Action<ClientOperation> ended)
    {
        var answer = await SendAsync(process, call, body);

        // An import that the cluster has stopped has data too, but its errors do not name the lines that are left.
        var tellsOfEach = answer.Code < ApiCode.NoLeader && answer.Envelope.TryGetProperty("data", out _);
        for (var place = 0; place < operations.Length; place++)
        {
            if (!tellsOfEach)
                End(operations[place], answer.Code, answer.Message);
            else if (call == "import")
                ReadLine(operations[place], place + 1, answer.Data);
            else
                ReadResult(operations[place], answer.Data.GetProperty("results")[place]);
            ended(operations[place]);
        }
    }

    private static async Task<ApiAnswer> SendAsync(SchedulerProcess process, string call, string body)
    {
        // The checkers know an import without a pause as "import", and the other as "import?paused=true".
        if (call == "import")
            call = "import?paused=false";
        var isQuery = body.Length == 0 && call.Contains('?', StringComparison.Ordinal);
        var context = ApiHost.Request(isQuery ? "GET" : "POST", "/xcron/" + call, isQuery ? null : body);
        await process.Endpoints.HandleAsync(context);
        return await ApiHost.ReadAsync(context);
    }

    private void End(ClientOperation operation, int code, string text)
    {
        operation.EndedMs = world.History.NowMs;
        operation.Code = code;
        operation.Text = text;
    }

    private void ReadResult(ClientOperation operation, JsonElement result)
    {
        var code = result.GetProperty("code").GetInt32();
        End(operation, code, code == 0 ? "" : result.GetProperty("message").GetString()!);
        if (code == 0)
            ReadData(operation, result);
    }

    /// <summary>A line of an import that no error names was taken, or had been before.</summary>
    private void ReadLine(ClientOperation operation, int line, JsonElement tally)
    {
        End(operation, 0, "");
        foreach (var error in tally.GetProperty("errors").EnumerateArray())
        {
            if (error.GetProperty("line").GetInt64() == line)
                End(operation, error.GetProperty("code").GetInt32(), error.GetProperty("message").GetString()!);
        }

        if (operation.IsAcknowledged)
            ReadData(operation, JsonDocument.Parse(operation.Body).RootElement);
    }

    private static void ReadData(ClientOperation operation, JsonElement data)
    {
        operation.Data = data;
        if (data.TryGetProperty("task_id", out var id))
            operation.TaskId = new TaskId(long.Parse(id.GetString()!, CultureInfo.InvariantCulture));
        if (data.TryGetProperty("running", out var running))
            operation.WasRunning = running.ValueKind == JsonValueKind.True;
        if (data.TryGetProperty("run_id", out var run))
            operation.RunId = run.GetString()!;
        operation.IsExisting = data.TryGetProperty("existing", out _);
        operation.IsStop = data.TryGetProperty("stop", out var stop) && stop.GetBoolean();
    }
}
