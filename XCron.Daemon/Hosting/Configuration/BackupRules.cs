using XCron.Daemon.Api.Backups;
using XCron.Daemon.Node.Diagnostics;
using static XCron.Daemon.Hosting.Configuration.Settings;

namespace XCron.Daemon.Hosting.Configuration;

/// <summary>What the place for backups needs. The store itself is not asked: a node must start without it.</summary>
internal static class BackupRules
{
    /// <summary>Returns a sentence for each broken rule.</summary>
    public static IEnumerable<string> Broken(ConfigurationValues values, ProcessEnvironment environment)
    {
        var (to, hasEndpoint) = (values.Get(BackupTo), values.Get(S3Endpoint).Length > 0);
        if (to.Length == 0)
            yield break;

        var start = $"{values.WhereFirst(BackupTo)}: {BackupTo.Label} is \"{to}\"";
        if (!BackupOptions.IsBucket(to))
        {
            if (hasEndpoint)
                yield return $"{start}, but s3_endpoint is given; must begin with s3://.";
            if (FullPathOf(to).StartsWith(FullPathOf(values.Get(RaftDir)), StringComparison.Ordinal))
                yield return $"{start}; must be outside raft_dir, so that it is not lost or moved with it.";
            yield break;
        }

        var aws = new AwsVariables(environment.Environment);
        if (aws.KeyId.Length == 0 || aws.Secret.Length == 0)
            yield return $"{start}; this needs the variables AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY.";
        if (!hasEndpoint && aws.Region.Length == 0)
            yield return $"{start}; this needs the variable AWS_REGION, or s3_endpoint for another store.";
        if (!environment.HasOpenSsl)
            yield return $"{start}; this needs {OpenSsl.Missing}.";

        string FullPathOf(string directory) => Path.GetFullPath(directory + "/", environment.WorkingDirectory);
    }
}
