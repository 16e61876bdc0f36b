using XCron.Raft.Storage;
using XCron.Raft.Testing;
using XCron.Raft.Tests.Simulation;
using XCron.Raft.Tests.Storage;

namespace XCron.Raft.Tests.Contracts;

internal sealed class DiskContractTests
{
    private static readonly string[] Names = ["a", "b", "c"];

    /// <summary>Files stay in use after they are renamed, replaced, deleted or closed.</summary>
    [Test]
    public void The_simulated_disk_answers_random_calls_as_the_file_system_does([Range(1, 5)] int seed)
    {
        using var folder = new TemporaryDirectory();

        Assert.That(Play(new SimulatedDisk(), seed), Is.EqualTo(Play(new PosixDisk(folder.Path), seed)));
    }

    [Test]
    public void The_disk_of_test_clusters_answers_random_calls_as_the_file_system_does([Range(1, 5)] int seed)
    {
        using var folder = new TemporaryDirectory();

        Assert.That(Play(new MemoryDisk(), seed), Is.EqualTo(Play(new PosixDisk(folder.Path), seed)));
    }

    private static List<string> Play(IDisk disk, int seed)
    {
        var random = new Random(seed);
        List<IDiskFile> files = [disk.Create(Names[0])];
        List<string> answers = [];
        for (var step = 0; step < 400; step++)
        {
            var call = random.Next(12);
            try
            {
                answers.Add($"{call}: {Call(call, disk, files, random)}");
            }
            catch (Exception failure) when (failure is IOException or ObjectDisposedException)
            {
                answers.Add($"{call}: {failure.GetType().Name}");
            }
        }

        files.ForEach(static file => file.Dispose());
        return answers;
    }

    private static string Call(int call, IDisk disk, List<IDiskFile> files, Random random)
    {
        var (name, file) = (Names[random.Next(Names.Length)], files[^random.Next(1, Math.Min(4, files.Count + 1))]);
        var (offset, bytes) = (random.Next(1500), Sample.Bytes(random.Next(1, 700), random.Next()));
        switch (call)
        {
            case 0:
                files.Add(disk.Create(name));
                break;
            case 1:
                files.Add(disk.Open(name));
                break;
            case 2:
                disk.Rename(name, Names[random.Next(Names.Length)]);
                break;
            case 3 when disk.Exists(name):
                disk.Delete(name);
                break;
            case 4 when disk.Exists(name):
                disk.MoveInto("old", name);
                break;
            case 5:
                file.SetLength(offset);
                break;
            case 6 when offset % 3 == 0:
                file.Dispose();
                break;
            case 7 or 8:
                file.Write(offset, bytes);
                break;
            default:
                return $"{file.Name} {file.Length} {Convert.ToHexString(bytes, 0, file.Read(offset, bytes))}";
        }

        return string.Join(' ', disk.List().Order(StringComparer.Ordinal).Append("|").Concat(disk.Folders()));
    }
}
