namespace XCron.Client;

/// <summary>A row of the outbox that a pass has claimed. docs/internals/outbox.md has its states.</summary>
/// <param name="Id">Its place in the order.</param>
/// <param name="Name">The name of its task.</param>
/// <param name="Task">The body of createTask, or null for a delete.</param>
/// <param name="Error">Why xcron has refused it before, if it has.</param>
/// <param name="CreatedMs">When it was inserted.</param>
internal sealed record OutboxRow(long Id, string Name, string? Task, string? Error, long CreatedMs)
{
    /// <summary>The beginning of the error of a row that is not sent again.</summary>
    public const string GivenUp = "given up: ";

    /// <summary>The beginning of the name of a row with which a relay tests itself. No task has such a name.</summary>
    public const string Proof = "~check/";

    /// <summary>The first field of a task that has only a path. It says whose path that is.</summary>
    public const string Application = "application";

    /// <summary>Whether a later row deletes its task.</summary>
    public bool IsDeletedLater { get; init; }

    /// <summary>The task of the next row with this name, if there is one.</summary>
    public string? NextTask { get; init; }

    public long NextCreatedMs { get; init; }

    public bool IsGivenUp => Error?.StartsWith(GivenUp, StringComparison.Ordinal) == true;

    public bool IsProof => Name.StartsWith(Proof, StringComparison.Ordinal);
}
