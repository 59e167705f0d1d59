using Orchestrator.Control.Secrets;

namespace Orchestrator.Control.Stacks;

/// <summary>Chooses the revision to which <c>stack rollback</c> returns by default. Pure.</summary>
/// <param name="history">the stack's stored revisions, oldest first</param>
internal sealed class RollbackTargets(IReadOnlyList<StackRevision> history)
{
    /// <returns>the revision's number; null if there is none</returns>
    public ulong? Default()
    {
        // Repeating the command continues a rollback that has not become ready, instead of undoing it.
        if (history.LastOrDefault(revision => !OnlyPreparesCommand(revision)) is { RollbackTo: { } target } rollback
            && rollback is { IsUnfinished: true } or { Deployment.WasReady: false })
            return target;
        var current = history.Count - 1;
        while (current > 0 && (OnlyRotatesFiles(history[current - 1], history[current])
            || OnlyRunsOneShots(history[current - 1], history[current]) || OnlyPreparesCommand(history[current])))
            current--;
        // Returning to the time after a removal of all services would only remove them again.
        var earlier = history.Take(current)
            .Where(revision => revision is not { IsExternal: true, Services.IsEmpty: true }).ToList();
        return (earlier.FindLast(IsSafe) ?? earlier.FindLast(revision => !revision.HasFailed))?.Number;
    }

    /// <summary>The revision succeeded, and has no service version left over from an unsuccessful deployment.</summary>
    /// <remarks>Ignores services that run to completion, like jobs, because a rollback does not revert them.</remarks>
    public bool IsSafe(StackRevision revision) => revision.HasSucceeded && (revision.RollbackTo is not null
        || !DeployedVersions.InDoubt(history, revision)
            .Any(spec => !OneShots.RunsToCompletion(spec) && DeployedVersions.IsUnproven(history, revision, spec)));

    /// <summary>Whether a command such as <c>secret update</c> has only rotated a secret or config that a rollback
    /// would leave as it is. Returning to the revision before would change nothing, so the search skips it.</summary>
    private static bool OnlyRotatesFiles(StackRevision before, StackRevision revision)
    {
        if (!revision.IsExternal)
            return false;
        // Only the services have changed, so they have got a new version of a file that the stack does not own.
        if (StackRevisions.HaveSameObjects(WithoutFileVersions(before), WithoutFileVersions(revision)))
            return true;
        // Only the stack's files have changed, so no task mounts them: they are certificates or password files.
        return StackRevisions.HaveSameObjects(before, revision with { Files = [] });
    }

    /// <summary>A rollback cannot undo a completed run, so returning to the revision before changes nothing.</summary>
    private static bool OnlyRunsOneShots(StackRevision before, StackRevision revision) =>
        revision is { HasSucceeded: true, RollbackTo: null, IsExternal: false } && before.HasSucceeded
        && StackRevisions.HaveSameObjects(before, revision);

    /// <summary>Whether <c>exec --new --profile</c> has deployed a service without tasks. That is no release.</summary>
    private static bool OnlyPreparesCommand(StackRevision revision) =>
        revision is { RollbackTo: null, IsExternal: false, Deployment.Services: [var name] }
        && revision.Services.Any(one => one.Spec.Name == name && one.Spec.Labels.ContainsKey(OneOffLabels.Dormant));

    private static StackRevision WithoutFileVersions(StackRevision revision) => revision with
    {
        Services = [.. revision.Services.Select(item => item with { Spec = FileVersions.WithoutVersions(item.Spec) })],
    };
}
