using Orchestrator.Client.Stacks;

namespace Orchestrator.Client.Commands.Stacks;

/// <summary>The change to a secret or config.</summary>
/// <param name="Current">null if the object is new</param>
internal sealed record FileChange(PlannedFile Planned, TaskFileDto? Current, FileChangeKind Kind)
{
    public string Name => Planned.Name;

    /// <summary>Null if the object is external.</summary>
    public TaskFileSpecDto? Desired => Planned.Request;

    public static ImmutableArray<FileChange> Diff(
        ImmutableArray<PlannedFile> planned, IReadOnlyList<TaskFileDto> existing,
        Func<TaskFileDto, TaskFileSpecDto, bool> hasSameData)
    {
        var byName = existing.ToDictionary(item => item.Spec.Name ?? "", StringComparer.Ordinal);
        return [.. from item in planned
                   let current = byName.GetValueOrDefault(item.Name)
                   select new FileChange(item, current, KindOf(item.Request, current, hasSameData))];
    }

    private static FileChangeKind KindOf(
        TaskFileSpecDto? desired, TaskFileDto? current, Func<TaskFileDto, TaskFileSpecDto, bool> hasSameData)
    {
        if (desired is null)
            return FileChangeKind.None;
        if (current is null)
            return FileChangeKind.Create;
        if (!hasSameData(current, desired) || current.Spec.Templating?.Name != desired.Templating?.Name)
            return FileChangeKind.Replace;
        // Another owner's object with the same content keeps its labels, so that it outlives the stack.
        var hasOtherOwner = StackNames.Of(desired.Labels) != StackNames.Of(current.Spec.Labels);
        var keepsLabels = hasOtherOwner || StackChanges.IsSame(desired.Labels, current.Spec.Labels);
        return keepsLabels ? FileChangeKind.None : FileChangeKind.Label;
    }
}

internal enum FileChangeKind
{
    None,
    Create,

    /// <summary>The content differs: a rotation creates a new version under the same name.</summary>
    Replace,

    Label,
}
