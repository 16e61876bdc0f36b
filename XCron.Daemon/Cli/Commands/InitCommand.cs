using System.CommandLine;
using System.Text;
using System.Text.Json.Nodes;
using XCron.Daemon.Platform.Files;

namespace XCron.Daemon.Cli.Commands;

internal static class InitCommand
{
    private const string DefaultName = "xcron.toml";

    /// <summary>The key of the secret that the chart names in shared_secret_file.</summary>
    private const string SecretName = "shared-secret";

    private static readonly Option<string> Peers =
        Options.Text("--peers", "HOSTS", "All nodes of a cluster, separated by commas. Each can have a peer port");

    private static readonly Option<string> Output =
        Options.Text("--output", "FILE", "The file to write. Default: XCRON_CONF, or xcron.toml");

    private static readonly Option<bool> Kubernetes =
        Options.Switch("--kubernetes", $"Write the two files of the pods' secret: {DefaultName} and {SecretName}");

    public static readonly CliCommand Command = new("init", "Write a configuration with new keys and secrets", RunAsync)
    {
        Takes = [Peers, Output, Kubernetes],
        Remarks = "Only you can read the file. It has a secret for the nodes, one that signs callbacks, the hashes of "
            + "two API keys, and backups into a folder. The keys are printed only once. It asks no node, and never "
            + "overwrites a file.",
        Examples = ["xcron init", "xcron init --peers 10.0.0.1,10.0.0.2,10.0.0.3", "xcron init --kubernetes"],
    };

    private static Task<int> RunAsync(Invocation cli)
    {
        var isForKubernetes = cli.Get(Kubernetes);
        if (isForKubernetes && cli.Get(Peers) is not null)
            throw CommandException.Usage("use --kubernetes without --peers, because the manifest names the nodes");

        var path = cli.Get(Output) ?? (cli.Variable("XCRON_CONF") is [_, ..] named ? named : DefaultName);
        var draft = cli.Draft(cli.Get(Peers), isForKubernetes);
        List<(string Path, string Text)> files = [(path, draft.Text)];
        if (isForKubernetes)
            files.Add((Path.Join(Path.GetDirectoryName(path), SecretName), $"{draft.SharedSecret}\n"));
        files.ForEach(static file => ThrowUnlessFree(file.Path));

        var names = string.Join(" and ", files.Select(static file => file.Path));
        var result = new JsonObject { ["files"] = new JsonArray([.. files.Select(static one => (JsonNode)one.Path)]) };
        if (cli.IsDryRun)
            return Task.FromResult(cli.ReportDryRun($"Would write {names}.", result));

        WriteAllOrNone(files);
        if (cli.IsJson)
        {
            result["admin_key"] = draft.AdminKey;
            result["write_key"] = draft.WriteKey;
            cli.Terminal.Json(result.ToJsonString());
            return Task.FromResult(ExitCode.Ok);
        }

        cli.Terminal.Note($"Wrote {names}. Save these API keys now, because xcron keeps only their hashes:");
        cli.Terminal.Line($"admin key, for you:           {draft.AdminKey}");
        cli.Terminal.Line($"write key, for your services: {draft.WriteKey}");
        var steps = isForKubernetes ? StepsInKubernetes(path, files[1].Path) : StepsOnMachines(cli, path, draft);
        foreach (var line in steps.Prepend(""))
            cli.Terminal.Note(line);
        return Task.FromResult(ExitCode.Ok);
    }

    private static void ThrowUnlessFree(string path)
    {
        if (Path.Exists(path))
        {
            throw new CommandException(ExitCode.Usage, $"{path} exists, and init never overwrites a file")
            {
                Details = ["Run it in an empty folder, or name a new file with --output."],
            };
        }

        if (!Directory.Exists(Path.GetDirectoryName(Path.GetFullPath(path))))
            throw CommandException.Usage($"{path}: must be a file in a folder that exists");
    }

    /// <summary>Half a file could be valid without its keys, and would stand in the way of the next try.</summary>
    private static void WriteAllOrNone(List<(string Path, string Text)> files)
    {
        var created = new List<string>();
        try
        {
            foreach (var (path, text) in files)
            {
                using var file = PrivateFiles.Create(path);
                created.Add(path);
                file.Write(Encoding.UTF8.GetBytes(text));
                file.Flush(flushToDisk: true);
            }

            created.Clear();
        }
        finally
        {
            created.ForEach(File.Delete);
        }
    }

    private static IEnumerable<string> StepsOnMachines(Invocation cli, string path, NewConfiguration draft)
    {
        var start = cli.WithProgramName($"xcron --conf {InShell(path)}");
        yield return cli.Get(Peers) is null ? "Start the node:" : "Copy the file to each node, and start it there:";
        yield return $"  {start}";
        if (draft.HowToStart is { } further)
            yield return further;
        if (OperatingSystem.IsLinux())
        {
            yield return "Or, with the Debian package:";
            yield return $"  sudo install -b -m 640 -g xcron {InShell(path)} /etc/xcron/xcron.toml";
            yield return "  sudo systemctl restart xcron";
        }

        yield return "Only you can read the file. If the node runs as another user, give the file to that user.";
        yield return "Name an alert address at the end of the file. For commands, put a key into XCRON_API_KEY.";
    }

    private static string[] StepsInKubernetes(string path, string secretPath) =>
    [
        $"Name an alert address at the end of {path}, and create the secret:",
        $"  kubectl create secret generic xcron --from-file={DefaultName}={InShell(path)} "
        + $"--from-file={InShell(secretPath)}",
        "A pod has no folder for backups. docs/operate/kubernetes.md says how to give it a bucket.",
    ];

    private static string InShell(string path) => path.Contains(' ') ? $"\"{path}\"" : path;
}
