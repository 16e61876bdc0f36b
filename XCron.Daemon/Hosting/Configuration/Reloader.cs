using XCron.Daemon.Node.Diagnostics;

namespace XCron.Daemon.Hosting.Configuration;

/// <summary>
/// Owns the configuration in force, and replaces its reloadable settings when the file changes: all of them or none.
/// Compared with that configuration, the file is in one of these states:
/// <list type="bullet">
/// <item>the same: nothing happens;</item>
/// <item>changing, if it differs from the last check: somebody may still be writing it, so it is left alone;</item>
/// <item>changed and right: it is applied, and then it is the same;</item>
/// <item>changed and wrong: the log says so once. Each check tries it again, because the cause can be outside the file,
/// such as a certificate that is missing.</item>
/// </list>
/// One thread at a time may check.
/// </summary>
internal sealed class Reloader(ConfigurationOutcome.Run started)
{
    private readonly string? _optionPath = CommandLine.Parse(started.Environment.Arguments).ConfPath;
    private Files _seen = new(started.File, started.SecretFile);

    // Why the last reload was refused, or null. The metrics exporter reads it.
    private volatile string? _refusal;

    /// <summary>The settings of the start, except for the reloadable ones.</summary>
    public ConfigurationOutcome.Run Current { get; private set; } = started;

    public bool HasSucceeded => _refusal is null;

    /// <param name="isAsked">Reloads at once and logs the result, even if nothing has changed.</param>
    /// <param name="apply">Gives the new options to the parts of the node.</param>
    public void Check(bool isAsked, Action<XCronOptions> apply, ILogger logger)
    {
        var before = _seen;
        _seen = new Files(
            before.Main.IsPipe ? before.Main : ConfigurationFile.Read(Current.Environment, _optionPath),
            SharedSecretRules.ReadFile(Current.Values, Current.Environment));

        if (!isAsked)
        {
            var isChanging = _seen != before;
            if (isChanging)
                return;

            // After a refusal, even the files in force are loaded again, because that clears the refusal.
            var isInForce = _seen == new Files(Current.File, Current.SecretFile);
            if (isInForce && HasSucceeded)
                return;
        }

        var outcome = ConfigurationLoader.LoadAgain(Current, _seen.Main);
        List<string> errors = outcome is ConfigurationOutcome.Refused refused
            ? [.. refused.FirstErrors]
            : [.. ErrorsOfEmptiedSettings((ConfigurationOutcome.Run)outcome)];
        var refusal = errors.Count == 0 ? null : string.Join(' ', errors);
        if (refusal is null)
            Apply((ConfigurationOutcome.Run)outcome, apply, logger);
        else if (isAsked || refusal != _refusal)
            logger.ReloadRefused(refusal);
        _refusal = refusal;
    }

    /// <summary>A half-saved file can be valid, and must not open the API or silence the alerts.</summary>
    private IEnumerable<string> ErrorsOfEmptiedSettings(ConfigurationOutcome.Run newer) =>
        from key in Settings.All
        where key.IsReloadable && HasItems(Current, key) && !HasItems(newer, key)
        select $"{newer.File}: {key.Label} would become empty, so the file may be missing or half saved; if you "
            + "want that, restart the node.";

    private static bool HasItems(ConfigurationOutcome.Run run, ConfigurationKey key) =>
        key == Settings.SharedSecret ? run.Options.SharedSecrets.Count > 0 : run.Values.HasItems(key);

    private void Apply(ConfigurationOutcome.Run newer, Action<XCronOptions> apply, ILogger logger)
    {
        var changed = Settings.All.Where(key => newer.Values.Differs(key, Current.Values)).ToList();
        var reloaded = changed.Where(static key => key.IsReloadable).Select(static key => key.Label).ToList();
        var needRestart = changed.Where(static key => !key.IsReloadable).Select(static key => key.Label).ToList();
        if (!newer.Options.Credentials.SequenceEqual(Current.Options.Credentials))
            reloaded.Add($"[[{CredentialsRules.Table}]]");
        if (!newer.Options.SharedSecrets.SequenceEqual(Current.Options.SharedSecrets))
            reloaded = [.. reloaded.Union([Settings.SharedSecret.Label])];
        Current = ConfigurationLoader.Merge(Current, newer);
        apply(Current.Options);

        logger.Reloaded(reloaded.Count > 0 ? string.Join(", ", reloaded) : "nothing");
        if (needRestart.Count > 0)
            logger.RestartNeeded(string.Join(", ", needRestart));
        foreach (var key in Settings.All.Where(key => key.IsReloadable && newer.Values.IsOverridden(key)))
            logger.SettingOverridden(key.Label, newer.Values.WhereFirst(key));
    }

    /// <param name="Main">xcron.toml.</param>
    /// <param name="Secrets">[peer] shared_secret_file, or null.</param>
    private sealed record Files(ConfigurationFile Main, ConfigurationFile? Secrets);
}
