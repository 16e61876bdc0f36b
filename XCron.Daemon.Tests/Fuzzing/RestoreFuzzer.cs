using System.Text;
using XCron.Daemon.Cli.Backups;
using XCron.Daemon.Tests.Node.Callbacks;

namespace XCron.Daemon.Tests.Fuzzing;

/// <summary>What the command restore reads itself: a file in UTF-8, UTF-16 or gzip, and a part of it.</summary>
internal sealed class RestoreFuzzer : Fuzzer
{
    private const int Forms = 3;
    private const int GzipForm = 2;

    public override string[] Reaches => ["read", "refused"];

    protected override Encoding SampleEncoding => Encoding.Latin1;

    protected override async Task<string[]> SamplesAsync() =>
    [
        .. from text in await ImportFuzzer.FilesAsync()
           let utf8 = Encoding.UTF8.GetBytes(text)
           from form in (byte[][])[utf8, Encoding.Unicode.GetBytes($"\uFEFF{text}"), ScriptedService.Pack(utf8, "gzip")]
           select Encoding.Latin1.GetString(form),
    ];

    /// <summary>A part that was found must be sent without an error.</summary>
    protected override async Task<string> TryAsync(int sample, byte[] input)
    {
        using var file = new MemoryStream(input);
        var isGzip = sample % Forms == GzipForm;
        var lines = BackupFile.ReadLinesAsync(file, isGzip, CancellationToken.None);
        BackupPart part;
        try
        {
            await BackupFile.ReadFirstLineAsync(file, isGzip, CancellationToken.None);
            part = await BackupPart.FindAsync(lines, prefix: "a", names: [], followsNeeds: true);
        }
        catch (InvalidDataException)
        {
            return "refused";
        }

        Assert.That(await part.PiecesAsync(lines).CountAsync(), Is.Positive);
        return "read";
    }
}
