using XCron.Daemon.Text;

namespace XCron.Daemon.Api.Operations;

/// <summary>The reader of a response.</summary>
/// <param name="Language">The language for descriptions of schedules.</param>
/// <param name="SeesSecrets">Whether to show the headers of callbacks, which can contain secrets.</param>
internal readonly record struct Audience(Language Language, bool SeesSecrets);
