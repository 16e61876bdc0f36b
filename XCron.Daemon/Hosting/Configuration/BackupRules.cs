using XCron.Daemon.BackupStores;
using XCron.Daemon.Platform;
using static XCron.Daemon.Hosting.Configuration.Settings;

namespace XCron.Daemon.Hosting.Configuration;

/// <summary>Checks the settings of [backup]. It does not call the store: a node must start without it.</summary>
internal static class BackupRules
{
    public static BackupOptions Read(ConfigurationValues values, ProcessEnvironment environment) => new()
    {
        To = values.Get(BackupTo) is var to && (to.Length == 0 || BackupOptions.IsBucket(to))
            ? to
            : Path.GetFullPath(to, environment.WorkingDirectory),
        Every = values.Get(BackupEvery),
        Keep = values.Get(BackupKeep),
        S3Endpoint = values.Get(S3Endpoint),
        S3AddressingStyle = values.Get(S3AddressingStyle),
        S3CredentialChain = values.Get(S3CredentialChain),
        Aws = new AwsVariables(environment.Environment),
    };

    /// <summary>Returns a sentence for each broken rule.</summary>
    public static IEnumerable<string> Broken(ConfigurationValues values, ProcessEnvironment environment)
    {
        var to = values.Get(BackupTo);
        var hasEndpoint = values.Get(S3Endpoint).Length > 0;
        if (to.Length == 0)
            yield break;

        var start = $"{values.WhereFirst(BackupTo)}: {BackupTo.Label} is {ValueMistakes.Quote(to)}";
        if (!BackupOptions.IsBucket(to))
        {
            if (hasEndpoint)
                yield return $"{start}, but s3_endpoint is given; must begin with s3://.";
            if (FullPathOf(to).StartsWith(FullPathOf(values.Get(RaftDir)), StringComparison.Ordinal))
                yield return $"{start}; must be outside raft_dir, so that it is not lost or moved with it.";
            yield break;
        }

        foreach (var missing in Read(values, environment).FindMissing(S3Endpoint.Name, S3CredentialChain.Name))
            yield return $"{start}; this needs {missing}.";
        if (!environment.HasOpenSsl)
            yield return $"{start}; this needs {OpenSsl.Missing}.";

        string FullPathOf(string directory) => Path.GetFullPath(directory + "/", environment.WorkingDirectory);
    }
}
