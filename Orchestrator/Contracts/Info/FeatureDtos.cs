namespace Orchestrator.Contracts;

/// <summary>What a daemon supports. Released clients omit settings unless all these fields are sent.</summary>
public sealed record FeaturesDto
{
    /// <summary>Init containers, sidecars, their selection, scratch volumes, and secrets as variables.</summary>
    public bool Pods { get; set; }

    /// <summary>The newest log format that the daemon knows.</summary>
    public int Format { get; set; }

    /// <summary>The log format that all managers know; 0 on a worker.</summary>
    public int ClusterFormat { get; set; }

    /// <summary>The index of the manager's state; 0 on a worker.</summary>
    public ulong Index { get; set; }
}

[JsonSerializable(typeof(FeaturesDto))]
[JsonSourceGenerationOptions(GenerationMode = JsonSourceGenerationMode.Metadata)]
public sealed partial class FeatureJson : JsonSerializerContext
{
    public static FeatureJson Wire { get; } = new(WireJson.CopyOptions());
}
