using XCron.Daemon.Contract;
using XCron.Daemon.Text;

namespace XCron.Daemon.StatusMessages;

/// <summary>What status, alerts and the console say about one thing.</summary>
/// <param name="Title">What happened. It has no full stop.</param>
/// <param name="Body">The details, and what it blocks.</param>
internal sealed record Message(Wording Title, Wording Body)
{
    private static readonly Wording Stopped = new("xcron has stopped retrying.", "xcron 已停止重试。");

    /// <summary>What the service said, as plain words. A message that takes over a body takes this too.</summary>
    public string? Answer { get; init; }

    public bool HasStoppedRetrying { get; init; }

    /// <summary>What to do, in words.</summary>
    public Wording Advice { get; init; } = Wording.None;

    /// <summary>What to do, for programs. Null if there is nothing to do.</summary>
    public NextStep? Next { get; init; }

    /// <summary>A chat cuts the end of a long message, so the answer comes after the cautions.</summary>
    public Wording BodyWithAnswer => Wording.Sentences(Body, Quote(Answer));

    /// <summary>All that follows the title, on one line.</summary>
    public Wording Explanation => Wording.Sentences(BodyWithAnswer, WholeAdvice);

    private Wording WholeAdvice => Wording.Sentences(HasStoppedRetrying ? Stopped : null, Advice);

    public static Wording? Quote(string? answer) =>
        answer is null ? null : new($"The service said: \"{answer}\".", $"服务的回应：“{answer}”。");

    /// <summary>The title, the body and the advice, each on a line of its own.</summary>
    public string In(Language language) =>
        Wording.JoinNonEmpty(Wording.Same("\n"), [Title, BodyWithAnswer, WholeAdvice]).In(language);

    /// <param name="language">The reader's.</param>
    /// <param name="run">The run that the message is about, if any. Its cautions become those of the message.</param>
    public MessageParts PartsIn(Language language, TaskTime? run) => new()
    {
        Title = Title.In(language),
        Details = ResponseValue.OrNull(Body.In(language)),
        Answer = Answer,
        StoppedRetrying = HasStoppedRetrying,
        Advice = ResponseValue.OrNull(Advice.In(language)),
        Caution = run is null ? null : ResponseValue.OrNull(CautionMessages.Of(run).In(language)),
        NeedsCare = run is not null && CautionMessages.NeedsCare(run),
    };

    public NextStep? NextIn(Language language) => Next is null ? null : Next with { Text = WholeAdvice.In(language) };

    public Message Advise(string action, string english, string chinese, string? command = null) => this with
    {
        HasStoppedRetrying = false, Advice = new(english, chinese), Next = new() { Action = action, Command = command },
    };
}
