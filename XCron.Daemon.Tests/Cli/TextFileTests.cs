using XCron.Daemon.Definitions.Files;

namespace XCron.Daemon.Tests.Cli;

internal sealed class TextFileTests
{
    [TestCase("EFBBBF E78FAD 0D0A", null)]
    [TestCase("FFFE ED73 0A00", "gbk")]
    [TestCase("FEFF 73ED 000D", null)]
    [TestCase("FFFE0000 ED730000 0A000000", null)]
    [TestCase("B0E0 0A", "cp936")]
    [TestCase("E78FAD 0A", "gbk")]
    public void A_mark_or_the_option_names_the_encoding(string hex, string? encoding) =>
        Assert.That(Decode(hex, encoding), Is.EqualTo("班\n"));

    [TestCase("61 0A B0E0", null, "f:2: has another encoding than utf-8; name it with --encoding")]
    [TestCase("EFBBBF 0A B0E0", "gbk", "f:2: has another encoding than utf-8; must be saved as UTF-8")]
    [TestCase("FFFE 0A4E 0A00 00D8 6100", null, "f:2: has another encoding than utf-16")]
    [TestCase("B0E0 0A 0A B0", "gbk", "f:3: has another encoding than gb2312")]
    [TestCase("6100 6200", null, "f: is not text")]
    public void Invalid_bytes_are_refused_with_their_line(string hex, string? encoding, string error) =>
        Assert.That(() => Decode(hex, encoding), Throws.InstanceOf<BadFileException>().With.Message.StartWith(error));

    private static string Decode(string hex, string? encoding) =>
        FileText.Decode("f", Convert.FromHexString(hex.Replace(" ", "")), new LegacyEncoding(encoding));
}
