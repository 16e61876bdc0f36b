namespace XCron.Daemon.Definitions.Files;

/// <summary>A file cannot be used as it is. The message names the cause, and what to do.</summary>
internal sealed class BadFileException(string message) : Exception(message);
