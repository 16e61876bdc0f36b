namespace XCron.Daemon.Contract;

/// <summary>
/// The part of an import's error message that says how far the import got. The server appends it to the cause.
/// <c>xcron restore</c> leaves it out, because its first call only checks the file and writes nothing.
/// </summary>
internal static class ImportProgress
{
    private const string Opening = "; before that";

    /// <summary>The words that follow the cause, such as "; before that, 2 tasks were created, ...".</summary>
    public static string Describe(bool isDryRun, long created, long unchanged, long failed) => isDryRun
        ? $"{Opening}, {created} tasks would be created, {unchanged} unchanged and {failed} refused"
        : $"{Opening}, {created} tasks were created, {unchanged} were unchanged and {failed} failed";

    /// <summary>The message up to those words. A message without them stays whole.</summary>
    public static string CauseOf(string message) => message.Split(Opening)[0];
}
