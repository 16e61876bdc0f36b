using System.Buffers;
using System.Globalization;
using System.Security.Cryptography;

namespace XCron.Daemon.State.Runs;

/// <summary>
/// The credential with which a worker reports: the id of its task and a random secret, which only one run has.
/// </summary>
internal static class ReportToken
{
    public const int SecretBytes = 16;

    /// <summary>Returns the token that the current attempt of a run sends, or null if it is not a long job.</summary>
    public static string? Of(TaskId task, OpenRun run) => run.Job is { IsRevoked: false } job
        ? $"{task}.{Convert.ToHexStringLower(job.NewestSecret)}"
        : null;

    public static bool TryParse(string token, out TaskId task, out byte[] secret)
    {
        task = default;
        secret = new byte[SecretBytes];
        if (token.Split('.') is not [var number, { Length: 2 * SecretBytes } hex]
            || !long.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out var id))
            return false;
        task = new TaskId(id);
        return Convert.FromHexString(hex, secret, out _, out _) == OperationStatus.Done;
    }

    /// <summary>
    /// Whether a secret is among the secrets of a run, which are stored one after the other. The comparison takes
    /// constant time, so its duration reveals nothing.
    /// </summary>
    public static bool IsAmong(ReadOnlySpan<byte> secret, ReadOnlySpan<byte> secrets)
    {
        var isFound = false;
        for (; secrets.Length >= SecretBytes; secrets = secrets[SecretBytes..])
            isFound |= CryptographicOperations.FixedTimeEquals(secret, secrets[..SecretBytes]);
        return isFound;
    }

    /// <summary>
    /// Removes the secrets from a text that users will see. A service may echo the token in its response.
    /// </summary>
    public static string Mask(string text, ReadOnlySpan<byte> secrets)
    {
        for (; secrets.Length >= SecretBytes && text.Length >= 2 * SecretBytes; secrets = secrets[SecretBytes..])
            text = text.Replace(Convert.ToHexString(secrets[..SecretBytes]), "***", StringComparison.OrdinalIgnoreCase);
        return text;
    }
}
