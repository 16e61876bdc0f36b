namespace XCron.Daemon.Text;

/// <summary>The languages for descriptions.</summary>
internal enum Language
{
    English,
    Chinese,
}
