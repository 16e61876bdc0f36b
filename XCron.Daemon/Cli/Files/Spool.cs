using Microsoft.Win32.SafeHandles;
using XCron.Daemon.Platform.Files;

namespace XCron.Daemon.Cli.Files;

/// <summary>Keeps bytes for later. What does not fit into memory goes to a private temporary file.</summary>
internal sealed class Spool(long maxMemoryBytes) : IDisposable
{
    private SafeFileHandle? _file;
    private long _fileBytes;
    private long _memoryBytes;

    /// <summary>Returns a function that reads the bytes back.</summary>
    public Func<ReadOnlyMemory<byte>> Keep(ReadOnlyMemory<byte> bytes)
    {
        if (_memoryBytes + bytes.Length > maxMemoryBytes)
            return KeepInFile(bytes.Span);
        _memoryBytes += bytes.Length;
        return () => bytes;
    }

    public void Dispose() => _file?.Dispose();

    /// <summary>The file loses its name at once, so that even a killed process leaves no secrets behind.</summary>
    private static SafeFileHandle CreateFile()
    {
        var path = Path.Join(Path.GetTempPath(), $"xcron-spool-{Guid.NewGuid():N}.tmp");
        PrivateFiles.Create(path).Dispose();
        var file = File.OpenHandle(path, FileMode.Open, FileAccess.ReadWrite, FileShare.Delete);
        File.Delete(path);
        return file;
    }

    private Func<ReadOnlyMemory<byte>> KeepInFile(ReadOnlySpan<byte> bytes)
    {
        var file = _file ??= CreateFile();
        var offset = _fileBytes;
        var length = bytes.Length;
        RandomAccess.Write(file, bytes, offset);
        _fileBytes += length;
        return () =>
        {
            var read = new byte[length];
            return RandomAccess.Read(file, read, offset) == length ? read : throw new EndOfStreamException();
        };
    }
}
