using SerializerFoundation;

namespace Orchestrator.Core.Serialization;

/// <summary>Writes and reads one type as MessagePack. Implementations are structs without state, so that the compiler
/// specializes and inlines the calls between them.</summary>
public interface IFormatter<T>
{
    void Serialize(ref BufferWriterWriteBuffer writer, T value);

    /// <param name="depth">the number of arrays and maps around the value</param>
    T Deserialize(ref ReadOnlySpanReadBuffer reader, int depth);
}
