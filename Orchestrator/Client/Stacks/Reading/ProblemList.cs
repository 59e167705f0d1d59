namespace Orchestrator.Client.Stacks.Reading;

/// <summary>Gathers what is found, so that people see all of it at once.</summary>
internal sealed class ProblemList
{
    private const int MostErrors = 100;
    private const int MostWarnings = 500;

    private readonly List<ComposeProblem> _all = [];

    // What an anchor repeats is said once.
    private readonly HashSet<ComposeProblem> _said = [];
    private int _errors;

    public bool HasErrors => _errors > 0;

    /// <summary>Errors first, else in the order of the files.</summary>
    public ImmutableArray<ComposeProblem> All =>
    [
        .. _all.OrderByDescending(problem => problem.IsError)
            .ThenBy(problem => problem.Place.Source.Path, StringComparer.Ordinal)
            .ThenBy(problem => problem.Place.Line),
    ];

    public void Error(ComposePlace place, string text)
    {
        if (Add(new ComposeProblem(place, text.Trim(), IsError: true)) && ++_errors >= MostErrors)
            throw new ComposeException(All);
    }

    public void Warning(ComposePlace place, string text)
    {
        if (_all.Count - _errors < MostWarnings)
            Add(new ComposeProblem(place, text.Trim(), IsError: false));
        else if (_all.Count - _errors == MostWarnings)
            Add(new ComposeProblem(place, "further warnings are not shown", IsError: false));
    }

    /// <summary>For what makes it pointless to go on: to be thrown.</summary>
    public ComposeException Fatal(ComposePlace place, string text)
    {
        Error(place, text);
        return new ComposeException(All);
    }

    private bool Add(ComposeProblem problem)
    {
        if (!_said.Add(problem))
            return false;
        _all.Add(problem);
        return true;
    }
}
