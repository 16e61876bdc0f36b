using System.Text;

namespace XCron.Raft.Storage;

/// <summary>
/// The file that keeps a node with a diverged state from starting. Only its presence counts, so it also works if it is
/// torn, or if the disk has no room for its content. That content is the evidence, as text for a person.
/// </summary>
internal static class VerdictFile
{
    public const string Name = "diverged";

    private const int MaxBytes = 4096;

    public static void Save(IDisk disk, string evidence)
    {
        using var file = disk.Create(Name);
        disk.SyncDirectory();
        file.Write(0, Encoding.UTF8.GetBytes(evidence + "\n"));
        file.Sync();
    }

    /// <returns>The evidence, or null if there is no verdict.</returns>
    public static string? Load(IDisk disk)
    {
        if (!disk.Exists(Name))
            return null;

        using var file = disk.Open(Name);
        var bytes = new byte[MaxBytes];
        var text = Encoding.UTF8.GetString(bytes, 0, file.Read(0, bytes));
        var evidence = string.Concat(text.Where(static letter => !char.IsControl(letter)));
        return $"An earlier process found that this node's state had diverged. {evidence}".TrimEnd();
    }
}
