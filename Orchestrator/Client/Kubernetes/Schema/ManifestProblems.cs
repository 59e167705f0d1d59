using Orchestrator.Client.Stacks;
using Orchestrator.Client.Stacks.Reading;

namespace Orchestrator.Client.Kubernetes.Schema;

/// <summary>The errors and warnings of a translation, and the values that it has read.</summary>
internal sealed class ManifestProblems
{
    private readonly ProblemList _problems = new();
    private readonly HashSet<YamlValue> _read = new(ReferenceEqualityComparer.Instance);
    private readonly HashSet<YamlValue> _skipped = new(ReferenceEqualityComparer.Instance);

    /// <summary>By text: a warning that applies to many objects is shown once.</summary>
    private readonly OrderedDictionary<string, OrderedDictionary<string, ComposePlace>> _warnings = [];

    public bool HasErrors => _problems.HasErrors;

    public void MarkRead(YamlValue value) => _read.Add(value);

    public bool WasRead(YamlValue value) => _read.Contains(value);

    public void MarkSkipped(YamlValue value) => _skipped.Add(value);

    public bool WasSkipped(YamlValue value) => _skipped.Contains(value);

    public void Error(ComposePlace place, string subject, string text) => _problems.Error(place, $"{subject}: {text}");

    public void Warn(ComposePlace place, string subject, string text)
    {
        if (!_warnings.TryGetValue(text, out var places))
            _warnings[text] = places = [];
        places.TryAdd(subject, place);
    }

    /// <returns>the warnings</returns>
    /// <exception cref="ComposeException">there are errors</exception>
    public ImmutableArray<ComposeProblem> Finish(IEnumerable<ComposeProblem> earlier)
    {
        foreach (var warning in earlier)
            _problems.Warning(warning.Place, warning.Text);
        foreach (var (text, places) in _warnings)
        {
            var (subject, place) = places.GetAt(0);
            var others = places.Count switch
            {
                1 => "",
                2 => " (and in 1 other place)",
                var count => $" (and in {count - 1} other places)",
            };
            _problems.Warning(place, $"{subject}{others}: {text}");
        }
        return HasErrors ? throw new ComposeException(_problems.All) : _problems.All;
    }
}
