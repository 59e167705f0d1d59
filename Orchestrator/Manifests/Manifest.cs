using Orchestrator.Compose;
using Orchestrator.Compose.Reading;

namespace Orchestrator.Manifests;

/// <summary>The bytes of a YAML or JSON file, in any encoding that a Compose file may have.</summary>
public sealed record ManifestFile(ComposeFile File, byte[] Content);

/// <summary>One Kubernetes object.</summary>
public sealed class Manifest
{
    public required string ApiVersion { get; init; }

    public required string Kind { get; init; }

    public required string Name { get; init; }

    /// <summary>Empty if the object names none.</summary>
    public required string Namespace { get; init; }

    public ComposePlace Place => Body.Place;

    internal YamlMap Body { get; init; } = null!;

    /// <summary>
    /// YAML that reads back as an equivalent object. A Secret or ConfigMap keeps only its keys, and then stands for
    /// secrets or configs that exist already.
    /// </summary>
    public string ToStoredText() => throw new NotImplementedException();
}
