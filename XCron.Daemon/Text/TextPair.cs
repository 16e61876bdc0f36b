namespace XCron.Daemon.Text;

/// <summary>A header or a tag, in UTF-8.</summary>
internal readonly record struct TextPair(byte[] Name, byte[] Value);
