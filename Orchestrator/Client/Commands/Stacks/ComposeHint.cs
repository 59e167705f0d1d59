using Orchestrator.Client.Stacks;
using Orchestrator.Client.Stacks.Planning;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>Collects the warnings that Compose's semantics would resolve, and prints one line in their place.</summary>
internal sealed class ComposeHint
{
    private const int MaxListed = 6;

    private readonly List<string> _differences = [];

    /// <summary>False if the files state their semantics. All warnings are then printed separately.</summary>
    public bool IsEnabled { get; set; }

    /// <returns>the other warnings</returns>
    public List<ComposeProblem> Take(ImmutableArray<ComposeProblem> warnings) =>
        [.. warnings.Where(warning => warning.Difference is null || !Add(warning.Difference))];

    /// <returns>the other warnings</returns>
    public List<string> Take(string service, DeploymentResultDto result)
    {
        var taken = (result.Differences ?? [])
            .Where(difference => Describe(service, difference) is { } text && Add(text));
        return [.. (result.Warnings ?? []).Except([.. taken.Select(difference => difference.Warning)])];
    }

    /// <returns>false if the task's warnings must be printed</returns>
    public bool Take(ServiceDto service, TaskDto task)
    {
        var name = service.Spec.Name!;
        var restartsByDefault = !service.Spec.IsJob() && service.Spec.TaskTemplate?.RestartPolicy?.Condition is null;
        if (restartsByDefault && task.Status.State == "complete")
            Add(SetupServices.Difference(name));
        return task.Status.ImageVolumes?.All(path => Add($"{name} loses its VOLUME {path} with each task")) == true;
    }

    public void Print(Invocation cli)
    {
        if (_differences.Count == 0)
            return;
        var more = _differences.Count > MaxListed ? $"; and {_differences.Count - MaxListed} more" : "";
        cli.Warn([SanitizedText.Of($"unlike under Docker Compose, {string.Join("; ", _differences.Take(MaxListed))}")
            + $"{more}. For Compose's behavior, add the top-level key {SemanticsKey.Compose}"]);
    }

    private static string? Describe(string service, ComposeDifferenceDto difference) => difference.Kind switch
    {
        ComposeDifferenceDto.AnonymousVolume => $"{service} loses its volume at {difference.Subject} with each task",
        ComposeDifferenceDto.MissingVolume => $"the missing external volume {difference.Subject} is created empty",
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
