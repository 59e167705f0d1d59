using System.Reflection;
using MessagePack;
using Orchestrator.Core.Serialization;
using Orchestrator.Tests.Unit.Rules;

namespace Orchestrator.Tests.Unit.Serialization;

/// <summary>Reads MessagePack attributes by reflection, independently of the code under test.</summary>
internal static class Keyed
{
    /// <summary>Every record of the product that is written as MessagePack.</summary>
    public static IEnumerable<Type> Records { get; } = [.. ProductAssemblies.Types
        .Where(t => IsRecord(t) && !t.IsAbstract && !t.ContainsGenericParameters)
        .OrderBy(t => t.FullName, StringComparer.Ordinal)];

    /// <summary>Every closed hierarchy of the product that is written as MessagePack.</summary>
    public static IEnumerable<Type> Unions { get; } = [.. ProductAssemblies.Types
        .Where(t => t.IsDefined(typeof(UnionTagAttribute), false)).OrderBy(t => t.FullName, StringComparer.Ordinal)];

    public static bool IsRecord(Type type) => type.IsDefined(typeof(MessagePackObjectAttribute), false);

    public static ImmutableArray<UnionTagAttribute> TagsOf(Type type) =>
        [.. type.GetCustomAttributes<UnionTagAttribute>(false).OrderBy(u => u.Tag)];

    public static IEnumerable<PropertyInfo> MembersOf(Type record) => record
        .GetProperties(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic)
        .Where(p => p.IsDefined(typeof(KeyAttribute))).OrderBy(KeyOf);

    public static int KeyOf(PropertyInfo member) => member.GetCustomAttribute<KeyAttribute>()!.IntKey!.Value;

    /// <summary>The record's member types, with nullables, arrays and unions unwrapped.</summary>
    public static IEnumerable<Type> PartsOf(Type record) => MembersOf(record)
        .Select(member => Nullable.GetUnderlyingType(member.PropertyType) ?? member.PropertyType)
        .Select(type => ItemOf(type) ?? type)
        .SelectMany(type => TagsOf(type) is { Length: > 0 } tags ? tags.Select(tag => tag.CaseType!) : [type])
        .Distinct();

    public static Type? ItemOf(Type type) =>
        type.IsConstructedGenericType && type.GetGenericTypeDefinition() == typeof(ImmutableArray<>)
            ? type.GetGenericArguments()[0]
            : null;

    public static bool IsStringId(Type type) => type.IsValueType && type.GetInterfaces()
        .Any(i => i.IsConstructedGenericType && i.GetGenericTypeDefinition() == typeof(IStringId<>));
}
