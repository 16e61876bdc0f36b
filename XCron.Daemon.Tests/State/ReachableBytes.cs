using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.CompilerServices;

namespace XCron.Daemon.Tests.State;

/// <summary>
/// The memory that objects keep alive. The size of the heap cannot tell this: it also changes when a pool frees what an
/// earlier test has left.
/// </summary>
internal static class ReachableBytes
{
    private const BindingFlags OwnFields =
        BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private static readonly ConcurrentDictionary<Type, (int Bytes, FieldInfo[] Links)> Layouts = new();

    public static long From(object root)
    {
        var (seen, left, bytes) = (new HashSet<object>(ReferenceEqualityComparer.Instance), new Stack<object>(), 0L);
        Reach(root);
        while (left.TryPop(out var next))
        {
            var contentBytes = next switch
            {
                string text => 6 + (2L * text.Length),
                Array array => 8 + (array.LongLength * RuntimeHelpers.SizeOf(ElementOf(array).TypeHandle)),
                _ => Math.Max(8, LayoutOf(next.GetType()).Bytes),
            };
            bytes += (2 * nint.Size) + ((contentBytes + 7) & ~7);
            if (next is not Array items)
                FollowFields(next);
            else if (HasLinks(ElementOf(items)))
            {
                foreach (var item in items)
                    Follow(item, ElementOf(items));
            }
        }

        return bytes;

        void Reach(object? found)
        {
            if (found is not (null or MemberInfo) && seen.Add(found))
                left.Push(found);
        }

        void FollowFields(object owner)
        {
            foreach (var field in LayoutOf(owner.GetType()).Links)
                Follow(field.GetValue(owner), field.FieldType);
        }

        // A struct is part of its owner.
        void Follow(object? value, Type declared)
        {
            if (declared.IsValueType && value is not null)
                FollowFields(value);
            else
                Reach(value);
        }
    }

    private static Type ElementOf(Array array) => array.GetType().GetElementType()!;

    private static bool HasLinks(Type type) =>
        !type.IsPrimitive && !type.IsPointer && (!type.IsValueType || LayoutOf(type).Links.Length > 0);

    private static (int Bytes, FieldInfo[] Links) LayoutOf(Type type) => Layouts.GetOrAdd(type, static type =>
    {
        var own = type.GetFields(OwnFields);
        var inherited = type.BaseType is { } parent ? LayoutOf(parent) : (Bytes: 0, Links: []);
        return (
            inherited.Bytes + own.Sum(static field => RuntimeHelpers.SizeOf(field.FieldType.TypeHandle)),
            [.. inherited.Links, .. own.Where(static field => HasLinks(field.FieldType))]);
    });
}
