using System.Text.Json.Serialization;

namespace Orchestrator.Client.Specs;

[JsonSerializable(typeof(string[]))]
internal sealed partial class TextListJson : JsonSerializerContext;
