namespace Orchestrator.Contracts;

public sealed record ServiceAccountRequestDto
{
    public string Name { get; set; } = "";

    /// <summary><c>ROLE</c> for the account's namespace, <c>ROLE:NAMESPACE</c> or <c>ROLE:*</c>.</summary>
    public IReadOnlyList<string>? Roles { get; set; }
}

public sealed record ServiceAccountDto
{
    [JsonPropertyName("ID")]
    public string Id { get; set; } = "";

    public string Name { get; set; } = "";

    public string Namespace { get; set; } = "";

    public IReadOnlyList<string> Roles { get; set; } = [];

    /// <summary>The names of the services that use the account.</summary>
    public IReadOnlyList<string> Services { get; set; } = [];

    public DateTimeOffset CreatedAt { get; set; }
}

[JsonSerializable(typeof(ServiceAccountRequestDto))]
[JsonSerializable(typeof(IReadOnlyList<ServiceAccountDto>))]
[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
public sealed partial class ServiceAccountJson : JsonSerializerContext
{
    public static ServiceAccountJson Wire { get; } = new(WireJson.CopyOptions());
}
