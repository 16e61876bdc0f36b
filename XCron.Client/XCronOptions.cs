namespace XCron.Client;

/// <summary>The options of the client, from the section <c>XCron</c> of the application's configuration.</summary>
public sealed class XCronOptions
{
    internal const string Section = "XCron";

    /// <summary>
    /// False switches xcron off, for example on a laptop. No other setting is needed then, and no server is called:
    /// a change is only logged, and a read finds nothing. The log has a command that calls a job from this machine.
    /// </summary>
    public bool Enabled { get; set; } = true;

    /// <summary>
    /// The addresses of one or more xcron nodes, such as <c>http://127.0.0.1:8000</c>. If one does not respond, the
    /// client tries the next one. In the configuration, it is a list or a text with commas. The last source that has
    /// the text or the first item replaces the whole list of earlier sources.
    /// </summary>
    public string[] Servers { get; set; } = [];

    /// <summary>The URL at which xcron reaches this application, such as <c>http://shop:8080</c>.</summary>
    public string? CallbackUrl { get; set; }

    /// <summary>
    /// The same secrets as in <c>[callback] signing_secrets</c> of the servers. Use two while you replace one.
    /// </summary>
    public string[] SigningSecrets { get; set; } = [];

    /// <summary>
    /// Checks <c>X-Xcron-Signature</c>, so that a callback cannot be replayed to another job or with another scheduled
    /// time. The task's URL must begin with <see cref="CallbackUrl"/>, if that is set. The default is true.
    /// </summary>
    public bool RequireFullSignature { get; set; } = true;

    /// <summary>An API key with the role <c>write</c>, if the servers require one.</summary>
    public string? ApiKey { get; set; }

    /// <summary>How long a call can take, including its retries. The default is 30 seconds.</summary>
    public TimeSpan Timeout { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// The set to which the jobs of this application belong. No other application may use it. The default is the name
    /// of the application.
    /// </summary>
    public string? Set { get; set; }

    /// <inheritdoc cref="XCronTaskSet.Prune"/>
    public bool Prune { get; set; }

    /// <inheritdoc cref="XCronTaskSet.Adopt"/>
    public bool Adopt { get; set; }

    /// <summary>How runs name this instance, in up to 128 bytes. The default is its host and process id.</summary>
    public string Worker { get; set; } = $"{Environment.MachineName}/{Environment.ProcessId}";
}
