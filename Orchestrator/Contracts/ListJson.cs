using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Orchestrator.Contracts;

/// <summary>Writes long lists as <see cref="WireJson"/> does, but faster. The converters of that context turn its
/// generated writers off. Specs are most of a list, and need no converter for writing.</summary>
public static class ListJson
{
    /// <summary>Has the only setting of the API that affects how a spec is written. The generated writers run only if
    /// the attribute of <see cref="SpecJson"/> states the same.</summary>
    private static readonly SpecJson Specs =
        new(new() { DefaultIgnoreCondition = WireJson.Default.Options.DefaultIgnoreCondition });

    private static readonly JsonSerializerOptions Options = new(WireJson.Default.Options)
    {
        Converters =
        {
            new Writer<ServiceSpecDto>(Specs.ServiceSpecDto),
            new Writer<TaskSpecDto>(Specs.TaskSpecDto),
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
