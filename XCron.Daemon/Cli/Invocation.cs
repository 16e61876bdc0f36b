using System.CommandLine;
using System.Text.Json;
using System.Text.Json.Nodes;
using XCron.Daemon.Cli.Output;
using XCron.Daemon.Schedules;

namespace XCron.Daemon.Cli;

/// <summary>What the command line gets from the process, so that tests can replace it.</summary>
/// <param name="Terminal">The standard streams.</param>
/// <param name="Variable">Returns a variable of the environment, or null.</param>
/// <param name="Time">The clock and the local time zone.</param>
/// <param name="Draft">For "xcron init".</param>
internal sealed record Shell(
    Terminal Terminal, Func<string, string?> Variable, TimeProvider Time, DraftConfiguration Draft)
{
    /// <summary>Puts the name by which the program was started into the commands of a text.</summary>
    public Func<string, string> WithProgramName { get; init; } = static text => text;
}

/// <summary>One execution of a command: its arguments, its terminal and its connection.</summary>
internal sealed class Invocation(ParseResult arguments, Shell shell, CancellationToken interrupt) : IDisposable
{
    private ApiClient? _api;

    public Terminal Terminal => shell.Terminal;

    public TimeProvider Time => shell.Time;

    public DraftConfiguration Draft => shell.Draft;

    public LocalTimes Times
    {
        get => field ??= new(shell.Time, shell.Variable(LocalZone.Variable), shell.Terminal.Warn);
        private set;
    }

    /// <summary>Cancelled by Ctrl-C. The calls of <see cref="Api"/> observe it by themselves.</summary>
    public CancellationToken Interrupt => interrupt;

    public bool IsJson => Get(GlobalOptions.Json);

    /// <summary>Every command that changes something must check this.</summary>
    public bool IsDryRun => Get(GlobalOptions.DryRun);

    /// <summary>False with --yes, which agrees to whatever the command finds when it makes its change.</summary>
    public bool Asks => !Get(GlobalOptions.Yes);

    /// <summary>Whether --url may be a mistake for --callback-url. Set it before the first call.</summary>
    public bool MayMeanCallback { get; set; }

    public ApiClient Api => _api ??= new ApiClient(
        ConnectionSettings.Read(Get(GlobalOptions.Url) ?? [], Get(GlobalOptions.CaFile), shell.Variable) with
        {
            ApiKey = KeySource.Find(Get(GlobalOptions.KeyFile), shell.Variable, Terminal.Input),
            Concern = ConcernOfUrl(),
            Proxy = ConnectionSettings.ReadProxy(Get(GlobalOptions.Proxy), shell.Variable),
            User = ConnectionSettings.ReadUser(shell.Variable),
            Note = Get(GlobalOptions.Note),
        },
        shell.Terminal,
        shell.Time,
        interrupt);

    public T? Get<T>(Option<T> option) => arguments.GetValue(option);

    public T? Get<T>(Argument<T> argument) => arguments.GetValue(argument);

    public string? Variable(string name) => shell.Variable(name);

    /// <inheritdoc cref="Shell.WithProgramName"/>
    public string WithProgramName(string text) => shell.WithProgramName(text);

    /// <summary>From now on, times are shown in a task's zone.</summary>
    /// <param name="zone">The zone of the first task of the chain.</param>
    /// <param name="hasReadDate">
    /// Whether the command has read a date of the user in that zone. If so, a note names the zone, unless this machine
    /// has the same offset.
    /// </param>
    public void ShowTimesIn(Zone zone, bool hasReadDate = true)
    {
        var now = Times.Now;
        var there = new LocalTimes(shell.Time, zone);
        if (hasReadDate && (Times.Problem is not null || there.WithOffset(now) != Times.WithOffset(now)))
            Terminal.Note($"Dates and times are in the task's zone, {zone.Timezone}.");
        Times = there;
    }

    /// <summary>Returns if --yes was given or the user says yes. Otherwise it ends the command.</summary>
    /// <remarks>The question can stay open for long. The caller must change only what the user was shown.</remarks>
    /// <param name="question">Such as "Delete 3 tasks?".</param>
    public async Task ConfirmAsync(string question)
    {
        if (!Asks)
            return;
        if (!Terminal.CanAsk)
            throw CommandException.Usage($"there is no terminal to ask \"{question}\" Add --yes to go ahead");

        var answer = await Terminal.AskAsync($"{question} [y/N] ", interrupt);
        if (answer?.Trim().ToLowerInvariant() is not ("y" or "yes"))
            throw new CommandException(ExitCode.Failed, "not confirmed; nothing was changed");
    }

    /// <summary>The same, but it also ends the command if the yes is for something that has changed since.</summary>
    /// <param name="question">Such as "Delete the calendar cn?".</param>
    /// <param name="subject">What it is about, such as "the calendar cn".</param>
    /// <param name="isUnchanged">Looks at the subject again, after the yes.</param>
    public async Task ConfirmAsync(string question, string subject, Func<Task<bool>> isUnchanged)
    {
        await ConfirmAsync(question);
        if (Asks && !await isUnchanged())
        {
            throw new CommandException(
                ExitCode.Failed, $"{subject} has changed while the question was open; nothing was done, so try again");
        }
    }

    /// <summary>Prints the result of a change: a sentence, or with --json the data of the response.</summary>
    public void Report(string sentence, JsonElement data)
    {
        if (IsJson)
            Terminal.Json(data);
        else
            Terminal.Line(sentence);
    }

    /// <summary>The same for a change that was not sent. With --json it prints the body of the request.</summary>
    /// <returns>The exit code.</returns>
    public int ReportDryRun(string sentence, JsonObject request)
    {
        request["dry_run"] = true;
        Report(sentence, JsonElement.Parse(request.ToJsonString()));
        return ExitCode.Ok;
    }

    /// <summary>The same shell with other arguments.</summary>
    public Invocation With(ParseResult others) => new(others, shell, interrupt);

    public void Dispose() => _api?.Dispose();

    private AddressConcern ConcernOfUrl()
    {
        if (Get(GlobalOptions.Url) is null or [])
            return AddressConcern.None;
        return MayMeanCallback ? AddressConcern.MayBeCallback : AddressConcern.Typed;
    }
}
