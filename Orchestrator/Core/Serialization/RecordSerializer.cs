using System.Buffers;
using System.Text;
using SerializerFoundation;

namespace Orchestrator.Core.Serialization;

/// <summary>
/// Records as MessagePack: those with <see cref="MessagePackObjectAttribute"/> as arrays by <see cref="KeyAttribute"/>,
/// closed hierarchies with <see cref="UnionTagAttribute"/> as <c>[tag, record]</c>. Equal values give equal bytes.
/// </summary>
/// <remarks>For compatibility between versions, readers skip unknown slots. A missing or nil slot keeps the property's
/// initial value, or gives a <c>required</c> property the empty value of its type.</remarks>
public static class RecordSerializer
{
    public static void Serialize<T>(IBufferWriter<byte> output, T value) =>
        Serialize(output, value, Cache<T>.Formatter);

    public static byte[] Serialize<T>(T value)
    {
        using var output = new PooledWriter();
        Serialize(output, value);
        return output.ToArray();
    }

    /// <exception cref="InvalidDataException">the bytes are not exactly one value of this type</exception>
    public static T Deserialize<T>(ReadOnlyMemory<byte> bytes) => Deserialize(bytes, Cache<T>.Formatter);

    internal static void Serialize<T>(IBufferWriter<byte> output, T value, IFormatter<T> formatter)
    {
        var writer = new BufferWriterWriteBuffer(output);
        formatter.Serialize(ref writer, value);
        writer.Flush();
    }

    internal static T Deserialize<T>(ReadOnlyMemory<byte> bytes, IFormatter<T> formatter)
    {
        var reader = new ReadOnlySpanReadBuffer(bytes.Span);
        try
        {
            var value = formatter.Deserialize(ref reader, depth: 0);
            return reader.BytesRemaining == 0
                ? value
                : throw new InvalidDataException($"{reader.BytesRemaining} unexpected trailing bytes");
        }
        catch (Exception e) when (ProblemOf(e) is { } problem)
        {
            throw new InvalidDataException(
                $"cannot read {typeof(T).Name} from {bytes.Length} bytes of MessagePack: {problem} at byte "
                + $"{reader.BytesConsumed}", e);
        }
    }

    /// <summary>Describes a MessagePack exception; null if it is not caused by invalid data.</summary>
    private static string? ProblemOf(Exception e) => e switch
    {
        InvalidDataException or MessagePackSerializationException => e.Message.TrimEnd('.'),
        DecoderFallbackException => "a string is not UTF-8",
        _ => null,
    };

    private static class Cache<T>
    {
        public static readonly IFormatter<T> Formatter =
            RecordResolver.GetFormatter<T>() ?? new MissingFormatter<T>();
    }
}
