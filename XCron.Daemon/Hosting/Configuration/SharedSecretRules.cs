using static XCron.Daemon.Hosting.Configuration.Settings;

namespace XCron.Daemon.Hosting.Configuration;

/// <summary>Reads the secrets of the cluster from [peer] shared_secret or shared_secret_file.</summary>
internal static class SharedSecretRules
{
    public static IReadOnlyList<string> Read(ConfigurationValues values, ConfigurationFile? file, List<string> errors)
    {
        if (file is null)
            return values.Get(SharedSecret);

        var lines = file.Text.Split(
            ['\r', '\n'], StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        var secrets = RawValue.OfList(Array.ConvertAll(lines, RawValue.OfText));
        var reading = SharedSecret.Read(secrets);
        var where = values.WhereFirst(SharedSecretFile);
        if (values.HasItems(SharedSecret))
            errors.Add($"{where}: [peer] shared_secret_file and shared_secret are both given; use only one of them.");
        else if (file.Error is not null)
            errors.Add(file.Error);
        else if (lines.Length == 0 || ValueMistakes.HasBlank(secrets))
            errors.Add($"{where}: the file {ValueMistakes.Quote($"{file}")} has no secret, or a line without one. "
                + "Write the secret of the cluster into it, or remove [peer] shared_secret_file.");
        else if (reading.Requirement is not null)
            errors.Add($"{where}: {file} must have one or two lines, each of at most 256 printable characters.");
        else
            return (IReadOnlyList<string>)reading.Value;
        return [];
    }

    /// <summary>Null if no such file is configured.</summary>
    public static ConfigurationFile? ReadFile(ConfigurationValues values, ProcessEnvironment environment) =>
        values.Get(SharedSecretFile) is [_, ..] name
            ? ConfigurationFile.Read(environment, name, SharedSecretFile.Label)
            : null;
}
