using SerializerFoundation;

namespace Orchestrator.Core.Serialization;

/// <summary>Reads untrusted arrays and maps, whose nesting must not exhaust the stack.</summary>
public static class GuardedReading
{
    private const int MaxDepth = 100;

    /// <returns>the number of values; never more than the remaining bytes</returns>
    public static int EnterArray(this ref ReadOnlySpanReadBuffer reader, ref int depth) =>
        ++depth <= MaxDepth ? reader.ReadArrayHeader() : throw TooDeep();

    /// <returns>the number of key-value pairs; never more than the remaining bytes can hold</returns>
    public static int EnterMap(this ref ReadOnlySpanReadBuffer reader, ref int depth) =>
        ++depth <= MaxDepth ? reader.ReadMapHeader() : throw TooDeep();

    /// <summary>Skips the remaining, unknown values of an array.</summary>
    /// <param name="count">the length of the array</param>
    /// <param name="known">the number of leading values that the caller has read, if present</param>
    public static void SkipRest(this ref ReadOnlySpanReadBuffer reader, int count, int known)
    {
        for (; known < count; known++)
            reader.Skip();
    }

    private static InvalidDataException TooDeep() => new($"values are nested deeper than {MaxDepth}");
}
