using XCron.Daemon.Contract;
using XCron.Daemon.Text;

namespace XCron.Daemon.StatusMessages;

/// <summary>What status, alerts and the console say about one thing.</summary>
/// <param name="Title">What happened. It has no full stop.</param>
/// <param name="Body">The details, and what it blocks.</param>
internal sealed record Message(Wording Title, Wording Body)
{
    /// <summary>What to do, in words.</summary>
    public Wording Advice { get; init; } = Wording.None;

    /// <summary>What to do, for programs. Null if there is nothing to do.</summary>
    public NextStep? Next { get; init; }

    /// <summary>The title, the body and the advice, each on a line of its own.</summary>
    public string In(Language language) => Wording.JoinNonEmpty(Wording.Same("\n"), [Title, Body, Advice]).In(language);

    public NextStep? NextIn(Language language) => Next is null ? null : Next with { Text = Advice.In(language) };

    public Message Advise(string action, string english, string chinese, string? command = null) =>
        this with { Advice = new(english, chinese), Next = new() { Action = action, Command = command } };
}
