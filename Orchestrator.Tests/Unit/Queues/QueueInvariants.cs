using Orchestrator.Control.Store;

namespace Orchestrator.Tests.Unit.Queues;

/// <summary>Rules that hold after every transaction, whatever else happens at the same time.</summary>
internal static class QueueInvariants
{
    /// <summary>The tasks that this transaction preempts for a task of another namespace.</summary>
    public static IEnumerable<(ServiceTask Victim, ServiceTask Claimant)> Reclaimed(StateSnapshot before, StateSnapshot after) =>
        from victim in after.Tasks.Values
        where victim.Eviction?.Preemptor is not null && before.Task(victim.Id) is { Eviction: null }
        let claimant = after.Task(victim.Eviction!.Preemptor!.Value)!
        where after.SpecOf(claimant).Namespace != after.SpecOf(victim).Namespace
        select (victim, claimant);

    /// <returns>null if no rule is broken</returns>
    public static string? Violation(StateSnapshot before, StateSnapshot after)
    {
        foreach (var (victim, claimant) in Reclaimed(before, after))
        {
            if (SettingsOf(after, claimant).Reclaim == ReclaimPolicy.Never || SettingsOf(after, victim).IsProtected)
                return $"{after.NameOf(victim)} is preempted against the settings";
            if (victim.PinnedNode is not null || after.SpecOf(victim).Template.Container.Mounts.Any(mount => !mount.ReadOnly))
                return $"{after.NameOf(victim)} is preempted although it is bound to its node";
            if (claimant.Nomination is not { IsHold: false } nomination || nomination.Node != victim.NodeId)
                return $"{after.NameOf(claimant)} has no claim on the node of its victim";
        }
        if (after.Tasks.Values.FirstOrDefault(task => task is { NodeId: not null, Nomination: not null }) is { } placed)
            return $"{after.NameOf(placed)} is placed and still nominated";
        var sums = after.Tasks.Values.Where(task => task.NodeId is not null && task.Status.State.HoldsResources())
            .SelectMany(task => AmountsOf(after.SpecOf(task)).Select(one => (
                Key: $"{after.SpecOf(task).Namespace}/{one.Resource}", one.Amount,
                IsLeaving: task.Desired >= TaskState.Shutdown || task.Eviction?.IsGraceful == false)))
            .GroupBy(one => one.Key).OrderBy(same => same.Key, StringComparer.Ordinal)
            .Select(same => KeyValuePair.Create(
                same.Key, new ReservedAmount(same.Sum(one => one.Amount), same.Where(one => one.IsLeaving).Sum(one => one.Amount))));
        return sums.SequenceEqual(after.Reservations) ? null : "the store's sums differ from the tasks' reservations";
    }

    public static IEnumerable<(string Resource, long Amount)> AmountsOf(ServiceSpec spec) =>
        spec.Template.Resources?.Reservations is { } reserved
            ? reserved.Generic.Select(one => (Resource: one.Kind, Amount: one.Count))
                .Append(("cpu", reserved.NanoCpus)).Append(("memory", reserved.MemoryBytes)).Where(one => one.Item2 > 0)
            : [];

    private static QueueSettings SettingsOf(StateSnapshot state, ServiceTask task) =>
        state.All(StoredKinds.Namespaces).GetValueOrDefault(Namespaces.FromStored(state.SpecOf(task).Namespace))?.Queue ?? new();
}
