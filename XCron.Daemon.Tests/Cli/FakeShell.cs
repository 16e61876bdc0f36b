using System.Text;
using System.Text.Json;
using XCron.Daemon.Cli;
using XCron.Daemon.Cli.Commands;
using XCron.Daemon.Cli.Output;
using XCron.Daemon.Hosting.Configuration;
using XCron.Daemon.Tests.EndToEnd;

namespace XCron.Daemon.Tests.Cli;

/// <summary>Runs commands in this process, through the program's entry point, with streams in memory.</summary>
/// <param name="Url">The value of XCRON_URL. It is required, so that no test calls the default address.</param>
internal sealed record FakeShell(string Url)
{
    /// <summary>The columns of the terminal, or null if all streams are pipes.</summary>
    public int? Width { get; init; }

    public bool AllowsColor { get; init; }

    /// <summary>Whether errors and questions stand among the output, as a person sees them.</summary>
    public bool HasOneScreen { get; init; }

    /// <summary>What the user types, or the content of the pipe.</summary>
    public string Input { get; init; } = "";

    /// <summary>What others do while a question is open, before the user answers.</summary>
    public Func<Task>? Meanwhile { get; init; }

    public Dictionary<string, string> Variables { get; init; } = [];

    public TimeProvider Time { get; init; } = TimeProvider.System;

    public Task<CommandOutcome> RunAsync(params string[] arguments) => Start(arguments).EndAsync();

    public RunningCommand Start(params string[] arguments) => new(this, arguments);
}

/// <summary>A command whose output can be read while it runs.</summary>
internal sealed class RunningCommand : IDisposable
{
    private readonly SharedStream _output = new();
    private readonly SharedStream _errors = new();
    private readonly CancellationTokenSource _interrupt = new();
    private readonly Keyboard _input;
    private readonly Func<Task>? _meanwhile;
    private readonly Task<int> _exit;

    public RunningCommand(FakeShell shell, string[] arguments)
    {
        _meanwhile = shell.Meanwhile;
        _input = new Keyboard(shell.Input, waits: _meanwhile is not null);
        var terminal = new Terminal(_input, _output, shell.HasOneScreen ? _output : _errors, shell.Time)
        {
            Width = shell.Width,
            ErrorWidth = shell.Width,
            IsInputTerminal = shell.Width is not null,
            AllowsColor = shell.AllowsColor,
        };
        _exit = CliProgram.RunAsync(
            arguments, new Shell(terminal, Variable, shell.Time, FirstConfiguration.Draft), _interrupt.Token);

        string? Variable(string name) => name == "XCRON_URL" ? shell.Url : shell.Variables.GetValueOrDefault(name);
    }

    public string Output => _output.Text;

    public string Errors => _errors.Text;

    public async Task<CommandOutcome> EndAsync()
    {
        if (_meanwhile is not null)
        {
            Assert.That(await Task.WhenAny(_input.Asked, _exit), Is.SameAs(_input.Asked), Errors);
            await _meanwhile();
            _input.Answer();
        }

        return new(await _exit, Output, Errors);
    }

    /// <summary>Presses Ctrl-C.</summary>
    public async Task<CommandOutcome> InterruptAsync()
    {
        await _interrupt.CancelAsync();
        return await EndAsync();
    }

    public void Dispose()
    {
        _interrupt.Cancel();
        _interrupt.Dispose();
        _input.Dispose();
        _output.Dispose();
        _errors.Dispose();
    }

    private sealed class Keyboard(string typed, bool waits) : MemoryStream(Encoding.UTF8.GetBytes(typed))
    {
        private readonly TaskCompletionSource _asked = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private readonly ManualResetEventSlim _answered = new(initialState: !waits);

        public Task Asked => _asked.Task;

        public void Answer() => _answered.Set();

        public override int Read(byte[] buffer, int offset, int count)
        {
            _asked.TrySetResult();
            _answered.Wait(Eventually.Limit);
            return base.Read(buffer, offset, count);
        }

        protected override void Dispose(bool disposing)
        {
            if (disposing)
                _answered.Dispose();
            base.Dispose(disposing);
        }
    }

    private sealed class SharedStream : MemoryStream
    {
        private readonly Lock _lock = new();

        public string Text
        {
            get
            {
                lock (_lock)
                    return Encoding.UTF8.GetString(ToArray());
            }
        }

        public override void Write(ReadOnlySpan<byte> buffer)
        {
            lock (_lock)
                base.Write(buffer);
        }
    }
}

internal sealed record CommandOutcome(int Exit, string Output, string Errors)
{
    public string[] Lines => Output.Split('\n', StringSplitOptions.RemoveEmptyEntries);

    public JsonElement Json => JsonElement.Parse(Output);
}
