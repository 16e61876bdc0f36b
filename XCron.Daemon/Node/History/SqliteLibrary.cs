using System.Reflection;
using System.Runtime.InteropServices;
using SQLitePCL;

namespace XCron.Daemon.Node.History;

/// <summary>
/// Loads SQLite once. NativeAOT has it linked in, and other builds have it beside the program. A ReadyToRun file
/// carries it as a resource: if .NET unpacked it, a user without a home directory could not start xcron at all.
/// </summary>
internal static class SqliteLibrary
{
    private const string Name = "e_sqlite3";

    private static readonly Lock Gate = new();
    private static nint _unpacked;
    private static bool _isLoaded;

    /// <param name="directory">Where the resource may be unpacked.</param>
    /// <exception cref="IOException">It cannot be loaded. A later call tries again.</exception>
    public static void Load(string directory)
    {
        using var _ = Gate.EnterScope();
        if (_isLoaded)
            return;
        try
        {
            if (_unpacked == 0)
                Unpack(Path.Join(directory, $"{Name}.library"));
            raw.SetProvider(new SQLite3Provider_e_sqlite3());
            _isLoaded = true;
        }
        catch (Exception failure) when (failure is TypeLoadException or TypeInitializationException
            or BadImageFormatException)
        {
            throw new IOException("SQLite cannot be loaded on this system", failure);
        }
    }

    private static void Unpack(string path)
    {
        using var resource = Assembly.GetEntryAssembly()?.GetManifestResourceStream(Name);
        if (resource is null)
            return;

        // A process that is about to end may still use the old file.
        File.Delete(path);
        using (var file = File.Create(path))
            resource.CopyTo(file);
        _unpacked = NativeLibrary.Load(path);
        NativeLibrary.SetDllImportResolver(
            typeof(SQLite3Provider_e_sqlite3).Assembly, static (name, _, _) => name == Name ? _unpacked : 0);
    }
}
