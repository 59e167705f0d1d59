using Orchestrator.Client.Stacks.Reading;

namespace Orchestrator.Client.Kubernetes.Schema;

/// <summary>The errors and warnings of a translation, and the values that it has used.</summary>
internal sealed class ManifestProblems
{
    public ProblemList List { get; } = new();

    public HashSet<YamlValue> Read { get; } = new(ReferenceEqualityComparer.Instance);

    /// <summary>The values that were reported as not translated.</summary>
    public HashSet<YamlValue> Skipped { get; } = new(ReferenceEqualityComparer.Instance);
}
