using System.CommandLine;
using XCron.Daemon.BackupStores;
using XCron.Daemon.Cli.Files;
using XCron.Daemon.Platform;
using XCron.Daemon.Text;

namespace XCron.Daemon.Cli.Backups;

/// <summary>
/// A directory or a folder in a bucket that has automatic backups. The command line reads it without a node, with the
/// variables that a node would have.
/// </summary>
internal sealed class BackupLocation
{
    public const string Variable = "XCRON_BACKUP__TO";

    public static readonly Option<string> Cluster =
        Options.Text("--cluster", "ID", "Only the backups of this cluster, as \"xcron backups\" names it");

    public static readonly Option<string> Endpoint =
        Options.Text("--s3-endpoint", "URL", $"A store other than AWS. Default: {EndpointVariable}");

    private const string EndpointVariable = "XCRON_BACKUP__S3_ENDPOINT";
    private const string StyleVariable = "XCRON_BACKUP__S3_ADDRESSING_STYLE";
    private const string ChainVariable = "XCRON_BACKUP__S3_CREDENTIAL_CHAIN";
    private const int StepBytes = 64 * 1024;

    private readonly Invocation _cli;
    private readonly string _path;

    // Null for a directory.
    private readonly BackupOptions? _bucket;

    public BackupLocation(Invocation cli, string path)
    {
        _cli = cli;
        _path = path;
        var shown = UrlSecrets.Hide(path);
        if (!BackupOptions.IsValid(path) && !Directory.Exists(path))
            throw CommandException.Usage($"{shown}: must be a directory, or a bucket such as s3://bucket/xcron/");
        if (BackupOptions.IsBucket(path))
            _bucket = OptionsOf(cli, path);
        else if (!Directory.Exists(path))
            throw CommandException.Usage($"{shown}: there is no such directory");
    }

    /// <summary>Opens a file, a file in a bucket, or the newest backup of a cluster in a directory or bucket.</summary>
    /// <returns>The full name of what was opened, and its content. The content is null for "-", the input.</returns>
    public static async Task<(string Path, FileStream? File)> OpenAsync(Invocation cli, string path)
    {
        var nameStart = path.LastIndexOf('/') + 1;
        var isBucket = BackupOptions.IsBucket(path);

        // In a bucket, the extension marks a file. The name of the bucket itself, as in s3://backups.gz, is no file.
        var isFile = isBucket
            ? nameStart > "s3://".Length && Path.GetExtension(path) is ".gz" or ".jsonl"
            : !Directory.Exists(path);
        if (isFile && cli.Get(Cluster) is not null)
        {
            throw CommandException.Usage(
                $"{UrlSecrets.Hide(path)}: is no directory or folder of a bucket, which --cluster needs");
        }

        if (isFile && !isBucket)
            return (path, path == "-" ? null : TextFile.Open(path));

        var location = new BackupLocation(cli, isFile ? path[..nameStart] : path);
        var name = isFile ? path[nameStart..] : (await location.FindNewestAsync()).ToString();
        path = location.PathOf(name);
        return (path, isBucket ? await location.DownloadAsync(name) : TextFile.Open(path));
    }

    public string PathOf(string name) => $"{_path.TrimEnd('/')}/{name}";

    /// <summary>The backups by cluster. The cluster with the latest one is first. Follows --cluster.</summary>
    public async Task<IReadOnlyList<ClusterBackups>> ListAsync()
    {
        var files = _bucket is null
            ? DirectoryStore.List(_path, BackupName.Beginning)
            : await UseBucketAsync(static (store, deadline) => store.ListAsync(BackupName.Beginning, deadline.Token));
        ClusterBackups[] all =
        [
            .. from file in files
               let name = BackupName.Parse(file.Name)
               where name is not null
               group (Name: name, file.Bytes) by name.Cluster into same
               let newest = BackupName.NewestOf(same.Select(static file => file.Name))
               orderby newest.Time descending
               select new ClusterBackups(
                   same.Key, [.. same.OrderByDescending(file => (file.Name == newest, file.Name.Time))]),
        ];
        if (_cli.Get(Cluster) is not { } asked)
            return all;

        // Status shows the whole id of a cluster, and the names of backups have its beginning.
        var id = Guid.TryParse(asked, out var whole) ? BackupName.ShortIdOf(whole) : asked.ToLowerInvariant();
        return Array.FindAll(all, one => one.Cluster == id) is [_] found
            ? found
            : throw new CommandException(ExitCode.Failed, $"{_path} has no backup of the cluster \"{asked}\"")
                { Details = [.. all.Select(Describe)] };
    }

    private static BackupOptions OptionsOf(Invocation cli, string path)
    {
        var options = new BackupOptions
        {
            To = path,
            S3Endpoint = cli.Get(Endpoint) ?? cli.Variable(EndpointVariable)?.Trim() ?? "",
            S3AddressingStyle = cli.Variable(StyleVariable)?.Trim() is [_, ..] style ? style : "auto",
            S3CredentialChain = cli.Variable(ChainVariable)?.Trim() == "true",
            Aws = new AwsVariables(cli.Variable),
        };
        if (options.S3Endpoint.Length > 0 && !BackupOptions.IsEndpoint(options.S3Endpoint))
            throw CommandException.Usage("the endpoint must be a URL without a user, such as https://s3.example.com");
        if (!BackupOptions.AddressingStyles.Contains(options.S3AddressingStyle))
            throw CommandException.Usage($"{StyleVariable} must be auto, path or virtual");
        if (!OpenSsl.IsThere)
            throw CommandException.Usage($"{UrlSecrets.Hide(path)}: needs {OpenSsl.Missing}");
        return options.FindMissing(Endpoint.Name, $"{ChainVariable}=true").FirstOrDefault() is { } missing
            ? throw CommandException.Usage($"{UrlSecrets.Hide(path)}: needs {missing}")
            : options;
    }

    /// <summary>
    /// Refuses to choose between clusters. After a total loss, the latest backups are those of the new, empty cluster,
    /// and not the ones that the user wants.
    /// </summary>
    private async Task<BackupName> FindNewestAsync() => await ListAsync() switch
    {
        [] => throw new CommandException(ExitCode.Failed, $"{_path} has no automatic backups; name a file"),
        [var only] => only.Newest,
        var several => throw new CommandException(
                ExitCode.Usage, $"{_path} has the backups of {several.Count} clusters; choose one with --cluster")
            { Details = [.. several.Select(Describe)] },
    };

    private string Describe(ClusterBackups one) =>
        $"{one.Cluster}: {Words.Count(one.Files.Count, "backup")}, the newest of "
        + _cli.Times.Full(new(one.Newest.Time.ToUnixTimeMilliseconds()));

    private Task<FileStream> DownloadAsync(string name) => UseBucketAsync(async (store, deadline) =>
    {
        var (content, bytes) = await store.ReadAsync(name, deadline.Token);
        await using var _ = content;
        var file = CreateTemporary();
        var step = new byte[StepBytes];
        try
        {
            while (await content.ReadAsync(step, deadline.Token) is > 0 and var count)
            {
                await file.WriteAsync(step.AsMemory(0, count), deadline.Token);
                deadline.NoteProgress();
                _cli.Terminal.ShowProgress(bytes > 0 ? (double)file.Position / bytes : null, "Downloading");
            }

            await file.FlushAsync(deadline.Token);
            file.Position = 0;
            return file;
        }
        catch
        {
            await file.DisposeAsync();
            throw;
        }
    });

    /// <summary>A backup has secrets, so not even a killed process leaves this file behind.</summary>
    private static FileStream CreateTemporary()
    {
        var options = OperatingSystem.IsWindows() ? FileOptions.DeleteOnClose : FileOptions.None;
        var file = new FileStream(
            Path.GetTempFileName(), FileMode.Open, FileAccess.ReadWrite, FileShare.Delete, StepBytes, options);
        if (!OperatingSystem.IsWindows())
            File.Delete(file.Name);
        return file;
    }

    private async Task<T> UseBucketAsync<T>(Func<S3Store, BackupDeadline, Task<T>> use)
    {
        using var deadline = new BackupDeadline(_cli.Time, _cli.Interrupt);
        using var store = S3Store.Open(_bucket!);
        try
        {
            return await use(store, deadline);
        }
        catch (Exception error) when (
            error is IOException or OperationCanceledException && !_cli.Interrupt.IsCancellationRequested)
        {
            var where = _bucket!.S3Endpoint.Length > 0 ? _bucket.S3Endpoint : $"AWS in {_bucket.Aws.Region}";
            var cause = deadline.Token.IsCancellationRequested ? deadline.Cause : error.Message;
            throw new CommandException(ExitCode.Failed, $"{_path} at {where}: {cause}");
        }
    }
}

/// <param name="Cluster">The beginning of its id.</param>
/// <param name="Files">At least one. The newest is first.</param>
internal sealed record ClusterBackups(string Cluster, IReadOnlyList<(BackupName Name, long Bytes)> Files)
{
    public BackupName Newest => Files[0].Name;
}
