namespace Orchestrator.Client.Stacks.Reading;

/// <summary>Collects errors and warnings, so that all are reported at once.</summary>
internal sealed class ProblemList
{
    private const int MaxErrors = 100;

    /// <summary>Counts distinct texts, so that a warning repeated in many places cannot crowd out others.</summary>
    private const int MaxWarnings = 500;

    private readonly List<ComposeProblem> _all = [];

    // A problem that repeats through a YAML anchor is reported once.
    private readonly HashSet<ComposeProblem> _reported = [];
    private readonly HashSet<string> _details = new(StringComparer.Ordinal);
    private int _errors;

    public bool HasErrors => _errors > 0;

    public ImmutableArray<ComposeProblem> All =>
    [
        .. _all.OrderByDescending(problem => problem.IsError)
            .ThenBy(problem => problem.Location.Source.Path, StringComparer.Ordinal)
            .ThenBy(problem => problem.Location.Line),
    ];

    public void Error(SourceLocation location, string text)
    {
        if (Add(new ComposeProblem(location, text.Trim(), IsError: true)) && ++_errors >= MaxErrors)
            throw new ComposeException(All);
    }

    public void Warning(SourceLocation location, string text) => Warn(new(location, text.Trim(), IsError: false));

    /// <param name="difference">see <see cref="ComposeProblem.Difference"/></param>
    public void Warning(SourceLocation location, string subject, string detail, string? difference = null) => Warn(
        new(location, $"{subject}: {detail.Trim()}", IsError: false) { Subject = subject, Difference = difference });

    public ComposeException Fatal(SourceLocation location, string text)
    {
        Error(location, text);
        return new ComposeException(All);
    }

    private void Warn(ComposeProblem warning)
    {
        const string Omitted = "further warnings are not shown";
        if (_details.Contains(warning.Detail) || (_details.Count < MaxWarnings && _details.Add(warning.Detail)))
            Add(warning);
        else if (_details.Add(Omitted))
            Add(new ComposeProblem(warning.Location, Omitted, IsError: false));
    }

    private bool Add(ComposeProblem problem)
    {
        if (!_reported.Add(problem))
            return false;
        _all.Add(problem);
        return true;
    }
}
