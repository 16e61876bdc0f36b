using System.CommandLine;
using System.Text.Json.Nodes;
using XCron.Daemon.Cli.Files;
using XCron.Daemon.Cli.Output;
using XCron.Daemon.Contract;
using XCron.Daemon.Definitions;
using XCron.Daemon.Definitions.Files;

namespace XCron.Daemon.Cli.Apply;

/// <summary>xcron apply FILE: shows what a file would change, asks, and changes it.</summary>
internal static class ApplyCommand
{
    private static readonly Argument<string> FileName =
        new("FILE") { Description = "TOML or JSON. - is the standard input" };

    private static readonly Option<bool> Check =
        Options.Switch("--check", "Like --dry-run, but exit with 3 if anything differs");

    private static readonly Option<bool> Prune =
        Options.Switch("--prune", "Delete the tasks of the set that the file lacks");

    private static readonly Option<bool> Adopt =
        Options.Switch("--adopt", "Take over existing tasks that belong to no set");

    public static readonly CliCommand Command =
        new("apply", "Make tasks, queues and calendars what a file says", RunAsync)
        {
            Takes = [FileName, Check, Prune, Adopt],
            Remarks = "It shows the changes and asks. Then it makes all of them, or none. The file names its set, and "
                + "has [[tasks]], [[queues]] and [[calendars]] with the fields of the API. ${NAME} in a string is a "
                + "variable of the environment. If the file has an env, only a cluster with that env accepts it.",
            Examples =
            [
                "xcron list --toml --output tasks.toml    # start from the tasks that exist",
                "xcron apply tasks.toml",
                "xcron apply tasks.toml --check     # in CI: has anything drifted?",
                "xcron apply tasks.toml --prune --yes",
            ],
        };

    private static async Task<int> RunAsync(Invocation cli)
    {
        var (path, file) = await ReadAsync(cli);
        var isDryRun = cli.IsDryRun || cli.Get(Check);

        // The fields of the file are JSON texts. Every value but false, "false" and null asks for a dry run.
        if (!isDryRun && file["dry_run"] is not (null or "false" or "\"false\"" or "null"))
        {
            cli.Terminal.Warn($"{path} has dry_run, so nothing is changed");
            isDryRun = true;
        }

        var plan = await SendAsync(cli, path, file, isDryRun: true);
        if (!isDryRun && plan.Data.HeadersIgnored)
            throw new CommandException(ExitCode.Failed, "without the role write, apply can only make a --dry-run");

        var differs = plan.Data.Changes.Count > 0;
        if (!cli.IsJson || (differs && !isDryRun))
            await new PlanView(cli).ShowAsync(plan.Data, file["set"]);
        if (isDryRun || !differs)
        {
            if (cli.IsJson)
                cli.Terminal.Json(plan.Json);
            return differs && cli.Get(Check) ? ExitCode.Differs : ExitCode.Ok;
        }

        await cli.ConfirmAsync($"Apply {Words.Count(plan.Data.Changes.Count, "change")}?");

        // The field Plan is a fingerprint: a hash of the request and of what the dry run has read. If it is sent back,
        // the node applies the file only if the hash is still the same.
        if (cli.Asks)
            file["plan"] = FileValue.Quote(plan.Data.Plan!);

        var applied = await SendAsync(cli, path, file, isDryRun: false);
        if (cli.IsJson)
            cli.Terminal.Json(applied.Json);
        else
            cli.Terminal.Line(Styled.Green("Applied: "), PlanView.Totals(applied.Data));
        return ExitCode.Ok;
    }

    private static async Task<(string Path, ApplyFile File)> ReadAsync(Invocation cli)
    {
        var path = cli.Get(FileName)!;
        if (Path.GetExtension(path).ToLowerInvariant() is ".yaml" or ".yml")
            throw CommandException.Usage($"{path}: xcron does not read YAML; must be TOML or JSON");
        var file = new ApplyFile(path, await TextFile.ReadAsync(path, cli), cli.Variable);
        foreach (var warning in file.Warnings.Take(FileProblem.MaxShown))
            cli.Terminal.Warn(warning.In(path));
        if (!file.IsReadable)
            throw Refusal(cli, path, file.Errors);
        file.KeepOnly(ApplyRequest.Fields);
        file.RequireSet();
        if (cli.Get(Prune))
            file["prune"] = "true";
        if (cli.Get(Adopt))
            file["adopt"] = "true";
        return (path, file);
    }

    /// <summary>
    /// Throws if the file has errors. The node still gets the dry run, so that all are found at once.
    /// </summary>
    private static async Task<ApiReply<ApplyResponse>> SendAsync(
        Invocation cli, string path, ApplyFile file, bool isDryRun)
    {
        file["dry_run"] = isDryRun ? "true" : "false";
        IEnumerable<FileProblem> found = [];
        try
        {
            var request = ApiRequest.Post("apply", file.ToRequest(), isRepeatable: true) with { IsDryRun = isDryRun };
            var reply = await cli.Api.SendAsync<ApplyResponse>(request);
            if (file.Errors.Count == 0)
                return reply;
        }
        catch (ApiException error) when (error.Envelope.DataAs<ApplyResponse>()?.Errors is { Count: > 0 } errors)
        {
            found = errors.Select(file.Locate);
        }
        catch (ApiException error) when (error.Code is ApiCode.BadRequest or ApiCode.TooLarge)
        {
            found = [file.Locate(error.Envelope.Field, error.Envelope.Message ?? "")];
        }
        catch (CommandException error) when (file.Errors.Count > 0)
        {
            cli.Terminal.Warn($"there may be more errors, because no node has checked the file: {error.Message}");
        }

        // If a variable is missing, the request has its name in place of its value, and the node may complain about
        // that too. So the node's errors are dropped for the lines and items that already have one.
        var known = file.Errors.Select(static error => (error.Line, error.Item)).ToHashSet();
        throw Refusal(cli, path, [.. file.Errors, .. found.Where(error => !known.Contains((error.Line, error.Item)))]);
    }

    private static CommandException Refusal(Invocation cli, string path, List<FileProblem> errors)
    {
        errors = [.. errors.OrderBy(static error => error.Line).Take(FileProblem.MaxShown)];
        if (cli.IsJson)
        {
            var items = errors.Select(error => (JsonNode)new JsonObject
            {
                ["file"] = path,
                ["line"] = error.Line > 0 ? error.Line : null,
                ["item"] = error.Item,
                ["message"] = error.Message,
            });
            cli.Terminal.Json(new JsonObject { ["errors"] = new JsonArray([.. items]) }.ToJsonString());
        }

        return FileErrors.Report(cli.Terminal, errors.ConvertAll(error => error.In(path)));
    }
}
