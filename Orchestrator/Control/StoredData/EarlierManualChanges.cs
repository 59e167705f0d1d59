using Orchestrator.Control.Secrets;
using Orchestrator.Control.Stacks;

namespace Orchestrator.Control.StoredData;

/// <summary>Version 0.6 did not mark the changes of commands. Its deployments reset them all, so they are the
/// differences from a stack's last deployment. Pure.</summary>
internal static class EarlierManualChanges
{
    /// <summary>An update repeats the object's data, and the migration must fit in one log entry.</summary>
    private const int MaxBytes = 2 * 1024 * 1024;

    public static IEnumerable<Change> Mark(StateSnapshot state)
    {
        var bytes = 0;
        var deployed = state.All(StoredKinds.StackRevisions).Values.Where(one => !one.IsExternal && !one.IsUnfinished);
        foreach (var last in deployed.GroupBy(one => (one.Namespace, one.Stack), (_, all) => all.Last()))
        {
            var stack = new StackObjects(state.In(last.Namespace), last.Stack);
            foreach (var value in stack.All)
                if (value is Service service
                    && last.Services.FirstOrDefault(one => one.Spec.Name == service.Spec.Name) is { } recorded
                    && ManualRules.BaselineOf(recorded.Spec, service.Spec) is { } baseline)
                    yield return Change.Update(service with { RuleBaseline = baseline });
                else if (value is Secret file
                    && FileVersions.Of(state, file).IntersectBy(last.Files.Select(one => one.Id), one => one.Id)
                        .FirstOrDefault() is { } old
                    && !ManualRotations.HaveSameContent(old, file) && (bytes += file.Data.Length) <= MaxBytes)
                    yield return Change.Update(
                        file with { IsManual = true, DeployedDigest = ManualRotations.DigestOf(old) });
        }
    }
}
