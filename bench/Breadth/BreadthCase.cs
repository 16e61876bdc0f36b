namespace bench.Breadth;

/// <summary>One thing that a user does, and how to time it.</summary>
/// <param name="Request">
/// A GET such as <c>listTasks?order=name</c>, a POST such as <c>pauseTask {'name':'a'}</c>, a command such as
/// <c>xcron list</c>, or a page such as <c>page /tasks</c>. A ' stands for a ", and a body <c>@FILE</c> for a file.
/// The shop replaces the words that begin with $.
/// </param>
internal sealed record BreadthCase(string Request)
{
    /// <summary>Requests before each turn, which are not timed. A GET is repeated until it lists something.</summary>
    public string[] Before { get; init; } = [];

    /// <summary>A request after each turn, which undoes the change.</summary>
    public string? After { get; init; }

    /// <summary>A text that the answer must have near its beginning.</summary>
    public string Has { get; init; } = "";

    /// <summary>How many rows a list must return. If a page has fewer, the next pages are timed too.</summary>
    public int Rows { get; init; }

    /// <summary>The query that gets the same rows from PostgreSQL.</summary>
    public string? Sql { get; init; }

    /// <summary>The exit code of a command.</summary>
    public int ExitCode { get; init; }

    /// <summary>For a long job: the number of tasks that it works on.</summary>
    public Func<ShopSize, int>? Tasks { get; init; }

    /// <summary>Whether the timed request goes to a new node without tasks.</summary>
    public bool NeedsEmptyNode { get; init; }

    public string? WhyNotTimed { get; init; }

    /// <summary>Returns the words after "xcron", or null if the request is no command.</summary>
    public static string[]? ArgumentsOf(string request) => request.Split(' ') is ["xcron", .. var words] ? words : null;

    /// <summary>Returns the address in the console, or null if the request is no page.</summary>
    public static string? PageOf(string request) => request.Split(' ') is ["page", var address] ? address : null;

    /// <summary>Returns the path of a call with its query, and its body if it is a POST.</summary>
    public static (string Address, string? Body) CallOf(string request)
    {
        var parts = request.Split(' ', 2);
        return (request.StartsWith('/') ? parts[0] : $"/xcron/{parts[0]}", parts.ElementAtOrDefault(1));
    }
}

/// <summary>The numbers of tasks in a shop.</summary>
internal sealed record ShopSize(int Waiting, int Finished, int Periodic, int Failed)
{
    public int Unfinished => Waiting + Periodic;

    public int All => Unfinished + Finished + Failed;
}
