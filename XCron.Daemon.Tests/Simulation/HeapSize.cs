using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.CompilerServices;

namespace XCron.Daemon.Tests.Simulation;

/// <summary>Measures objects by following their fields, without asking them what they hold.</summary>
internal static class HeapSize
{
    private const int ObjectHeaderBytes = 16;
    private const int ArrayHeaderBytes = 24;

    private static readonly ConcurrentDictionary<Type, Layout> Layouts = new();

    /// <summary>The bytes of an object and of all that it refers to, without the padding between fields.</summary>
    /// <param name="root">The object.</param>
    /// <param name="skipped">Objects of this type are neither counted nor followed.</param>
    public static long Of(object root, Type? skipped = null)
    {
        var seen = new HashSet<object>(ReferenceEqualityComparer.Instance);
        return BytesOf(root, isInline: false);

        long BytesOf(object? value, bool isInline)
        {
            if (value is null or Delegate or Type || value.GetType() == skipped || (!isInline && !seen.Add(value)))
                return 0;
            if (value is string text)
                return ArrayHeaderBytes + (sizeof(char) * text.Length);
            if (value is Array array)
                return BytesOfArray(array);

            var layout = LayoutOf(value.GetType());
            return (isInline ? 0 : ObjectHeaderBytes + layout.Bytes)
                + layout.References.Sum(field => BytesOf(field.GetValue(value), field.FieldType.IsValueType));
        }

        long BytesOfArray(Array array)
        {
            var element = array.GetType().GetElementType()!;
            var bytes = ArrayHeaderBytes + (array.LongLength * RuntimeHelpers.SizeOf(element.TypeHandle));
            return HasReferences(element)
                ? bytes + array.Cast<object?>().Sum(item => BytesOf(item, element.IsValueType))
                : bytes;
        }
    }

    private static bool HasReferences(Type type) =>
        !type.IsPrimitive && !type.IsPointer && (!type.IsValueType || LayoutOf(type).References.Length > 0);

    private static Layout LayoutOf(Type type) => Layouts.GetOrAdd(type, static type =>
    {
        const BindingFlags Own =
            BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;
        List<FieldInfo> fields = [];
        for (var declaring = type; declaring is not null; declaring = declaring.BaseType)
            fields.AddRange(declaring.GetFields(Own));
        return new Layout(
            fields.Sum(static field => RuntimeHelpers.SizeOf(field.FieldType.TypeHandle)),
            [.. fields.Where(static field => HasReferences(field.FieldType))]);
    });

    private sealed record Layout(int Bytes, FieldInfo[] References);
}
