using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Schema;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Orchestrator.Contracts;

namespace Orchestrator.Tests.Unit.Api.OpenApi;

/// <summary>Exports one named JSON schema for each DTO.</summary>
internal sealed class ComponentSchemas
{
    public const string Prefix = "#/components/schemas/";

    private readonly SortedDictionary<string, JsonNode?> _schemas = new(StringComparer.Ordinal);

    public JsonObject ToJson() => new(_schemas);

    /// <summary>Returns a schema that refers to the named schemas, and adds those that are missing.</summary>
    /// <param name="isRequest">
    /// A request may omit any property. The first use of a DTO decides, so add all requests before the responses.
    /// </param>
    public JsonNode Add(JsonTypeInfo type, bool isRequest)
    {
        if (type.Kind != JsonTypeInfoKind.Object)
            return Export(type, isRequest);
        var name = type.Type.Name[..^"Dto".Length];
        if (_schemas.TryAdd(name, null)) // before the export, so that a recursive type terminates
        {
            var schema = _schemas[name] = Export(type, isRequest);
            if (!isRequest && type.Properties.Where(IsAlwaysWritten).ToArray() is { Length: > 0 } required)
                schema["required"] = new JsonArray([.. required.Select(property => (JsonNode)property.Name)]);
        }
        return new JsonObject { ["$ref"] = Prefix + name };
    }

    private JsonNode Export(JsonTypeInfo type, bool isRequest)
    {
        // The exporter cannot describe custom converters. These ones write the same JSON types as the built-in ones.
        var options = new JsonSerializerOptions(type.Options);
        foreach (var converter in type.Options.Converters)
            if (converter is Rfc3339Converter || converter.GetType().Name.StartsWith("Lenient", StringComparison.Ordinal))
                options.Converters.Remove(converter);
        return options.GetJsonSchemaAsNode(type.Type, new JsonSchemaExporterOptions
        {
            TreatNullObliviousAsNonNullable = true,
            TransformSchemaNode = (context, schema) => Transform(context, schema, isRequest),
        });
    }

    private JsonNode Transform(JsonSchemaExporterContext context, JsonNode schema, bool isRequest)
    {
        // The API omits null properties by default, and generated clients are simpler without the null alternative.
        var writesNull = context.PropertyInfo is { IsGetNullable: true } property && IsAlwaysWritten(property);
        if (context.TypeInfo.Kind == JsonTypeInfoKind.Object && !context.Path.IsEmpty)
        {
            var reference = Add(context.TypeInfo, isRequest);
            return writesNull
                ? new JsonObject { ["anyOf"] = new JsonArray(reference, new JsonObject { ["type"] = "null" }) }
                : reference;
        }
        if (schema is not JsonObject)
            return new JsonObject(); // means the same as the schema "true", which some tools reject
        if (schema["$ref"] is not null) // a repeated type, whose relative pointer would not resolve in the document
            return Export(context.TypeInfo, isRequest);
        if (!writesNull && schema["type"] is JsonArray types)
            schema["type"] = types.Select(name => (string)name!).Single(name => name != "null");
        var type = Nullable.GetUnderlyingType(context.TypeInfo.Type) ?? context.TypeInfo.Type;
        if (type == typeof(long) || type == typeof(ulong) || type == typeof(uint))
            schema["format"] = "int64";
        if (type == typeof(byte[]) || type == typeof(ReadOnlyMemory<byte>))
            schema["contentEncoding"] = "base64";
        return schema;
    }

    private static bool IsAlwaysWritten(JsonPropertyInfo property) =>
        property.AttributeProvider!.GetCustomAttributes(typeof(JsonIgnoreAttribute), false) is [JsonIgnoreAttribute ignore]
            ? ignore.Condition == JsonIgnoreCondition.Never
            : !property.IsGetNullable;
}
