namespace XCron.Daemon.Tests;

/// <summary>The files of the repository in which this program was built.</summary>
internal static class Repository
{
    public static readonly string Root = FindRoot();

    /// <summary>The C# files and projects in these folders, or in all.</summary>
    public static IEnumerable<string> Sources(params string[] folders) => folders.DefaultIfEmpty("")
        .SelectMany(static folder =>
            Directory.EnumerateFiles(Path.Combine(Root, folder), "*.cs*", SearchOption.AllDirectories))
        .Where(static file => !Path.GetRelativePath(Root, file).Split(Path.DirectorySeparatorChar).Any(IsNoSource))
        .Select(File.ReadAllText);

    /// <summary>Folders that hold what was built or what a running server wrote.</summary>
    public static bool IsNoSource(string folder) =>
        folder is "artifacts" or "bin" or "obj" or "node_modules" || folder is ['.', ..];

    private static string FindRoot()
    {
        var folder = new DirectoryInfo(AppContext.BaseDirectory);
        while (!File.Exists(Path.Combine(folder.FullName, "Directory.Build.props")))
            folder = folder.Parent ?? throw new DirectoryNotFoundException("No repository root above this program.");
        return folder.FullName;
    }
}
