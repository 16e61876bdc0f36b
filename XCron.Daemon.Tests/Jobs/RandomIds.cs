namespace XCron.Daemon.Tests.Jobs;

/// <summary>The kinds of id that shops put into the names of tasks.</summary>
internal static class RandomIds
{
    public static readonly string[] Kinds = ["number", "uuid", "nanoid", "word"];

    private const string Letters = "abcdefghijklmnopqrstuvwxyz";

    public static string Of(string kind, Random random) => kind switch
    {
        "number" => $"{random.Next()}",
        "uuid" => $"{Guid.Parse(random.GetHexString(32))}",
        "nanoid" => random.GetString($"{Letters}{Letters.ToUpperInvariant()}0123456789_-", 21),
        _ => random.GetString(Letters, 7),
    };
}
