using Orchestrator.Client.Stacks;
using Orchestrator.Client.Stacks.Reading;

namespace Orchestrator.Client.Kubernetes.Schema;

internal sealed class ManifestProblems
{
    private readonly ProblemList _problems = new();
    private readonly HashSet<YamlValue> _read = new(ReferenceEqualityComparer.Instance);
    private readonly HashSet<YamlValue> _skipped = new(ReferenceEqualityComparer.Instance);

    public bool HasErrors => _problems.HasErrors;

    public void MarkRead(YamlValue value) => _read.Add(value);

    public bool WasRead(YamlValue value) => _read.Contains(value);

    public void MarkSkipped(YamlValue value) => _skipped.Add(value);

    public bool WasSkipped(YamlValue value) => _skipped.Contains(value);

    public void Error(SourceLocation location, string subject, string text) =>
        _problems.Error(location, $"{subject}: {text}");

    public void Warn(SourceLocation location, string subject, string text) =>
        _problems.Warning(location, subject, text);

    /// <returns>the warnings</returns>
    /// <exception cref="ComposeException">there are errors</exception>
    public ImmutableArray<ComposeProblem> Finish(IEnumerable<ComposeProblem> earlier)
    {
        foreach (var warning in earlier)
            _problems.Warning(warning.Location, warning.Text);
        return HasErrors ? throw new ComposeException(_problems.All) : _problems.All;
    }
}
