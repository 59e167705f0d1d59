using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text;
using SerializerFoundation;

namespace Orchestrator.Core.Serialization;

/// <summary>A number, a bool, or a duration in ticks, for use in other formatters.</summary>
public readonly struct BasicFormatter<T> : IFormatter<T> where T : struct
{
    public void Serialize(ref BufferWriterWriteBuffer writer, T value)
    {
        switch (value)
        {
            case bool basic: writer.WriteBoolean(basic); break;
            case sbyte basic: writer.WriteSByte(basic); break;
            case short basic: writer.WriteInt16(basic); break;
            case int basic: writer.WriteInt32(basic); break;
            case long basic: writer.WriteInt64(basic); break;
            case byte basic: writer.WriteByte(basic); break;
            case ushort basic: writer.WriteUInt16(basic); break;
            case uint basic: writer.WriteUInt32(basic); break;
            case ulong basic: writer.WriteUInt64(basic); break;
            case double basic: writer.WriteDouble(basic); break;
            case TimeSpan duration: writer.WriteInt64(duration.Ticks); break;
            default: throw Unsupported();
        }
    }

    public T Deserialize(ref ReadOnlySpanReadBuffer reader, int depth) => default(T) switch
    {
        bool => Unsafe.BitCast<bool, T>(reader.ReadBoolean()),
        sbyte => Unsafe.BitCast<sbyte, T>(reader.ReadSByte()),
        short => Unsafe.BitCast<short, T>(reader.ReadInt16()),
        int => Unsafe.BitCast<int, T>(reader.ReadInt32()),
        long => Unsafe.BitCast<long, T>(reader.ReadInt64()),
        byte => Unsafe.BitCast<byte, T>(reader.ReadByte()),
        ushort => Unsafe.BitCast<ushort, T>(reader.ReadUInt16()),
        uint => Unsafe.BitCast<uint, T>(reader.ReadUInt32()),
        ulong => Unsafe.BitCast<ulong, T>(reader.ReadUInt64()),
        double => Unsafe.BitCast<double, T>(reader.ReadDouble()),
        TimeSpan => Unsafe.BitCast<TimeSpan, T>(new(reader.ReadInt64())),
        _ => throw Unsupported(),
    };

    private static NotSupportedException Unsupported() => new($"{typeof(T)} is not a basic type");
}

internal sealed class MissingFormatter<T> : IFormatter<T>
{
    public void Serialize(ref BufferWriterWriteBuffer writer, T value) =>
        throw Unsupported();

    public T Deserialize(ref ReadOnlySpanReadBuffer reader, int depth) => throw Unsupported();

    private static NotSupportedException Unsupported() => new(
        $"{typeof(T)} cannot be written as MessagePack by itself: mark a record with [MessagePackObject], "
        + "an abstract one with [UnionTag]");
}

/// <summary>Strict strings: the built-in formatter accepts nil and replaces invalid UTF-8 with U+FFFD.</summary>
public readonly struct TextFormatter : IFormatter<string>
{
    private static readonly UTF8Encoding StrictUtf8 = new(false, throwOnInvalidBytes: true);

    public void Serialize(ref BufferWriterWriteBuffer writer, string value)
    {
        ArgumentNullException.ThrowIfNull(value);
        writer.WriteString(value);
    }

    public string Deserialize(ref ReadOnlySpanReadBuffer reader, int depth)
    {
        if (reader.TryPeek(out var code) && code == MessagePackCode.Nil)
            throw new InvalidDataException("nil where a string is needed");
        var length = reader.ReadStringHeader();
        var utf8 = reader.GetUnreadSpan()[..length];
        reader.Advance(length);
        return Ascii.IsValid(utf8) ? Encoding.Latin1.GetString(utf8) : StrictUtf8.GetString(utf8);
    }
}

/// <summary>Copies the bytes, because the input buffer may be reused.</summary>
public readonly struct BytesFormatter : IFormatter<ReadOnlyMemory<byte>>
{
    public void Serialize(ref BufferWriterWriteBuffer writer, ReadOnlyMemory<byte> value) =>
        writer.WriteBinary(value.Span);

    /// <remarks>The built-in reader would also accept a string.</remarks>
    public ReadOnlyMemory<byte> Deserialize(ref ReadOnlySpanReadBuffer reader, int depth) =>
        reader.TryPeek(out var code) && MessagePackCode.ToMessagePackType(code) == MessagePackType.String
            ? throw new InvalidDataException("a string where binary data is needed")
            : reader.ReadBinary();
}

/// <summary>Writes an ID as its string. The struct's default value is written as the empty string.</summary>
public readonly struct StringIdFormatter<T> : IFormatter<T> where T : struct, IStringId<T>
{
    public void Serialize(ref BufferWriterWriteBuffer writer, T value) =>
        default(TextFormatter).Serialize(ref writer, value.Value ?? "");

    public T Deserialize(ref ReadOnlySpanReadBuffer reader, int depth) =>
        T.From(default(TextFormatter).Deserialize(ref reader, depth));
}

/// <summary>A UTC timestamp (100 ns). The built-in formatter also writes the offset.</summary>
public readonly struct MomentFormatter : IFormatter<DateTimeOffset>
{
    public void Serialize(ref BufferWriterWriteBuffer writer, DateTimeOffset value) =>
        writer.WriteTimestamp(value.UtcDateTime);

    public DateTimeOffset Deserialize(ref ReadOnlySpanReadBuffer reader, int depth) =>
        new(reader.ReadTimestamp().Ticks, TimeSpan.Zero);
}

/// <summary>Writes an enum as its number. An unknown number is kept, because a newer version may define it.</summary>
public readonly struct EnumFormatter<T, TNumber> : IFormatter<T>
    where T : struct, Enum
    where TNumber : struct
{
    public void Serialize(ref BufferWriterWriteBuffer writer, T value) =>
        default(BasicFormatter<TNumber>).Serialize(ref writer, Unsafe.BitCast<T, TNumber>(value));

    public T Deserialize(ref ReadOnlySpanReadBuffer reader, int depth) =>
        Unsafe.BitCast<TNumber, T>(default(BasicFormatter<TNumber>).Deserialize(ref reader, depth));
}

public readonly struct NullableFormatter<T, TFormatter> : IFormatter<T?>
    where T : struct
    where TFormatter : struct, IFormatter<T>
{
    public void Serialize(ref BufferWriterWriteBuffer writer, T? value)
    {
        if (value is { } present)
            default(TFormatter).Serialize(ref writer, present);
        else
            writer.WriteNil();
    }

    public T? Deserialize(ref ReadOnlySpanReadBuffer reader, int depth) =>
        reader.TryReadNil() ? null : default(TFormatter).Deserialize(ref reader, depth);
}

/// <summary>A default array is written as nil and read back as empty.</summary>
public readonly struct ImmutableArrayFormatter<T, TFormatter> : IFormatter<ImmutableArray<T>>
    where TFormatter : struct, IFormatter<T>
{
    /// <summary>The maximum preallocation. Beyond it, the array grows only as items are read.</summary>
    private const int MaxPreallocation = 1024;

    public void Serialize(ref BufferWriterWriteBuffer writer, ImmutableArray<T> value)
    {
        if (value.IsDefault)
        {
            writer.WriteNil();
            return;
        }
        writer.WriteArrayHeader(value.Length);
        foreach (var item in value)
            default(TFormatter).Serialize(ref writer, item);
    }

    public ImmutableArray<T> Deserialize(ref ReadOnlySpanReadBuffer reader, int depth)
    {
        if (reader.TryReadNil())
            return [];
        var count = reader.EnterArray(ref depth);
        if (count == 0)
            return [];
        var items = new T[Math.Min(count, MaxPreallocation)];
        for (var i = 0; i < count; i++)
        {
            if (i == items.Length)
                Array.Resize(ref items, (int)Math.Min(count, items.Length * 2L));
            items[i] = default(TFormatter).Deserialize(ref reader, depth);
        }
        return ImmutableCollectionsMarshal.AsImmutableArray(items);
    }
}

/// <summary>Maps with string keys. They are always written and read in ordinal key order.</summary>
internal readonly struct StringMapFormatter<T, TFormatter> : IFormatter<ImmutableSortedDictionary<string, T>>
    where TFormatter : struct, IFormatter<T>
{
    public static readonly ImmutableSortedDictionary<string, T> None =
        ImmutableSortedDictionary.Create<string, T>(StringComparer.Ordinal);

    public void Serialize(ref BufferWriterWriteBuffer writer, ImmutableSortedDictionary<string, T> value)
    {
        ArgumentNullException.ThrowIfNull(value);
        writer.WriteMapHeader(value.Count);
        foreach (var (key, item) in value.WithComparers(StringComparer.Ordinal))
        {
            writer.WriteString(key);
            default(TFormatter).Serialize(ref writer, item);
        }
    }

    public ImmutableSortedDictionary<string, T> Deserialize(ref ReadOnlySpanReadBuffer reader, int depth)
    {
        var count = reader.EnterMap(ref depth);
        if (count == 0)
            return None;
        var map = None.ToBuilder();
        for (var i = 0; i < count; i++)
        {
            var key = default(TextFormatter).Deserialize(ref reader, depth);
            if (map.ContainsKey(key))
                throw new InvalidDataException("a key of a map occurs twice");
            map.Add(key, default(TFormatter).Deserialize(ref reader, depth));
        }
        return map.ToImmutable();
    }
}

/// <summary>The default for a missing required member: a record deserialized from an empty array.</summary>
public static class EmptyRecord
{
    public static T Of<T, TFormatter>(int depth) where TFormatter : struct, IFormatter<T>
    {
        var reader = new ReadOnlySpanReadBuffer([MessagePackCode.MinFixArray]);
        return default(TFormatter).Deserialize(ref reader, depth);
    }
}

internal static class UnionTag
{
    /// <param name="length">the length of the array that the reader has entered</param>
    public static long Read(ref ReadOnlySpanReadBuffer reader, int length, string union) => length >= 2
        ? reader.ReadInt64()
        : throw new InvalidDataException($"{union} is written as [tag, value], but there are {length} values");

    public static InvalidDataException Unknown(long tag, string union) =>
        new($"{union} has no member with tag {tag}: the data may have been written by a newer version");

    public static NotSupportedException Missing(Type type, Type union) =>
        new($"{type} has no [UnionTag] tag in {union}");
}
