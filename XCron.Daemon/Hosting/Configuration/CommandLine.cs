using XCron.Daemon.Cli.Commands;

namespace XCron.Daemon.Hosting.Configuration;

/// <summary>The parsed command line.</summary>
internal sealed record CommandLine
{
    private const string Check = "--check-conf";

    private static readonly Dictionary<string, string> Probes =
        new() { ["--check-live"] = "livez", ["--check-ready"] = "readyz" };

    public CommandLineRequest Ask { get; private init; }

    /// <summary>The file given with --conf, or null.</summary>
    public string? ConfPath { get; private init; }

    /// <summary>Whether to check the configuration as a start would, and then end.</summary>
    public bool OnlyChecks { get; private init; }

    /// <summary>The path of monitor_port at which to ask a running node, or null.</summary>
    public string? ProbePath { get; private init; }

    public IReadOnlyList<Setting> Settings { get; private init; } = [];

    public IReadOnlyList<string> Errors { get; private init; } = [];

    public static CommandLine Parse(IReadOnlyList<string> arguments)
    {
        if (arguments is ["help", "settings"])
            return new CommandLine { Ask = CommandLineRequest.SettingsHelp };
        if (arguments is ["help", CliProgram.TestServer])
            return new CommandLine { Ask = CommandLineRequest.Help };
        if (arguments is ["help", RecoverRequest.Command])
            return new CommandLine { Ask = CommandLineRequest.RecoverHelp };

        string? confPath = null;
        var settings = new List<Setting>();
        var errors = new List<string>();
        for (var i = 0; i < arguments.Count; i++)
        {
            var argument = arguments[i];
            if (AskOf(argument) is { } ask)
                return new CommandLine { Ask = ask };
            if (argument == Check || Probes.ContainsKey(argument))
                continue;

            // -conf means --conf. It is the only option with a value that can have a single dash.
            var name = argument.Split('=')[0];
            var isOption = name == "-conf" || (name.StartsWith("--", StringComparison.Ordinal) && IsPlainName(name));
            if (!isOption)
            {
                errors.Add(Unexpected(argument, settings.LastOrDefault()));
                continue;
            }

            var equals = argument.IndexOf('=');
            var option = equals < 0 ? argument : argument[..equals];
            string value;
            if (equals >= 0)
                value = argument[(equals + 1)..];
            else if (i + 1 < arguments.Count && !arguments[i + 1].StartsWith("--", StringComparison.Ordinal))
                value = arguments[++i];
            else
            {
                errors.Add($"option {option}: has no value; write {option} VALUE or {option}=VALUE.");
                continue;
            }

            if (option is not ("-conf" or "--conf"))
                settings.Add(new Setting(
                    option[2..], RawValue.Untyped(value), SettingOrigin.CommandLine, $"option {option}"));
            else if (confPath is null && value.Length > 0)
                confPath = value;
            else
                errors.Add($"option {option}: must have one file name, and only once.");
        }

        foreach (var twice in settings.GroupBy(setting => setting.Path).Where(group => group.Count() > 1))
            errors.Add($"option --{twice.Key}: is given {twice.Count()} times; must be given only once.");
        return new CommandLine
        {
            ConfPath = confPath, OnlyChecks = arguments.Contains(Check), Settings = settings, Errors = errors,
            ProbePath = arguments.Select(Probes.GetValueOrDefault).LastOrDefault(static path => path is not null),
        };
    }

    private static CommandLineRequest? AskOf(string argument) => argument switch
    {
        "--help" or "-h" => CommandLineRequest.Help,
        "--version" => CommandLineRequest.Version,
        "--default-conf" => CommandLineRequest.DefaultFile,
        "--hash-key" => CommandLineRequest.HashKey,
        _ => null,
    };

    private static bool IsPlainName(string name) =>
        name.All(static sign => char.IsAsciiLetterOrDigit(sign) || sign is '-' or '_' or '.');

    private static string Unexpected(string argument, Setting? previous)
    {
        // The address of a hook is a secret.
        if (argument.Contains("://", StringComparison.Ordinal))
            return "A URL stands where an option must be. Separate several values of an option by commas.";

        // The shell splits a secret at its spaces.
        if (previous is not null && Configuration.Settings.Find(previous.Path) is { IsSecret: true } secret)
            return $"option {secret.Option}: is followed by a word that is not an option. Put the value in quotes.";

        var written = argument.Split('=')[0];
        if (!IsPlainName(written) || ValueMistakes.LooksSecret(written))
            return "A value stands where an option must be. Write --NAME VALUE or --NAME=VALUE.";

        var name = written.TrimStart('-');
        var meant = argument.StartsWith('-') && NearMiss.Find(name) is { } key ? $"; did you mean {key.Option}?" : ".";
        return $"\"{written}\" is not an option{meant}";
    }
}

/// <summary>What the command line asks the program to do.</summary>
internal enum CommandLineRequest
{
    Run = 0,
    Help = 1,
    Version = 2,
    DefaultFile = 3,
    HashKey = 4,
    SettingsHelp = 5,
    RecoverHelp = 6,
}

/// <summary>What "xcron_server recover" should do with a data directory.</summary>
/// <param name="CutsDamage">Whether forcing a new cluster may drop the data after damage.</param>
/// <param name="IsConfirmed">Whether to do it; otherwise the command only shows what it would do.</param>
internal sealed record RecoverRequest(RecoverAction Action, bool CutsDamage, bool IsConfirmed)
{
    public const string Command = "recover";

    private const string Show = "--show";
    private const string Cut = "--cut-damage";
    private const string Force = "--force-new-cluster";
    private const string Rejoin = "--rejoin";
    private const string Moved = "--moved";
    private const string Wait = "--wait";
    private const string Yes = "--yes";

    /// <summary>What the journal says about it. Null if it risks no data of the cluster.</summary>
    public string? Note => Action switch
    {
        RecoverAction.CutDamage => Cut,
        RecoverAction.ForceNewCluster => CutsDamage ? $"{Force} {Cut}" : Force,
        RecoverAction.Moved => Moved,
        _ => null,
    };

    /// <summary>
    /// Removes the command and its switches from the arguments. Returns null if the command is not there.
    /// </summary>
    /// <param name="arguments">All arguments. The command must be the first.</param>
    /// <param name="rest">The other arguments, which are settings as for a start.</param>
    /// <param name="error">Which switches cannot be used together, or null.</param>
    public static RecoverRequest? Parse(
        IReadOnlyList<string> arguments, out IReadOnlyList<string> rest, out string? error)
    {
        rest = arguments;
        error = null;
        if (arguments.Count == 0 || arguments[0] != Command)
            return null;

        string[] switches = [Show, Cut, Force, Rejoin, Moved, Wait, Yes];
        var given = arguments.Skip(1).Where(switches.Contains).ToHashSet(StringComparer.Ordinal);
        rest = [.. arguments.Skip(1).Where(argument => !given.Contains(argument))];
        var isConfirmed = given.Remove(Yes);

        // Only one action may remain. With --force-new-cluster, --cut-damage is no second action: it sets CutsDamage.
        var cuts = given.Contains(Cut);
        if (given.Contains(Force))
            given.Remove(Cut);
        if (given.Count > 1)
            error = $"{Command}: {string.Join(" and ", given.Order(StringComparer.Ordinal))} cannot be used together.";

        var action = (given.Count == 1 ? given.Single() : Show) switch
        {
            Cut => RecoverAction.CutDamage,
            Force => RecoverAction.ForceNewCluster,
            Rejoin => RecoverAction.Rejoin,
            Moved => RecoverAction.Moved,
            Wait => RecoverAction.Wait,
            _ => RecoverAction.Show,
        };
        return new RecoverRequest(action, cuts, isConfirmed);
    }
}

internal enum RecoverAction
{
    /// <summary>Shows what the directory contains.</summary>
    Show = 0,

    /// <summary>Continues with the data before the damage.</summary>
    CutDamage = 1,

    /// <summary>Makes this node the only member of its cluster, after a majority was lost.</summary>
    ForceNewCluster = 2,

    /// <summary>Moves the data away, so that the node can join as a new one.</summary>
    Rejoin = 3,

    /// <summary>Lets a node count at its new address before the cluster has recorded the move.</summary>
    Moved = 4,

    /// <summary>Does nothing until it is stopped. It keeps a container alive that has no other program.</summary>
    Wait = 5,
}
