namespace XCron.Daemon.Cli;

/// <summary>Makes new secrets and their file. The server does this, because it knows settings and keys.</summary>
/// <param name="peers">The value of --peers, or null for a single node.</param>
/// <param name="isForKubernetes">Leaves out what the chart sets itself.</param>
/// <exception cref="CommandException">The peers are wrong, or the machine cannot make secrets.</exception>
internal delegate NewConfiguration DraftConfiguration(string? peers, bool isForKubernetes);

/// <summary>What "xcron init" writes and prints.</summary>
/// <param name="Text">The content of xcron.toml.</param>
/// <param name="AdminKey">The text has only its hash, and that of <paramref name="WriteKey"/>.</param>
/// <param name="HowToStart">What the nodes need besides the file, as a sentence. Null if they need nothing.</param>
internal sealed record NewConfiguration(
    string Text, string SharedSecret, string AdminKey, string WriteKey, string? HowToStart)
{
    /// <summary>Never the secrets.</summary>
    public override string ToString() => nameof(NewConfiguration);
}
