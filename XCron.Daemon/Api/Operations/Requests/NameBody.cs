using System.Runtime.CompilerServices;
using XCron.Daemon.Contract;
using XCron.Daemon.Contract.Json;

namespace XCron.Daemon.Api.Operations.Requests;

/// <summary>A request that has only the name of a queue or a calendar.</summary>
internal static class NameBody
{
    private static readonly ObjectReader<StrongBox<string>> Reader = new ObjectReader<StrongBox<string>>().Text(
        new("name", TextKind.Name) { IsRequired = true, TakesNumber = true },
        static (box, name) => box.Value = name);

    public static FieldTable Fields => Reader.Fields;

    public static ApiError? Read(ReadOnlyMemory<byte> body, out string name)
    {
        var box = new StrongBox<string>();
        var error = Reader.ReadDocument(body, box);
        name = box.Value ?? "";
        return error;
    }
}
