using XCron.Raft;
using static XCron.Daemon.Hosting.Configuration.Settings;

namespace XCron.Daemon.Hosting.Configuration;

/// <summary>
/// What a node needs besides valid settings, as far as that can be known without a port and without loading its data.
/// The start and --check-conf both ask here. Nothing is written or locked, so a node may be running meanwhile.
/// </summary>
internal static class StartRules
{
    /// <summary>Returns a sentence for each thing that would stop the start.</summary>
    public static IEnumerable<string> Broken(ConfigurationOutcome.Run run) =>
        [.. OfAddress(run), .. OfDirectory(run), .. OfDataBesideFile(run), .. OfLocalKey(run), .. OfCluster(run)];

    private static IEnumerable<string> OfAddress(ConfigurationOutcome.Run run)
    {
        var bind = run.Options.Get(Bind);
        if (!run.Environment.CanListenOn(bind))
        {
            yield return $"{run.Values.WhereFirst(Bind)}: bind is \"{bind}\"; must be \"0.0.0.0\" or an address of "
                + $"this machine ({string.Join(", ", run.Environment.Addresses)}).";
        }
    }

    private static IEnumerable<string> OfDirectory(ConfigurationOutcome.Run run)
    {
        // The start creates the folders that are missing.
        var directory = Path.TrimEndingDirectorySeparator(run.Options.RaftDir);
        var existing = WithParents(directory).FirstOrDefault(Path.Exists);
        var start = $"{run.Values.WhereFirst(RaftDir)}: raft_dir is {ValueMistakes.Quote(directory)}";
        if (existing is null)
            yield return $"{start}; must be on a drive that exists.";
        else if (!Directory.Exists(existing))
            yield return $"{start}, but {existing} is a file; must be a folder.";
        else if (!run.Environment.MayWriteIn(existing))
            yield return $"{start}, but {existing} is not writable. {DeniedAccess.AdviceForDirectory(directory)}";
    }

    /// <summary>From another working directory, the same file would begin an empty node that looks healthy.</summary>
    private static IEnumerable<string> OfDataBesideFile(ConfigurationOutcome.Run run)
    {
        if (run.File.Name is not { } name)
            yield break;

        // With an absolute raft_dir, both places are the same.
        var given = run.Values.Get(RaftDir);
        var folder = Path.GetDirectoryName(Path.GetFullPath(name, run.Environment.WorkingDirectory))!;
        var beside = Path.TrimEndingDirectorySeparator(Path.GetFullPath(given, folder));
        var here = Path.TrimEndingDirectorySeparator(run.Options.RaftDir);
        if (RaftDirectory.MayHaveData(beside) && !RaftDirectory.MayHaveData(here))
        {
            yield return $"{run.Values.WhereFirst(RaftDir)}: raft_dir is {ValueMistakes.Quote(given)}, which is {here} "
                + $"from this working directory. That has no data, but {beside} beside the configuration file has. To "
                + $"use that data, start xcron in {folder}, or set raft_dir to {beside}. To begin an empty node, set "
                + $"raft_dir to {here}.";
        }
    }

    /// <summary>The start deletes this file and writes it anew, after it has created raft_dir.</summary>
    private static IEnumerable<string> OfLocalKey(ConfigurationOutcome.Run run)
    {
        if (run.Options.Get(LocalKeyFile) is not [_, ..] name)
            yield break;

        var path = FullPathOf(name);
        var folder = Path.GetDirectoryName(path);
        var created = WithParents(FullPathOf(run.Options.RaftDir)).ToList();
        var start = $"{run.Values.WhereFirst(LocalKeyFile)}: {LocalKeyFile.Label} is {ValueMistakes.Quote(name)}";
        if (folder is null || Directory.Exists(path) || created.Contains(path) || Path.EndsInDirectorySeparator(name))
            yield return $"{start}, which is a folder; must be a file.";
        else if (Directory.Exists(folder) ? !run.Environment.MayWriteIn(folder) : !created.Contains(folder))
            yield return $"{start}; must be in a folder that exists, and in which xcron may write.";
        else if (IsAtPath(run.File) || IsAtPath(run.SecretFile))
            yield return $"{start}, which has the configuration; must be a file that xcron may overwrite.";

        bool IsAtPath(ConfigurationFile? file) => file?.Name is { } other && FullPathOf(other) == path;

        string FullPathOf(string relative) =>
            Path.TrimEndingDirectorySeparator(Path.GetFullPath(relative, run.Environment.WorkingDirectory));
    }

    private static IEnumerable<string> OfCluster(ConfigurationOutcome.Run run)
    {
        if (PartOptions.Node(run.Options).FindMistake() is { } mistake)
            yield return $"{run.Values.WhereFirst(Self, PeerHosts, Join)}: {mistake}";
    }

    private static IEnumerable<string> WithParents(string path)
    {
        for (var next = path; next is not null; next = Path.GetDirectoryName(next))
            yield return next;
    }
}
