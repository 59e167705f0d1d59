using System.Runtime.CompilerServices;

namespace Orchestrator.Core.Serialization;

/// <summary>Finds generated formatters. Each assembly registers its table from a module initializer.</summary>
public static class RecordResolver
{
    private static ImmutableArray<Func<Type, object?>> Tables = [];

    public static void Register(Func<Type, object?> table) =>
        ImmutableInterlocked.Update(ref Tables, tables => tables.Add(table));

    public static IFormatter<T>? GetFormatter<T>() =>
        (IFormatter<T>?)(Find(typeof(T)) ?? InitializeAndFind(typeof(T)));

    /// <summary>The native binary runs all initializers at its start. The managed runtime may defer them.</summary>
    private static object? InitializeAndFind(Type type)
    {
        RuntimeHelpers.RunModuleConstructor(type.Module.ModuleHandle);
        return Find(type);
    }

    private static object? Find(Type type)
    {
        foreach (var table in Tables)
            if (table(type) is { } formatter)
                return formatter;
        return null;
    }
}
