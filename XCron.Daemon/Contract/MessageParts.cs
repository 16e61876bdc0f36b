using System.ComponentModel;

namespace XCron.Daemon.Contract;

/// <summary>The parts of a message, for readers that lay them out themselves.</summary>
[Schema("MessageParts")]
internal sealed record MessageParts
{
    public const string Description = "The parts of message, for programs that lay them out themselves.";

    [Description("What happened. It has no full stop.")]
    public required string Title { get; init; }

    [Description("The details, and what it blocks.")]
    public string? Details { get; init; }

    [Description("What the service said, shortened and without HTML.")]
    public string? Answer { get; init; }

    [Description("Whether xcron has stopped retrying. The advice leaves that out.")]
    public bool StoppedRetrying { get; init; }

    [Description("What to do, in words.")]
    public string? Advice { get; init; }

    [Description("What a person must know before the command in next. Show it if you leave out the details.")]
    public string? Caution { get; init; }

    [Description("Whether a repair may do harm, so that a person should read the advice first.")]
    public bool NeedsCare { get; init; }
}

/// <summary>A part of a response that says in words what is wrong, and what to do.</summary>
internal interface IExplained
{
    string? Message { get; }

    /// <summary>Null only if the message is.</summary>
    MessageParts? Parts { get; }

    NextStep? Next { get; }
}
