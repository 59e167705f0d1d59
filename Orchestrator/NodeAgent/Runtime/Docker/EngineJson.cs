using System.Text.Json.Serialization;
using Docker.DotNet.Models;

namespace Orchestrator.NodeAgent.Runtime.Docker;

/// <summary>The JSON types that Docker.DotNet does not serialize itself.</summary>
[JsonSourceGenerationOptions(DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(Message))]
[JsonSerializable(typeof(ManagedPlugin[]))]
[JsonSerializable(typeof(Dictionary<string, IDictionary<string, bool>>))]
[JsonSerializable(typeof(Dictionary<string, EndpointSettings>))]
internal sealed partial class EngineJson : JsonSerializerContext;
