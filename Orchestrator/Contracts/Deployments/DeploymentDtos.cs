using System.Text.Json;
using System.Text.Json.Serialization;

namespace Orchestrator.Contracts;

/// <summary>The write requests of a deployment, in the order that the client prefers.</summary>
public sealed record DeploymentDto
{
    /// <summary>Of the JSON document.</summary>
    public const int MaxBytes = 24 * 1024 * 1024;

    public IReadOnlyList<DeploymentRequestDto>? Requests { get; set; }

    /// <summary>Also report where the tasks of new services would run.</summary>
    public bool Placement { get; set; }
}

public sealed record DeploymentRequestDto
{
    /// <summary>A verb and a kind that select the route, such as <c>create service</c>.</summary>
    public string? Action { get; set; }

    /// <summary>Null for the namespace of the enclosing request.</summary>
    public string? Namespace { get; set; }

    /// <summary>The name of the object.</summary>
    public string? Name { get; set; }

    /// <summary>As the route takes it. The secrets and configs of a service are looked up by name.</summary>
    public JsonElement? Body { get; set; }

    /// <summary>The route's query parameters, except for the version.</summary>
    public IReadOnlyDictionary<string, string>? Query { get; set; }

    /// <summary><c>change</c> (default), <c>prune</c> or <c>finish</c>.</summary>
    public string? Phase { get; set; }

    /// <summary>The indexes of earlier changes that must precede this one.</summary>
    public IReadOnlyList<int>? After { get; set; }

    /// <summary>A refusal is reported, and the deployment continues.</summary>
    public bool Optional { get; set; }

    /// <summary>Update the service even if its spec is unchanged.</summary>
    public bool Force { get; set; }
}

public static class DeploymentPhases
{
    public const string Change = "change";

    /// <summary>Follows the changes, unless one of them needs something that this removal releases.</summary>
    public const string Prune = "prune";

    /// <summary>Follows all other phases.</summary>
    public const string Finish = "finish";
}

public sealed record DeploymentPlanDto
{
    /// <summary>The indexes of the requests in an order that works; empty if there is none.</summary>
    public IReadOnlyList<int> Order { get; set; } = [];

    /// <summary>One for each request.</summary>
    public IReadOnlyList<DeploymentResultDto> Results { get; set; } = [];
}

public sealed record DeploymentResultDto
{
    /// <summary>The HTTP status of a refusal.</summary>
    public int? Status { get; set; }

    public ErrorDto? Error { get; set; }

    /// <summary>For an existing service, the effect of the whole deployment.</summary>
    public ServiceChangeDto? Change { get; set; }

    public PlacementPlanDto? Placement { get; set; }

    public IReadOnlyList<string>? Warnings { get; set; }
}

[JsonSerializable(typeof(DeploymentDto))]
[JsonSerializable(typeof(DeploymentPlanDto))]
[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
public sealed partial class DeploymentJson : JsonSerializerContext
{
    public static DeploymentJson Wire { get; } = new(WireJson.CopyOptions());
}
