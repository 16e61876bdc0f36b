using System.Security.Cryptography;

namespace XCron.Daemon.Node.Tls;

/// <summary>
/// A value from files that can be replaced while the process runs, such as certificates. The files are checked when the
/// value is used, but at most every 10 s. Wrong files are reported once, and the old value stays. The content is
/// compared and not the date, because a changed symbolic link may point to an old file. Thread-safe.
/// </summary>
/// <param name="read">Reads all files. Throws <see cref="CertificateFileException"/> if they are wrong.</param>
/// <param name="changed">Called with each new value.</param>
/// <param name="refused">Called with the reason if new files are wrong.</param>
/// <param name="time">The clock for the next check.</param>
internal sealed class RereadFiles<T>(
    IReadOnlyList<string> paths, Func<T> read, Action<T> changed, Action<string> refused, TimeProvider time)
    where T : class
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(10);

    // Held by the thread that reads the files. Others use the old value and do not wait, because the disk may hang.
    private readonly Lock _gate = new();
    private byte[] _seen = DigestOf(paths);
    private volatile T _current = read();
    private long _checkedAt = time.GetTimestamp();

    public T Current
    {
        get
        {
            if (!IsDue || !_gate.TryEnter())
                return _current;

            try
            {
                if (IsDue)
                    CheckFiles();
            }
            finally
            {
                _gate.Exit();
            }

            return _current;
        }
    }

    private bool IsDue => time.GetElapsedTime(Volatile.Read(ref _checkedAt)) >= Interval;

    private void CheckFiles()
    {
        Volatile.Write(ref _checkedAt, time.GetTimestamp());
        try
        {
            var digest = DigestOf(paths);
            if (digest.AsSpan().SequenceEqual(_seen))
                return;

            _seen = digest;
            _current = read();
            changed(_current);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            refused(failure.Message);
        }
    }

    private static byte[] DigestOf(IReadOnlyList<string> paths)
    {
        // Hashes need libssl, which may be missing if no files are configured.
        if (paths.Count == 0)
            return [];

        using var digest = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        foreach (var path in paths)
            digest.AppendData(SHA256.HashData(File.ReadAllBytes(path)));
        return digest.GetHashAndReset();
    }
}
