namespace XCron.Client;

/// <summary>
/// Decides whether this instance may change its set. Only a version that serves the callbacks may, so a build, a test
/// or a laptop changes nothing. Not thread-safe.
/// </summary>
/// <remarks>
/// One test callback that reaches the own version allows a start to declare. To undo what another version has declared,
/// all callbacks of two looks in a row must reach the own one. Two versions that share an address cannot both have
/// that, so they do not fight. The journal tells their changes from those of people, which stay.
/// </remarks>
internal sealed class ServingVersion(Servers servers, CallbackCheck check, string set)
{
    private const int TriesAtStart = 10;

    /// <summary>If a tenth of the instances has another version, two looks miss it once in 4,000 times.</summary>
    private const int TestsInLook = 40;

    private const int LooksBeforeRepair = 2;
    private const int MaxChangesAsked = 20;
    private const int MaxEntriesRead = 20;

    private int _looksAlone;

    /// <summary>For the journal.</summary>
    public string Note => NotePrefix + check.Fingerprint;

    private string NotePrefix => $"declared by {set}, version ";

    /// <summary>Says why this instance may not declare. Returns null if it may.</summary>
    public async Task<string?> FindObstacleAsync(CancellationToken stop)
    {
        var answer = await check.SendAsync(stop);
        for (var tries = 1; tries < TriesAtStart && answer is { IsOwn: false, IsOfSet: true }; tries++)
            answer = await check.SendAsync(stop);
        return answer.IsOwn ? null : answer.Text;
    }

    /// <summary>Call it at each look. Returns whether a version that is gone has made these changes.</summary>
    public async Task<bool> MayRepairAsync(
        IXCronClient client, IReadOnlyList<XCronChange> changes, CancellationToken stop)
    {
        // A look that fails counts as one that was not alone.
        var before = _looksAlone;
        _looksAlone = 0;
        if (await IsByOtherVersionAsync(changes, stop) && await IsAloneAsync(client, stop))
            _looksAlone = before + 1;
        return _looksAlone >= LooksBeforeRepair;
    }

    private async Task<bool> IsByOtherVersionAsync(IReadOnlyList<XCronChange> changes, CancellationToken stop)
    {
        foreach (var change in changes.Take(MaxChangesAsked))
        {
            var journal = await servers.GetAsync(
                "listChanges", new() { ["name"] = change.Name, ["limit"] = MaxEntriesRead }, stop);
            var note = journal.Items("changes").Where(entry => entry.Text("kind") == change.Kind)
                .FirstOrDefault(static entry => entry.Text("action") is "create" or "update" or "delete" or "apply")
                .Text("note");
            if (note != Note && note?.StartsWith(NotePrefix, StringComparison.Ordinal) == true)
                return true;
        }

        return false;
    }

    private async Task<bool> IsAloneAsync(IXCronClient client, CancellationToken stop)
    {
        var stored = await client.ListAsync(new() { Set = set }, stop).ToListAsync(stop);
        if (await check.IsServedElsewhereAsync(stored, stop))
            return false;
        for (var tests = 0; tests < TestsInLook; tests++)
        {
            if (!(await check.SendAsync(stop)).IsOwn)
                return false;
        }

        return true;
    }
}
