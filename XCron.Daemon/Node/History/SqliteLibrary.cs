using System.Reflection;
using System.Runtime.InteropServices;
using SQLitePCL;

namespace XCron.Daemon.Node.History;

/// <summary>
/// Loads SQLite once. NativeAOT has it linked in, and other builds have it beside the program. A ReadyToRun file
/// carries it as a resource: if .NET unpacked it, a user without a home directory could not start xcron at all.
/// The library from NuGet needs glibc 2.34, so an older Linux uses the SQLite of the system.
/// </summary>
internal static class SqliteLibrary
{
    private const string Name = "e_sqlite3";
    private const string NameInSystem = "libsqlite3.so.0";

    private static readonly Lock Gate = new();
    private static string _ownLibrary = Name;
    private static bool _isLoaded;

    static SqliteLibrary() => NativeLibrary.SetDllImportResolver(typeof(SQLite3Provider_e_sqlite3).Assembly, Find);

    /// <param name="directory">Where the resource may be unpacked.</param>
    /// <exception cref="IOException">It cannot be loaded. A later call tries again.</exception>
    public static void Load(string directory)
    {
        using var _ = Gate.EnterScope();
        if (_isLoaded)
            return;
        try
        {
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
        _ownLibrary = Path.GetFullPath(path);
    }

    private static nint Find(string name, Assembly caller, DllImportSearchPath? places)
    {
        var isFound = NativeLibrary.TryLoad(_ownLibrary, caller, places, out var library)
            || NativeLibrary.TryLoad(NameInSystem, out library);
        return isFound ? library : 0;
    }
}
