using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;
using Orchestrator.Client.Rendering;

namespace Orchestrator.Client.Transport;

/// <summary>A response to be printed. Its JSON keeps the members that only a newer server knows.</summary>
public sealed class ApiDocument<T>(JsonNode json, JsonTypeInfo<T> type)
{
    public JsonNode Json => json;

    public TemplateSchema Schema => TemplateSchema.Of(type);

    public T Read() => json.Deserialize(type)!;
}
