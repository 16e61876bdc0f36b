using XCron.Daemon.Contract;

namespace XCron.Daemon.Cli;

/// <summary>Ends a command. The program prints the message and exits with the code.</summary>
internal class CommandException(int exitCode, string message) : Exception(message)
{
    public int Exit => exitCode;

    /// <summary>Lines to print below the message.</summary>
    public IReadOnlyList<string> Details { get; init; } = [];

    /// <summary>Whether the same call may succeed later.</summary>
    public bool IsTemporary => Exit == ExitCode.Unavailable || this is ApiException { Code: ApiCode.Overloaded };

    public static CommandException Usage(string message) => new(ExitCode.Usage, message);
}

/// <summary>A node responded with an error.</summary>
internal sealed class ApiException(Envelope envelope) : CommandException(
    envelope.Code == ApiCode.NoLeader ? ExitCode.Unavailable : ExitCode.Failed,
    $"{envelope.Message?.TrimEnd('.')} (code {envelope.Code})")
{
    /// <summary>The response. Some errors have data too.</summary>
    public Envelope Envelope => envelope;

    public int Code => envelope.Code;
}
