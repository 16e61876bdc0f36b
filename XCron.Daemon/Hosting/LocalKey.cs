using XCron.Daemon.Api.Access;
using XCron.Daemon.Hosting.Configuration;
using XCron.Daemon.Platform.Files;

namespace XCron.Daemon.Hosting;

/// <summary>
/// An admin key for the command line beside a node, as in its container. Only this process accepts it. Whoever can read
/// its file can read raft_dir too.
/// </summary>
internal static class LocalKey
{
    private const string Label = "local";

    /// <summary>Writes a new key. Hold the lock of raft_dir, so that a second start changes nothing.</summary>
    /// <returns>Null if no file is configured.</returns>
    public static ApiKeyHash? Write(XCronOptions options)
    {
        if (options.Get(Settings.LocalKeyFile) is not [_, ..] path)
            return null;

        // An existing file could be a link, or readable for others.
        File.Delete(path);
        var key = ApiKeyHash.NewKey();
        using (var writer = new StreamWriter(PrivateFiles.Create(path)))
            writer.Write($"{key}\n");
        return ApiKeyHash.TryParse($"admin:{Label}:{ApiKeyHash.Hash(key)}", out var hash) ? hash : null;
    }
}
