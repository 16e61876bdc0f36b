using System.Text;
using System.Text.Json;
using NUnit.Framework.Interfaces;
using NUnit.Framework.Internal;
using XCron.Daemon.Definitions;

namespace XCron.Daemon.Tests.Api;

/// <summary>
/// Runs the tests of a class twice, because a type that only repeats what the format says must make no difference. In
/// the second run, <see cref="ApiHost"/> drops such a type from each task that has it, and adds it to the others.
/// </summary>
[AttributeUsage(AttributeTargets.Class)]
internal sealed class WithAndWithoutTypeAttribute : NUnitAttribute, IFixtureBuilder2
{
    /// <summary>The category of a test whose requests stay as they are written, because it is about the type.</summary>
    public const string AboutType = "AboutType";

    /// <summary>The category of the second run.</summary>
    public const string TypeSwapped = "TypeSwapped";

    /// <summary>How deep the tasks are in the JSON of each call.</summary>
    private static readonly Dictionary<string, int> TaskDepths = new()
    {
        ["/xcron/createTask"] = 0,
        ["/xcron/updateTask"] = 0,
        ["/xcron/import"] = 1,
        ["/xcron/createTasks"] = 2,
        ["/xcron/apply"] = 2,
    };

    /// <summary>Returns the body that the current test sends.</summary>
    public static byte[] Adapt(string path, byte[] body)
    {
        if (!TaskDepths.TryGetValue(path, out var depth) || !IsInCategory(TypeSwapped) || IsInCategory(AboutType))
            return body;

        // The bytes are edited, because many tests depend on the spaces, the escapes or the faults of their JSON.
        var swapped = new List<byte>(body);
        foreach (var task in FindTasks(body, depth).AsEnumerable().Reverse())
            Swap(swapped, task);
        return [.. swapped];
    }

    public IEnumerable<TestSuite> BuildFrom(ITypeInfo typeInfo) =>
        Runs(typeInfo).SelectMany(run => run.BuildFrom(typeInfo));

    public IEnumerable<TestSuite> BuildFrom(ITypeInfo typeInfo, IPreFilter filter) =>
        Runs(typeInfo).SelectMany(run => run.BuildFrom(typeInfo, filter));

    private static TestFixtureAttribute[] Runs(ITypeInfo typeInfo) =>
        [new(), new() { TestName = $"{typeInfo.Name}({TypeSwapped})", Category = TypeSwapped }];

    private static bool IsInCategory(string category)
    {
        for (ITest? test = TestExecutionContext.CurrentContext.CurrentTest; test is not null; test = test.Parent)
        {
            if (test.Properties.TryGet(PropertyNames.Category, out var categories) && categories.Contains(category))
                return true;
        }

        return false;
    }

    /// <summary>Returns the members of each object at that depth.</summary>
    private static List<List<Member>> FindTasks(byte[] body, int depth)
    {
        List<List<Member>> tasks = [];
        var json = new Utf8JsonReader(body, new JsonReaderOptions { AllowMultipleValues = true });
        try
        {
            while (json.Read())
            {
                if (json.TokenType == JsonTokenType.StartObject && json.CurrentDepth == depth)
                    tasks.Add(ReadMembers(ref json));
            }
        }
        catch (Exception fault) when (fault is JsonException or InvalidOperationException)
        {
            // The test sends broken JSON or broken text on purpose. From there on, the body stays as it is.
        }

        return tasks;
    }

    private static List<Member> ReadMembers(ref Utf8JsonReader json)
    {
        List<Member> members = [];
        while (json.Read() && json.TokenType == JsonTokenType.PropertyName)
        {
            var name = json.GetString()!;
            var start = (int)json.TokenStartIndex;
            json.Read();
            var value = json.TokenType == JsonTokenType.String
                ? json.GetString()!
                : Encoding.UTF8.GetString(json.ValueSpan);
            json.Skip();
            members.Add(new Member(name, value, start, (int)json.BytesConsumed));
        }

        return members;
    }

    private static void Swap(List<byte> body, List<Member> task)
    {
        if (task.Find(static member => member.Name == "format") is not { } formatMember)
            return;
        var format = Encoding.UTF8.GetBytes(formatMember.Value);
        if (TaskTypes.OfFormat(format) is not { } implied)
            return;

        var types = task.FindAll(static member => member.Name == "type");
        if (types.Count == 0)
            body.InsertRange(task[0].Start, Encoding.UTF8.GetBytes($"\"type\":{(int)implied},"));
        if (types is not [var type])
            return;

        // A timestamp runs once, also with type 1. Any other type that contradicts the format is a fault, and stays.
        var isRedundant = type.Value == $"{(int)implied}" || (type.Value == "1" && OneShotTime.IsTimestamp(format));
        if (!isRedundant)
            return;

        // Spaces take the place of the member and of one comma, so the sizes and positions in errors stay the same.
        var index = task.IndexOf(type);
        var (start, end) = index == 0 ? (type.Start, task[1].Start) : (task[index - 1].End, type.End);
        for (var position = start; position < end; position++)
            body[position] = (byte)' ';
    }

    private sealed record Member(string Name, string Value, int Start, int End);
}
