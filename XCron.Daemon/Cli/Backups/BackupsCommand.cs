using System.CommandLine;
using System.Text.Json.Nodes;
using XCron.Daemon.Cli.Output;
using XCron.Daemon.Contract;

namespace XCron.Daemon.Cli.Backups;

internal static class BackupsCommand
{
    /// <summary>On a terminal, the many backups of one cluster must not hide those of another.</summary>
    private const int MaxShownOfCluster = 5;

    private static readonly Argument<string> Location = new("LOCATION")
    {
        Description = $"A directory or a bucket. Default: {BackupLocation.Variable}",
        Arity = ArgumentArity.ZeroOrOne,
    };

    public static readonly CliCommand Command =
        new("backups", "List the automatic backups in a directory or bucket", RunAsync)
    {
        Takes = [Location, BackupLocation.Cluster, BackupLocation.Endpoint],
        Remarks = "It needs no node. For a bucket, it needs the same variables as a node, such as AWS_ACCESS_KEY_ID.",
        Examples = ["xcron backups s3://bucket/xcron/", "xcron backups /backups --cluster 5f2c81d0"],
    };

    private static async Task<int> RunAsync(Invocation cli)
    {
        if ((cli.Get(Location) ?? cli.Variable(BackupLocation.Variable)) is not [_, ..] path)
            throw CommandException.Usage("LOCATION is missing; name a directory, or a bucket such as s3://bucket/");
        var location = new BackupLocation(cli, path);
        var clusters = await location.ListAsync();
        if (cli.IsJson)
            cli.Terminal.Json(new JsonObject { ["backups"] = JsonOf(location, clusters) }.ToJsonString());
        else if (clusters.Count == 0)
            cli.Terminal.Note($"{path} has no automatic backups.");
        else
            Show(cli, clusters);
        return ExitCode.Ok;
    }

    private static JsonArray JsonOf(BackupLocation location, IReadOnlyList<ClusterBackups> clusters) =>
    [
        .. from cluster in clusters
           from file in cluster.Files
           select (JsonNode)new JsonObject
           {
               ["cluster"] = cluster.Cluster,
               ["time"] = file.Name.Time.ToUnixTimeSeconds(),
               ["bytes"] = file.Bytes,
               ["path"] = location.PathOf(file.Name.ToString()),
           },
    ];

    private static void Show(Invocation cli, IReadOnlyList<ClusterBackups> clusters)
    {
        var isTerminal = cli.Terminal.Width is not null;
        var limit = isTerminal && cli.Get(BackupLocation.Cluster) is null ? MaxShownOfCluster : int.MaxValue;
        var table = new Table("CLUSTER", "TIME", "BYTES", new("FILE", IsOptional: true));
        foreach (var (name, bytes) in clusters.SelectMany(cluster => cluster.Files.Take(limit)))
        {
            var time = new Moment(name.Time.ToUnixTimeMilliseconds());
            table.Add(name.Cluster, cli.Times.WithOffset(time), Words.Number(bytes), name.ToString());
        }

        table.WriteTo(cli.Terminal);
        foreach (var (id, files) in clusters.Where(cluster => cluster.Files.Count > limit))
            cli.Terminal.Line(Styled.Dim($"{id} has {Words.Count(files.Count, "backup")}; --cluster {id} lists all."));
    }
}
