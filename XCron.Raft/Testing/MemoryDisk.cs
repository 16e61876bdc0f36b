using XCron.Raft.Storage;

namespace XCron.Raft.Testing;

/// <summary>A directory in memory. It keeps all that is written, as a disk does when only a process ends.</summary>
internal sealed class MemoryDisk : IDisk
{
    private readonly Lock _gate = new();
    private readonly Dictionary<string, MemoryStream> _files = new(StringComparer.Ordinal);
    private readonly SortedSet<string> _folders = new(StringComparer.Ordinal);

    public long FreeBytes => int.MaxValue;

    public IReadOnlyList<string> List() => Locked(() => _files.Keys.ToArray());

    public IReadOnlyList<string> Folders() => Locked(_folders.ToArray);

    public bool Exists(string name) => Locked(() => _files.ContainsKey(name));

    public IDiskFile Open(string name) => Locked(() => new OpenFile(name, Find(name)));

    public IDiskFile Create(string name) =>
        Locked(() => _files.TryAdd(name, new MemoryStream()) ? Open(name) : throw new IOException($"{name} exists."));

    public void Rename(string from, string to) => Locked(() => _files[to] = Take(from));

    public void Delete(string name) => Locked(() => Take(name));

    /// <summary>Nobody can read a file in a folder, so its content is dropped.</summary>
    public void MoveInto(string folder, string name) => Locked(() => (Take(name), _folders.Add(folder)));

    public void SyncDirectory()
    {
    }

    private T Locked<T>(Func<T> work)
    {
        lock (_gate)
            return work();
    }

    private MemoryStream Find(string name) =>
        _files.GetValueOrDefault(name) ?? throw new FileNotFoundException($"{name} does not exist.", name);

    private MemoryStream Take(string name)
    {
        var content = Find(name);
        _files.Remove(name);
        return content;
    }

    /// <summary>Several can share a content, which is also their lock.</summary>
    private sealed class OpenFile(string name, MemoryStream content) : IDiskFile
    {
        private bool _isClosed;

        public string Name => name;

        public long Length
        {
            get
            {
                lock (content)
                    return At(0).Length;
            }
        }

        public int Read(long offset, Span<byte> buffer)
        {
            lock (content)
                return At(offset).Read(buffer);
        }

        public void Write(long offset, ReadOnlySpan<byte> bytes)
        {
            lock (content)
                At(offset).Write(bytes);
        }

        public void SetLength(long length)
        {
            lock (content)
                At(0).SetLength(length);
        }

        public void Sync() => ObjectDisposedException.ThrowIf(_isClosed, this);

        public void Dispose() => _isClosed = true;

        private MemoryStream At(long offset)
        {
            ObjectDisposedException.ThrowIf(_isClosed, this);
            content.Position = offset;
            return content;
        }
    }
}
