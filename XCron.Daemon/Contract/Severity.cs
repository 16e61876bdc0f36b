namespace XCron.Daemon.Contract;

/// <summary>What a finding means for status, and for its alert. The default value is <see cref="Problem"/>.</summary>
internal readonly record struct Severity(Listing Listing, AlertNeed Alert)
{
    public static Severity Problem => new(Listing.Problem, AlertNeed.Begin);

    public static Severity Notice => new(Listing.Notice, AlertNeed.None);

    /// <summary>A problem that is too young for an alert, or that another alert will tell of.</summary>
    public static Severity WithoutAlert => new(Listing.Problem, AlertNeed.Keep);

    /// <summary>
    /// Not bad enough to be a problem, and not good enough for an all-clear, as a disk with 11 % free. Or nobody knows.
    /// </summary>
    public static Severity Fading => new(Listing.None, AlertNeed.Keep) { IsProblemWhileAlerted = true };

    /// <summary>Status has nothing to say, but an all-clear would be untrue, as for runs that are paused now.</summary>
    public static Severity Suspended => new(Listing.None, AlertNeed.Keep);

    /// <summary>Whether status lists it as a problem for as long as its alert is open.</summary>
    public bool IsProblemWhileAlerted { get; init; }

    public static Severity Of(bool isProblem) => isProblem ? Problem : Notice;
}

/// <summary>Where status lists a finding.</summary>
internal enum Listing
{
    Problem,
    Notice,
    None,
}

internal enum AlertNeed
{
    Begin,

    /// <summary>It begins no alert, but an open one does not end.</summary>
    Keep,
    None,
}
