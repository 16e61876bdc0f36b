namespace XCron.Daemon.Contract.Json;

internal static class CompactJson
{
    /// <summary>Removes the white space between the tokens of valid JSON, and changes nothing else.</summary>
    public static byte[] Of(ReadOnlySpan<byte> json)
    {
        var compact = new List<byte>(json.Length);
        var isInString = false;
        var isEscaped = false;
        foreach (var next in json)
        {
            if (isInString || next > ' ')
                compact.Add(next);
            isInString ^= next == '"' && !isEscaped;
            isEscaped = next == '\\' && !isEscaped;
        }

        return [.. compact];
    }
}
