namespace Orchestrator.Control.Volumes.Moves;

/// <summary>A bind source that the target of a volume move lacks. Pure.</summary>
/// <param name="PreventsMove">the tasks could not start on the target, or would lack files that they read</param>
public sealed record BindProblem(string Text, bool PreventsMove)
{
    public static BindProblem? Of(
        IGrouping<string, Mount> mounts, PathReport source, PathReport target, string targetName)
    {
        var text = $"its tasks also mount {mounts.Key}, which is missing or empty on node {targetName}";
        // A path that both nodes lack is a template, or exists only for the engine.
        var cannotStart = target.HasMissing && !source.HasMissing
            && mounts.Any(mount => mount.Bind is not { CreateMountpoint: true });
        // A folder that the tasks write to, as for logs, may be meant to start empty.
        if (cannotStart || (source.HasAll && mounts.All(mount => mount.ReadOnly)))
            return new($"{text}: copy it there first", PreventsMove: true);
        return source.HasAll ? new(text, PreventsMove: false) : null;
    }
}
