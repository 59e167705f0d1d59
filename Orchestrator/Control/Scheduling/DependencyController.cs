using Orchestrator.Control.Safety;
using Orchestrator.Control.Scheduling.Sharing;
using Orchestrator.Control.Store;

namespace Orchestrator.Control.Scheduling;

/// <summary>
/// A sharer is a task that uses another task's network or volumes, as with <c>--network container:</c>. When the shared
/// task stops or moves, this evicts its sharers, so that their replacements follow it. Keys are IDs of shared tasks.
/// </summary>
public sealed class DependencyController : IController
{
    public string Name => "dependencies";

    public TableSet Watches { get; } = new(Table.Tasks);

    public IEnumerable<string> KeysOf(StateChange change, StateSnapshot before)
    {
        var state = change.Snapshot;
        if (state.Sharers.IsEmpty || change.Keys is not { } keys)
            return state.Sharers.Keys;
        return keys.Where(key => key.Table == Table.Tasks).SelectMany(key => KeysOf(key.Key, state)).Distinct();
    }

    public ControllerDecision Decide(ReconcileContext context, string key)
    {
        var state = context.State;
        var shared = state.Tasks.GetValueOrDefault(key);
        var permit = StopPermit.Unconditional(state, StopCause.OwnerStopped, context.Now);
        var evictions = state.SharersOf(new TaskId(key)).Values
            .Where(sharer => SharedTasks.IsStaying(sharer) && !SharedTasks.IsActiveFor(shared, sharer))
            .Select(sharer => Change.Update(permit.Evict(sharer, ReasonOf(sharer, key, state))));
        var parts = evictions.Chunk(ControllerDecision.MaxPartSize)
            .Select(part => new Transaction { Changes = [.. part] });
        return new ControllerDecision([.. parts], null);
    }

    /// <summary>The task itself if it is shared, and the tasks it shares: it may just have been assigned.</summary>
    private static IEnumerable<string> KeysOf(string key, StateSnapshot state)
    {
        var task = state.Tasks.GetValueOrDefault(key);
        foreach (var shared in task?.Grant?.Shared ?? [])
            yield return shared.TaskId.Value;
        if (state.SharersOf(new TaskId(key)).Count > 0)
            yield return key;
    }

    private static string ReasonOf(ServiceTask sharer, string lost, StateSnapshot state)
    {
        var serviceName = sharer.Grant!.Shared.First(shared => shared.TaskId.Value == lost).Service;
        var resource = Dependencies.Of(state.SpecOf(sharer)).First(each => each.Service == serviceName).Description;
        var name = state.Tasks.TryGetValue(lost, out var task) ? state.NameOf(task) : serviceName;
        return $"{name}, whose {resource} this task shares, has stopped or moved";
    }
}
