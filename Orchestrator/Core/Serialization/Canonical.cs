namespace Orchestrator.Core.Serialization;

public static class Canonical
{
    /// <summary>Equal by content: records that hold arrays or maps are not equal by <c>==</c>.</summary>
    public static bool Same<T>(T value, T other) =>
        RecordSerializer.Serialize(value).AsSpan().SequenceEqual(RecordSerializer.Serialize(other));
}
