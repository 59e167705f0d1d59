using System.Buffers;
using System.Text;
using MessagePack.Formatters;

namespace Orchestrator.Core.Serialization;

/// <summary>
/// Records as MessagePack: those with <see cref="MessagePackObjectAttribute"/> as arrays by <see cref="KeyAttribute"/>,
/// closed hierarchies with <see cref="UnionAttribute"/> as <c>[tag, record]</c>. Equal values give equal bytes.
/// </summary>
/// <remarks>For compatibility between versions, readers skip unknown slots. A missing or nil slot keeps the property's
/// initial value, or gives a <c>required</c> property the empty value of its type.</remarks>
public static class RecordSerializer
{
    private const int MaxDepth = 100;

    private static readonly MessagePackSerializerOptions Options =
        new MessagePackSerializerOptions(RecordResolver.Instance)
        .WithSecurity(MessagePackSecurity.UntrustedData.WithMaximumObjectGraphDepth(MaxDepth));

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

    internal static void Serialize<T>(IBufferWriter<byte> output, T value, IMessagePackFormatter<T> formatter)
    {
        var writer = new MessagePackWriter(output);
        formatter.Serialize(ref writer, value, Options);
        writer.Flush();
    }

    internal static T Deserialize<T>(ReadOnlyMemory<byte> bytes, IMessagePackFormatter<T> formatter)
    {
        var reader = new MessagePackReader(bytes);
        try
        {
            var value = formatter.Deserialize(ref reader, Options);
            return reader.End
                ? value
                : throw new InvalidDataException($"{bytes.Length - reader.Consumed} unexpected trailing bytes");
        }
        catch (Exception e) when (ProblemOf(e) is { } problem)
        {
            throw new InvalidDataException(
                $"cannot read {typeof(T).Name} from {bytes.Length} bytes of MessagePack: {problem} at byte "
                + $"{reader.Consumed}", e);
        }
    }

    /// <summary>Describes a MessagePack exception; null if it is not caused by invalid data.</summary>
    private static string? ProblemOf(Exception e) => e switch
    {
        InvalidDataException or MessagePackSerializationException => e.Message,
        DecoderFallbackException => "a string is not UTF-8",
        EndOfStreamException or ArgumentOutOfRangeException => "the data ends too early",
        OverflowException => "a number is out of the range of its type",
        InsufficientExecutionStackException => $"values are nested deeper than {MaxDepth}",
        _ => null,
    };

    private static class Cache<T>
    {
        public static readonly IMessagePackFormatter<T> Formatter =
            RecordResolver.Instance.GetFormatter<T>() ?? new MissingFormatter<T>();
    }
}
