using System.Text.Json;

namespace Orchestrator.Contracts;

/// <summary>A client may send null for any field. Like Go, this converter reads null as the zero value.</summary>
internal abstract class LenientConverter<T>(LenientConverter<T>.ReadValue read, Action<Utf8JsonWriter, T> write)
    : JsonConverter<T> where T : struct
{
    internal delegate T ReadValue(ref Utf8JsonReader reader);

    public override bool HandleNull => true;

    public override T Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        reader.TokenType == JsonTokenType.Null ? default : read(ref reader);

    public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options) => write(writer, value);
}

/// <summary>Times as RFC 3339 in UTC with <c>Z</c>. Null is read as the zero time (year 1), as in Go.</summary>
internal sealed class Rfc3339Converter() : LenientConverter<DateTimeOffset>(
    (ref reader) => reader.GetDateTimeOffset(), (writer, value) => writer.WriteStringValue(value.UtcDateTime));

internal sealed class LenientUlongConverter() : LenientConverter<ulong>(
    (ref reader) => reader.GetUInt64(), (writer, value) => writer.WriteNumberValue(value));

internal sealed class LenientLongConverter() : LenientConverter<long>(
    (ref reader) => reader.GetInt64(), (writer, value) => writer.WriteNumberValue(value));

internal sealed class LenientUintConverter() : LenientConverter<uint>(
    (ref reader) => reader.GetUInt32(), (writer, value) => writer.WriteNumberValue(value));

internal sealed class LenientIntConverter() : LenientConverter<int>(
    (ref reader) => reader.GetInt32(), (writer, value) => writer.WriteNumberValue(value));

internal sealed class LenientDoubleConverter() : LenientConverter<double>(
    (ref reader) => reader.GetDouble(), (writer, value) => writer.WriteNumberValue(value));

internal sealed class LenientBoolConverter() : LenientConverter<bool>(
    (ref reader) => reader.GetBoolean(), (writer, value) => writer.WriteBooleanValue(value));
