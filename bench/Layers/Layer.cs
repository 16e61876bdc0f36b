namespace bench.Layers;

/// <summary>How much of the daemon takes part. Each includes those before it.</summary>
internal enum Layer
{
    /// <summary>An HttpMessageInvoker posts a body and reads the response.</summary>
    Bare,

    Headers,

    /// <summary>The definition is decoded for each request.</summary>
    Definition,

    Trace,

    /// <summary>The timer of the attempt, and its link to the stop of the node.</summary>
    Timer,

    /// <summary>The daemon's connections, which ask before the first byte of each request.</summary>
    LastCheck,

    /// <summary>The whole CallbackSender, which also judges the response.</summary>
    Answer,

    /// <summary>Claimed runs pass the dispatcher and are checked in the state. Their results are collected.</summary>
    HandOvers,

    /// <summary>The timing loop finds the runs, and their claims are planned and applied.</summary>
    Claim,

    /// <summary>The results are applied too.</summary>
    Result,
}

/// <summary>Is prepared by its constructor, which is not measured.</summary>
internal interface ILayeredSender : IAsyncDisposable
{
    Task SendAllAsync();
}
