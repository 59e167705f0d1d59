using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Orchestrator.Contracts;

/// <summary>Writes long lists as <see cref="WireJson"/> does, but faster. The converters of that context turn its
/// generated writers off. Specs are most of a list, and need no converter for writing.</summary>
public static class ListJson
{
    private static readonly JsonSerializerOptions Options = new(WireJson.Default.Options)
    {
        Converters =
        {
            new Writer<ServiceSpecDto>(SpecJson.Default.ServiceSpecDto),
            new Writer<TaskSpecDto>(SpecJson.Default.TaskSpecDto),
        },
    };

    public static JsonTypeInfo<IReadOnlyList<ServiceDto>> Services => Options.GetTypeInfo<IReadOnlyList<ServiceDto>>();

    public static JsonTypeInfo<IReadOnlyList<TaskDto>> Tasks => Options.GetTypeInfo<IReadOnlyList<TaskDto>>();

    private sealed class Writer<T>(JsonTypeInfo<T> type) : JsonConverter<T>
    {
        public override T Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            throw new NotSupportedException("lists are read with WireJson");

        public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options) =>
            JsonSerializer.Serialize(writer, value, type);
    }
}

[JsonSourceGenerationOptions(
    GenerationMode = JsonSourceGenerationMode.Serialization,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(ServiceSpecDto))]
internal sealed partial class SpecJson : JsonSerializerContext;
