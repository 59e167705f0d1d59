using Orchestrator.Client.Stacks;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Collects the warnings that Compose's semantics would resolve, and prints one line in their place.</summary>
internal sealed class ComposeHint
{
    private const int MaxListed = 6;

    private readonly List<string> _differences = [];

    /// <summary>The services without a restart condition that have exited with 0.</summary>
    private readonly SortedDictionary<string, bool> _isFinishedByName = new(StringComparer.Ordinal);

    /// <summary>False if the files state their semantics. All warnings are then printed separately.</summary>
    public bool IsEnabled { get; set; }

    /// <returns>the other warnings</returns>
    public List<ComposeProblem> Take(ImmutableArray<ComposeProblem> warnings) =>
        [.. warnings.Where(warning => warning.Difference is null || !Add(warning.Difference))];

    /// <returns>the other warnings</returns>
    public List<string> Take(StackChangeDto change)
    {
        var taken = (change.Differences ?? [])
            .Where(difference => Describe(change.Name, difference) is { } text && Add(text));
        return [.. (change.Warnings ?? []).Except([.. taken.Select(difference => difference.Warning)])];
    }

    public void Observe(ServiceDto service, TaskDto task)
    {
        var name = service.Spec.Name!;
        var restartsByDefault = !service.Spec.IsJob() && service.Spec.TaskTemplate?.RestartPolicy?.Condition is null;
        if (restartsByDefault && task.Status.State == "complete") // the last poll knows whether it is restarted
            _isFinishedByName[name] = service.OneShot is not null;
    }

    /// <summary>Names the new services that have turned out to be setup steps.</summary>
    public void ReportFinished(Invocation cli, IEnumerable<DesiredServiceDto> created)
    {
        foreach (var step in created.Select(service => service.Spec))
            if (_isFinishedByName.GetValueOrDefault(step.Name!))
                cli.Error.WriteLine(
                    $"Service {step.Name} has exited with 0, and is finished. To restart it, add restart: always.");
    }

    public void Print(Invocation cli)
    {
        foreach (var (name, _) in _isFinishedByName.Where(pair => !pair.Value))
            Add($"{name} is restarted even after an exit with 0");
        if (_differences.Count == 0)
            return;
        var more = _differences.Count > MaxListed ? $"; and {_differences.Count - MaxListed} more" : "";
        cli.Warn([SanitizedText.Of($"unlike under Docker Compose, {string.Join("; ", _differences.Take(MaxListed))}")
            + $"{more}. For Compose's behavior, add the top-level key {SemanticsKey.Compose}"]);
    }

    private static string? Describe(string service, ComposeDifferenceDto difference) => difference.Kind switch
    {
        ComposeDifferenceDto.AnonymousVolume => $"{service} loses its volume at {difference.Subject} with each task",
        ComposeDifferenceDto.CopyPerNode => $"replicas on other nodes get separate copies of {difference.Subject}",
        _ => null,
    };

    private bool Add(string difference)
    {
        if (IsEnabled && !_differences.Contains(difference))
            _differences.Add(difference);
        return IsEnabled;
    }
}
