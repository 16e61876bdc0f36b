using System.Buffers;
using Google.Protobuf;
using XCron.Daemon.Definitions;
using XCron.Proto.Tasks;

namespace XCron.Daemon.Tests.Definitions;

internal sealed class CreateCommandEncoderTests
{
    [TestCaseSource(typeof(Seeds), nameof(Seeds.UpTo), new object[] { 20 })]
    [Category("Slow")]
    [Category("Release")]
    public void Commands_are_those_of_the_generated_types(int seed)
    {
        var random = new Random(seed);
        var expected = new TaskCommand { Create = new CreateTasks() };
        var batch = new ArrayBufferWriter<byte>();
        for (var task = 0; task < 20; task++)
        {
            var create = RandomTask(random);
            var fields = TaskDraft.Decode(create.Definition.Memory);
            fields.FirstDueMs = create.FirstDueMs;
            fields.MostDelayMs = create.MostDelayMs;

            CreateCommandEncoder.Append(batch, in fields, create.CreateTimeMs);
            var one = CreateCommandEncoder.EncodeOne(in fields, create.CreateTimeMs, out _);

            var single = new TaskCommand { Create = new CreateTasks() };
            single.Create.Tasks.Add(create);
            expected.Create.Tasks.Add(create);
            Assert.That(one, Is.EqualTo(single.ToByteArray()), $"seed {seed}, task {task}");
        }

        var many = CreateCommandEncoder.EncodeBatch(batch.WrittenSpan, ArrayPool<byte>.Shared).ToArray();
        Assert.That(many, Is.EqualTo(expected.ToByteArray()), $"seed {seed}");
    }

    private static CreateTask RandomTask(Random random) => new()
    {
        MostDelayMs = random.Next(2) == 0 ? 0 : random.Next(3_600_000),
        CreateTimeMs = RandomDefinitions.Number(random),
        FirstDueMs = RandomDefinitions.Number(random),
        Definition = RandomDefinitions.Next(random).ToByteString(),
    };
}
