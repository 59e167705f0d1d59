using System.Buffers;
using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text;
using MessagePack.Formatters;

namespace Orchestrator.Core.Serialization;

/// <summary>Wraps MessagePack's built-in formatter for a number, bool or duration, for use in other ones.</summary>
public readonly struct BasicFormatter<T> : IMessagePackFormatter<T> where T : struct
{
    private static readonly IMessagePackFormatter<T> BuiltIn = (IMessagePackFormatter<T>)Find();

    public void Serialize(ref MessagePackWriter writer, T value, MessagePackSerializerOptions options) =>
        BuiltIn.Serialize(ref writer, value, options);

    public T Deserialize(ref MessagePackReader reader, MessagePackSerializerOptions options) =>
        BuiltIn.Deserialize(ref reader, options);

    private static object Find() => default(T) switch
    {
        bool => BooleanFormatter.Instance,
        sbyte => SByteFormatter.Instance,
        short => Int16Formatter.Instance,
        int => Int32Formatter.Instance,
        long => Int64Formatter.Instance,
        byte => ByteFormatter.Instance,
        ushort => UInt16Formatter.Instance,
        uint => UInt32Formatter.Instance,
        ulong => UInt64Formatter.Instance,
        double => DoubleFormatter.Instance,
        TimeSpan => TimeSpanFormatter.Instance,
        _ => throw new NotSupportedException($"{typeof(T)} is not a basic type"),
    };
}

internal sealed class MissingFormatter<T> : IMessagePackFormatter<T>
{
    public void Serialize(ref MessagePackWriter writer, T value, MessagePackSerializerOptions options) =>
        throw Unsupported();

    public T Deserialize(ref MessagePackReader reader, MessagePackSerializerOptions options) => throw Unsupported();

    private static NotSupportedException Unsupported() => new(
        $"{typeof(T)} cannot be written as MessagePack by itself: mark a record with [MessagePackObject], "
        + "an abstract one with [Union]");
}

/// <summary>Strict strings: the built-in formatter accepts nil and replaces invalid UTF-8 with U+FFFD.</summary>
public readonly struct TextFormatter : IMessagePackFormatter<string>
{
    private static readonly UTF8Encoding StrictUtf8 = new(false, throwOnInvalidBytes: true);

    public void Serialize(ref MessagePackWriter writer, string value, MessagePackSerializerOptions options)
    {
        ArgumentNullException.ThrowIfNull(value);
        // Most strings are ids or names: short and in ASCII, so they need no encoder.
        if (value.Length <= MessagePackRange.MaxFixStringLength)
        {
            var span = writer.GetSpan(1 + value.Length);
            if (value.Length == 0 || Ascii.FromUtf16(value, span[1..], out _) == OperationStatus.Done)
            {
                span[0] = (byte)(MessagePackCode.MinFixStr | value.Length);
                writer.Advance(1 + value.Length);
                return;
            }
        }
        writer.Write(value);
    }

    public string Deserialize(ref MessagePackReader reader, MessagePackSerializerOptions options)
    {
        if (!reader.TryReadStringSpan(out var utf8))
            throw new InvalidDataException("nil where a string is needed");
        if (utf8.IsEmpty)
            return "";
        return Ascii.IsValid(utf8) ? Encoding.Latin1.GetString(utf8) : StrictUtf8.GetString(utf8);
    }
}

/// <summary>Copies the bytes, because the input buffer may be reused.</summary>
public readonly struct BytesFormatter : IMessagePackFormatter<ReadOnlyMemory<byte>>
{
    public void Serialize(
        ref MessagePackWriter writer, ReadOnlyMemory<byte> value, MessagePackSerializerOptions options) =>
        writer.Write(value.Span);

    /// <remarks>The built-in reader would also accept a string.</remarks>
    public ReadOnlyMemory<byte> Deserialize(ref MessagePackReader reader, MessagePackSerializerOptions options) =>
        reader.NextMessagePackType == MessagePackType.Binary
            ? reader.ReadBytes()!.Value.ToArray()
            : throw new InvalidDataException($"{reader.NextMessagePackType} where binary data is needed");
}

/// <summary>Writes an ID as its string. The struct's default value is written as the empty string.</summary>
public readonly struct StringIdFormatter<T> : IMessagePackFormatter<T> where T : struct, IStringId<T>
{
    public void Serialize(ref MessagePackWriter writer, T value, MessagePackSerializerOptions options) =>
        default(TextFormatter).Serialize(ref writer, value.Value ?? "", options);

    public T Deserialize(ref MessagePackReader reader, MessagePackSerializerOptions options) =>
        T.From(default(TextFormatter).Deserialize(ref reader, options));
}

/// <summary>A UTC timestamp (100 ns). The built-in formatter writes the offset and accepts bad nanoseconds.</summary>
public readonly struct MomentFormatter : IMessagePackFormatter<DateTimeOffset>
{
    private const int SecondBits = 34;
    private const uint NanosecondsPerSecond = 1_000_000_000;

    private static readonly long MinSeconds = DateTimeOffset.MinValue.ToUnixTimeSeconds();
    private static readonly long MaxSeconds = DateTimeOffset.MaxValue.ToUnixTimeSeconds();

    public void Serialize(ref MessagePackWriter writer, DateTimeOffset value, MessagePackSerializerOptions options) =>
        writer.Write(value.UtcDateTime);

    public DateTimeOffset Deserialize(ref MessagePackReader reader, MessagePackSerializerOptions options)
    {
        var header = reader.ReadExtensionFormatHeader();
        if (header.TypeCode != ReservedMessagePackExtensionTypeCode.DateTime)
            throw new InvalidDataException($"extension {header.TypeCode} where a timestamp is needed");
        var content = reader.ReadRaw(header.Length).FirstSpan;
        var (seconds, nanoseconds) = content.Length switch
        {
            4 => (BinaryPrimitives.ReadUInt32BigEndian(content), 0u),
            8 when BinaryPrimitives.ReadUInt64BigEndian(content) is var packed =>
                ((long)(packed & ((1UL << SecondBits) - 1)), (uint)(packed >> SecondBits)),
            12 => (BinaryPrimitives.ReadInt64BigEndian(content[4..]), BinaryPrimitives.ReadUInt32BigEndian(content)),
            var length => throw new InvalidDataException($"{length} bytes are not a valid timestamp"),
        };
        if (nanoseconds >= NanosecondsPerSecond || seconds < MinSeconds || seconds > MaxSeconds)
            throw new InvalidDataException("a timestamp is out of range");
        return DateTimeOffset.UnixEpoch.AddTicks(
            (seconds * TimeSpan.TicksPerSecond) + (nanoseconds / TimeSpan.NanosecondsPerTick));
    }
}

/// <summary>Writes an enum as its number. An unknown number is kept, because a newer version may define it.</summary>
public readonly struct EnumFormatter<T, TNumber> : IMessagePackFormatter<T>
    where T : struct, Enum
    where TNumber : struct
{
    public void Serialize(ref MessagePackWriter writer, T value, MessagePackSerializerOptions options) =>
        default(BasicFormatter<TNumber>).Serialize(ref writer, Unsafe.BitCast<T, TNumber>(value), options);

    public T Deserialize(ref MessagePackReader reader, MessagePackSerializerOptions options) =>
        Unsafe.BitCast<TNumber, T>(default(BasicFormatter<TNumber>).Deserialize(ref reader, options));
}

public readonly struct NullableFormatter<T, TFormatter> : IMessagePackFormatter<T?>
    where T : struct
    where TFormatter : struct, IMessagePackFormatter<T>
{
    public void Serialize(ref MessagePackWriter writer, T? value, MessagePackSerializerOptions options)
    {
        if (value is { } present)
            default(TFormatter).Serialize(ref writer, present, options);
        else
            writer.WriteNil();
    }

    public T? Deserialize(ref MessagePackReader reader, MessagePackSerializerOptions options) =>
        reader.TryReadNil() ? null : default(TFormatter).Deserialize(ref reader, options);
}

/// <summary>A default array is written as nil and read back as empty.</summary>
public readonly struct ImmutableArrayFormatter<T, TFormatter> : IMessagePackFormatter<ImmutableArray<T>>
    where TFormatter : struct, IMessagePackFormatter<T>
{
    /// <summary>The maximum preallocation. Beyond it, the array grows only as items are read.</summary>
    private const int MaxPreallocation = 1024;

    public void Serialize(ref MessagePackWriter writer, ImmutableArray<T> value, MessagePackSerializerOptions options)
    {
        if (value.IsDefault)
        {
            writer.WriteNil();
            return;
        }
        writer.WriteArrayHeader(value.Length);
        foreach (var item in value)
            default(TFormatter).Serialize(ref writer, item, options);
    }

    public ImmutableArray<T> Deserialize(ref MessagePackReader reader, MessagePackSerializerOptions options)
    {
        if (reader.TryReadNil())
            return [];
        var count = reader.EnterArray(options);
        if (count == 0)
        {
            reader.Depth--;
            return [];
        }
        var items = new T[Math.Min(count, MaxPreallocation)];
        for (var i = 0; i < count; i++)
        {
            if (i == items.Length)
                Array.Resize(ref items, (int)Math.Min(count, items.Length * 2L));
            items[i] = default(TFormatter).Deserialize(ref reader, options);
        }
        reader.LeaveArray(count, count);
        return ImmutableCollectionsMarshal.AsImmutableArray(items);
    }
}

/// <summary>Maps with string keys. They are always written and read in ordinal key order.</summary>
internal readonly struct StringMapFormatter<T, TFormatter> : IMessagePackFormatter<ImmutableSortedDictionary<string, T>>
    where TFormatter : struct, IMessagePackFormatter<T>
{
    public static readonly ImmutableSortedDictionary<string, T> None =
        ImmutableSortedDictionary.Create<string, T>(StringComparer.Ordinal);

    public void Serialize(
        ref MessagePackWriter writer, ImmutableSortedDictionary<string, T> value, MessagePackSerializerOptions options)
    {
        ArgumentNullException.ThrowIfNull(value);
        writer.WriteMapHeader(value.Count);
        foreach (var (key, item) in value.WithComparers(StringComparer.Ordinal))
        {
            writer.Write(key);
            default(TFormatter).Serialize(ref writer, item, options);
        }
    }

    public ImmutableSortedDictionary<string, T> Deserialize(
        ref MessagePackReader reader, MessagePackSerializerOptions options)
    {
        var count = reader.EnterMap(options);
        if (count == 0)
        {
            reader.Depth--;
            return None;
        }
        var map = None.ToBuilder();
        for (var i = 0; i < count; i++)
        {
            var key = default(TextFormatter).Deserialize(ref reader, options);
            if (map.ContainsKey(key))
                throw new InvalidDataException("a key of a map occurs twice");
            map.Add(key, default(TFormatter).Deserialize(ref reader, options));
        }
        reader.Depth--;
        return map.ToImmutable();
    }
}

/// <summary>The default for a missing required member: a record deserialized from an empty array.</summary>
public static class EmptyRecord
{
    private static readonly byte[] EmptyArray = [0x90];

    public static T Of<T, TFormatter>(MessagePackSerializerOptions options)
        where TFormatter : struct, IMessagePackFormatter<T>
    {
        var reader = new MessagePackReader(EmptyArray);
        return default(TFormatter).Deserialize(ref reader, options);
    }
}

internal static class UnionTag
{
    /// <param name="length">the length of the array that the reader has entered</param>
    public static long Read(ref MessagePackReader reader, int length, string union) => length >= 2
        ? reader.ReadInt64()
        : throw new InvalidDataException($"{union} is written as [tag, value], but there are {length} values");

    public static InvalidDataException Unknown(long tag, string union) =>
        new($"{union} has no member with tag {tag}: the data may have been written by a newer version");

    public static NotSupportedException Missing(Type type, Type union) =>
        new($"{type} has no [Union] tag in {union}");
}
