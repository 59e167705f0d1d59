namespace Orchestrator.Contracts;

/// <summary>Features that an older daemon would ignore in a request, instead of rejecting them.</summary>
public sealed record FeaturesDto
{
    /// <summary>Init containers, sidecars, their selection, scratch volumes, and secrets as variables.</summary>
    public bool Pods { get; set; }

    /// <summary>The newest log format that the daemon knows; 0 before version 0.3.</summary>
    public int Format { get; set; }

    /// <summary>The log format that all managers know; 0 on a worker, and before version 0.4.</summary>
    public int ClusterFormat { get; set; }

    /// <summary>The index of the manager's state; 0 on a worker, and before version 0.5.</summary>
    public ulong Index { get; set; }
}

[JsonSerializable(typeof(FeaturesDto))]
[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
public sealed partial class FeatureJson : JsonSerializerContext
{
    public static FeatureJson Wire { get; } = new(WireJson.CopyOptions());
}
