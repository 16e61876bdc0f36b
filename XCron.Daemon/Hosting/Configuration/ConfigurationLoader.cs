using System.Net;
using XCron.Daemon.Node.Alerts;
using XCron.Daemon.Node.Callbacks;
using XCron.Daemon.Platform;
using XCron.Daemon.Schedules;
using XCron.Daemon.Text;

namespace XCron.Daemon.Hosting.Configuration;

/// <summary>
/// Reads the file, the environment and the command line, and checks all settings before anything starts. The command
/// line overrides the environment, which overrides the file.
/// </summary>
/// <remarks>
/// This is not a provider of Microsoft.Extensions.Configuration, for three reasons. There, every value is text, without
/// a line number or a type. Lists from two sources are merged item by item, so a shorter list in the environment would
/// keep the last peers of the file. And unknown keys are ignored silently.
/// </remarks>
internal static class ConfigurationLoader
{
    public static ConfigurationOutcome Load(ProcessEnvironment environment) => Load(environment, changed: null);

    /// <summary>Checks a changed file as a start would. Its errors are for the log, so they quote no value.</summary>
    /// <returns>A <see cref="ConfigurationOutcome.Run"/> or a <see cref="ConfigurationOutcome.Refused"/>.</returns>
    public static ConfigurationOutcome LoadAgain(ConfigurationOutcome.Run running, ConfigurationFile changed) =>
        Load(running.Environment, changed);

    /// <summary>Returns the running configuration, with the reloadable settings of the newer one.</summary>
    public static ConfigurationOutcome.Run Merge(ConfigurationOutcome.Run running, ConfigurationOutcome.Run newer)
    {
        var values = running.Values.WithReloadableOf(newer.Values);
        var old = running.Options;
        var options = OptionsOf(
            values, running.Environment, old.Self, old.DefaultTimezone, old.Tls, newer.Options.Credentials,
            newer.Options.SharedSecrets);
        return newer with { Options = options, Values = values };
    }

    private static ConfigurationOutcome Load(ProcessEnvironment environment, ConfigurationFile? changed)
    {
        var recover = RecoverRequest.Parse(environment.Arguments, out var arguments, out var contradiction);
        var commandLine = CommandLine.Parse(arguments);
        if (commandLine.Ask == CommandLineRequest.HashKey)
        {
            return environment.HasOpenSsl
                ? KeyHasher.Hash(environment.ReadInputLine())
                : new ConfigurationOutcome.Refused([$"--hash-key: needs {OpenSsl.Missing}."]);
        }

        if (commandLine.Ask == CommandLineRequest.Help && recover is not null)
            return new ConfigurationOutcome.Print(TextOf(CommandLineRequest.RecoverHelp, environment.ProgramName));
        if (commandLine.Ask != CommandLineRequest.Run)
            return new ConfigurationOutcome.Print(TextOf(commandLine.Ask, environment.ProgramName));

        var errors = new List<string>(commandLine.Errors);
        if (contradiction is not null)
            errors.Add(contradiction);
        var file = changed ?? ConfigurationFile.Read(environment, commandLine.ConfPath);
        var toml = SettingsOf(file, environment, errors);
        var values = new ConfigurationValues { QuotesValues = changed is null };
        Setting[] settings =
            [.. toml?.Settings ?? [], .. EnvironmentSettings.Read(environment.Environment), .. commandLine.Settings];
        foreach (var setting in settings)
            values.Take(setting);

        errors.AddRange(values.Errors);

        // A probe only needs the address of the running node, so it ignores errors in the file. Otherwise, a wrong edit
        // would make a healthy node fail its health check.
        if (commandLine is { ProbePath: { } path, Errors.Count: 0 })
            return new ConfigurationOutcome.Probe(values.Get(Settings.Bind), values.Get(Settings.MonitorPort), path);
        if (errors.Count == 0)
            errors.AddRange(ProtectionRules.Broken(values));
        if (errors.Count == 0)
            errors.AddRange(OptionsRules.Broken(values));

        // The command recover starts no node, so it skips the checks of the machine and of the backups.
        if (errors.Count == 0 && recover is null)
            errors.AddRange([.. MachineRules.Broken(values, environment), .. BackupRules.Broken(values, environment)]);
        if (errors.Count > 0)
            return new ConfigurationOutcome.Refused(errors);

        var self = FindSelf(values, environment, errors);
        var zone = FindZone(values, environment, errors);
        var tls = TlsRules.Read(values, environment.WorkingDirectory, errors);
        var credentials = CredentialsRules.Read(toml, environment, errors);
        var secretFile = SharedSecretRules.ReadFile(values, environment);
        var secrets = SharedSecretRules.Read(values, secretFile, errors);
        if (errors.Count > 0)
            return new ConfigurationOutcome.Refused(errors);

        var options = OptionsOf(values, environment, self, zone, tls, credentials, secrets);
        if (recover is not null && !commandLine.OnlyChecks)
            return new ConfigurationOutcome.Recover(options, recover);

        // A reload starts nothing, and must be able to remove a key whatever has happened to the machine since.
        var run = new ConfigurationOutcome.Run(options, file, values, environment) { SecretFile = secretFile };
        if (changed is null)
            errors.AddRange(StartRules.Broken(run));
        if (errors.Count > 0)
            return new ConfigurationOutcome.Refused(errors);
        if (!commandLine.OnlyChecks)
            return run;

        return new ConfigurationOutcome.Print(
            $"The configuration is valid ({file.Name ?? "no file"}).\n" + SettingWarnings.TextOf(options, environment));
    }

    private static string TextOf(CommandLineRequest ask, string program) => ask switch
    {
        CommandLineRequest.Help => ConfigurationText.Help(program),
        CommandLineRequest.SettingsHelp => ConfigurationText.SettingsHelp(program),
        CommandLineRequest.RecoverHelp => ConfigurationText.RecoverHelp(program),
        CommandLineRequest.DefaultFile => ConfigurationText.DefaultFile(),
        _ => $"xcron {DaemonVersion.Full}\n",
    };

    private static TomlSettings? SettingsOf(ConfigurationFile file, ProcessEnvironment environment, List<string> errors)
    {
        if (file.Error is not null)
            errors.Add(file.Error);
        if (file is not { Name: { } name, Error: null })
            return null;
        var read = TomlSettings.Read(name, file.Text, environment.Environment);
        errors.AddRange(read.Errors);
        return read;
    }

    private static string FindSelf(ConfigurationValues values, ProcessEnvironment environment, List<string> errors)
    {
        // If xcron listens on only one address, peers can only reach this one.
        var bind = values.Get(Settings.Bind);
        var isEverywhere = bind.Equals(IPAddress.Any) || bind.Equals(IPAddress.IPv6Any);
        var detected = SelfAddress.Detect(
            values.Get(Settings.PeerHosts),
            values.Get(Settings.Self),
            isEverywhere ? environment.Addresses : [bind],
            environment.HostName,
            values.Get(Settings.PeerPort));
        if (detected is SelfAddress.Found found)
            return found.Address;

        var where = values.WhereFirst(Settings.PeerHosts);
        errors.Add($"{where}: {((SelfAddress.Unclear)detected).Message}");
        return "";
    }

    private static Zone FindZone(ConfigurationValues values, ProcessEnvironment environment, List<string> errors)
    {
        var name = values.Get(Settings.DefaultTimezone);
        var isLocal = name.Length == 0;
        var variable = environment.Environment.GetValueOrDefault(ZoneVariable.Name, "");
        if (isLocal && !OperatingSystem.IsWindows() && !ZoneVariable.IsUnderstood(variable))
        {
            errors.Add(
                $"environment {ZoneVariable.Name}: is \"{variable}\", which is not in this machine's time zone "
                + "database, and default_timezone is empty. Set one of them to a time zone, such as "
                + "\"Asia/Shanghai\".");
            return Zone.Utc;
        }

        // Take the setting, or else TZ, or else the machine's zone. TZ is looked up here, because .NET knows that zone
        // only if the machine has its file.
        if ((ZoneCatalog.FindConfigured(isLocal ? variable.TrimStart(':') : name)
            ?? ZoneCatalog.FindOfMachine(environment.LocalZone.Id)) is { } zone)
        {
            return zone;
        }

        errors.Add(
            $"defaults: default_timezone is empty, and this machine's time zone (\"{environment.LocalZone.Id}\") is "
            + "not in the time zone database. Set default_timezone, for example to \"Asia/Shanghai\".");
        return Zone.Utc;
    }

    private static XCronOptions OptionsOf(
        ConfigurationValues values,
        ProcessEnvironment environment,
        string self,
        Zone zone,
        TlsSection tls,
        IReadOnlyList<ServiceCredentials> credentials,
        IReadOnlyList<string> secrets) => new(values)
    {
        MachineName = environment.HostName,
        MachineAddresses = environment.Addresses,
        TrustedNetworks = [.. values.Get(Settings.TrustedNetworks).SelectMany(one => one.Resolve(environment))],
        RaftDir = Path.GetFullPath(values.Get(Settings.RaftDir), environment.WorkingDirectory),
        DefaultTimezone = zone,

        // Clients returns null if there are too few file descriptors. MachineRules refuses to start a node then.
        MaxHttpConnections = environment.Descriptors.Clients(
            values.Get(Settings.MaxConcurrent),
            values.Get(Settings.SnapshotLogBytes),
            values.Get(Settings.SegmentBytes)) ?? 0,
        SpareSlots = int.CreateSaturating(Math.Min(MemoryShares.QueueConnections, environment.Descriptors.Spare(
            values.Get(Settings.MaxConcurrent),
            values.Get(Settings.SnapshotLogBytes),
            values.Get(Settings.SegmentBytes)))),
        Self = self,
        Credentials = credentials,
        SharedSecrets = secrets,
        Alerts = new AlertOptions
        {
            To = values.Get(Settings.AlertsTo),
            LateAfter = values.Get(Settings.LateAfter),
            RemindAfter = values.Get(Settings.RemindAfter),
            HeartbeatUrl = values.Get(Settings.HeartbeatUrl),
            ConsoleUrl = values.Get(Settings.ConsoleUrl),
            Language = values.Get(Settings.AlertLanguage),
            Env = values.Get(Settings.Env),
            Zone = zone,
        },
        Backup = BackupRules.Read(values, environment),
        Tls = tls,
    };
}

/// <summary>The result of loading the configuration.</summary>
internal abstract record ConfigurationOutcome
{
    private ConfigurationOutcome()
    {
    }

    /// <param name="Options">Complete and checked.</param>
    /// <param name="File">The file as it was read.</param>
    /// <param name="Values">What the options were made from.</param>
    /// <param name="Environment">Everything else that a reload needs.</param>
    internal sealed record Run(
        XCronOptions Options, ConfigurationFile File, ConfigurationValues Values, ProcessEnvironment Environment)
        : ConfigurationOutcome
    {
        /// <summary>[peer] shared_secret_file as it was read, or null.</summary>
        public ConfigurationFile? SecretFile { get; init; }
    }

    /// <summary>Show or recover the data of a node that is not running. Nothing is started.</summary>
    internal sealed record Recover(XCronOptions Options, RecoverRequest Ask) : ConfigurationOutcome;

    /// <summary>Ask the running node at this path of its monitor_port. Nothing is started.</summary>
    internal sealed record Probe(IPAddress Bind, int Port, string Path) : ConfigurationOutcome;

    /// <summary>Print a text, such as --help, to standard output. Nothing is started.</summary>
    internal sealed record Print(string Text) : ConfigurationOutcome;

    /// <summary>The configuration is wrong, so nothing is started.</summary>
    /// <param name="Errors">At least one sentence. Each says where the mistake is, what it is, and what would be
    /// right.</param>
    internal sealed record Refused(IReadOnlyList<string> Errors) : ConfigurationOutcome
    {
        /// <summary>The exit code for a wrong configuration.</summary>
        public const int ExitCode = 2;

        public const int MaxShown = 20;

        private const int MaxShownCharacters = 2000;

        /// <summary>The first errors, and how many more there are.</summary>
        public IEnumerable<string> FirstErrors => Errors.Take(MaxShown)
            .Select(static error => Shown.Cut(error, MaxShownCharacters))
            .Concat(Errors.Count > MaxShown ? [$"And {Errors.Count - MaxShown} more."] : []);

        /// <summary>The message for standard error.</summary>
        public string Message =>
            $"xcron cannot start, {Errors.Count} {(Errors.Count == 1 ? "error" : "errors")} in its configuration:\n"
            + string.Concat(FirstErrors.Select(error => $"  {error}\n"));
    }
}

/// <summary>The result of reading a <see cref="RawValue"/>: a value, or a text that says what it must be.</summary>
/// <param name="Value">The value. Use it only if <paramref name="Requirement"/> is null.</param>
/// <param name="Requirement">Null if the value is valid. Otherwise, a text that follows "KEY is VALUE; " in the
/// message.</param>
internal readonly record struct Reading<T>(T Value, string? Requirement)
{
    public static implicit operator Reading<T>(T value) => new(value, null);

    public static Reading<T> Refused(string requirement) => new(default!, requirement);
}
