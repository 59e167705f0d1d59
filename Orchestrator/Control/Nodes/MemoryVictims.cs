using Orchestrator.Control.Safety;
using Orchestrator.Control.Scheduling.Preemption;
using Orchestrator.Control.Scheduling.Sharing;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.StoredData;

namespace Orchestrator.Control.Nodes;

/// <summary>Chooses the task to evict from a node under memory pressure, like the kubelet's eviction.</summary>
internal static class MemoryVictims
{
    /// <summary>In bytes. A task that exceeds its memory reservation by less is not worth evicting.</summary>
    internal const long MinExcess = 16 << 20;

    /// <summary>The minimum time between two evictions, so that the replacement of the first can start.</summary>
    internal static readonly TimeSpan MinInterval = TimeSpan.FromSeconds(15);

    /// <summary>For this long after an evicted task's replacement starts, its node evicts only tasks of lower priority.
    /// Otherwise a task that fits nowhere would move from node to node, or displace the others one by one.</summary>
    internal static readonly TimeSpan Cooldown = TimeSpan.FromMinutes(10);

    public static bool IsEvictionPending(ReconcileContext context, Node node) =>
        context.State.TasksOn(node.Id).Values.Where(MemoryPressure.HasEvicted).Any(task => IsLeaving(context, task));

    /// <summary>The task was just evicted, is still terminating, or still appears in the usage report.</summary>
    private static bool IsLeaving(ReconcileContext context, ServiceTask evicted)
    {
        if ((context.Now - evicted.Eviction!.At).Duration() < MinInterval)
            return true;
        return evicted.Status.State.HoldsResources()
            ? PlacedTask.Of(context.State, evicted).StopsSoon(context.State, context.Now) // terminating, not hung
            : context.Usage.Of(evicted) is not null;
    }

    /// <returns>the task with its eviction, or null if no eviction is needed or would help</returns>
    public static ServiceTask? Choose(ReconcileContext context, Node node)
    {
        if (context.Usage.Nodes.GetValueOrDefault(node.Id)?.Report is not { MemoryShortage: > 0 } report
            || IsReleasingMemory(context, node, report))
            return null;
        var budgets = new DisruptionCheck(context.State, context.Now);
        var victims = EligibleVictims(context, node, budgets);
        // If evicting all candidates would not free enough memory, something else causes the shortage.
        if (victims.Sum(victim => victim.Used) < report.MemoryShortage)
            return null;
        var worst = victims.OrderBy(victim => victim.Priority).ThenByDescending(victim => victim.Excess).First();
        var reserved = worst.Reserved > 0 ? $"a reservation of {Amounts.OfBytes(worst.Reserved)}" : "no reservation";
        var permit = StopPermit.Request(budgets, [worst.Task], StopCause.MemoryPressure, out _); // null if over budget
        return permit?.Evict(worst.Task,
            $"{StoredMessages.MemoryEvictionPrefix} on node {node.Description.Hostname}: the task used "
            + $"{Amounts.OfBytes(worst.Used)} with {reserved}");
    }

    /// <summary>Whether the report includes a stopping or stopped task, whose memory may end the shortage.</summary>
    private static bool IsReleasingMemory(ReconcileContext context, Node node, UsageReport report)
    {
        var (state, tasks) = (context.State, context.State.TasksOn(node.Id));
        return report.Tasks.Any(sample => tasks.GetValueOrDefault(sample.TaskId.Value) is not { } task
            || task.Status.State.IsTerminal() || PlacedTask.Of(state, task).StopsSoon(state, context.Now));
    }

    private static Victim[] EligibleVictims(ReconcileContext context, Node node, DisruptionCheck budgets)
    {
        var tasks = context.State.TasksOn(node.Id).Values;
        var protectedPriority = tasks.Where(task => IsInCooldown(context, task))
            .Min(task => (int?)Priority.Of(context.State, task).Level);
        return tasks.Select(task => AsVictim(context, task)).OfType<Victim>()
            .Where(victim => victim.Excess >= MinExcess
                && (protectedPriority is null || victim.Priority < protectedPriority))
            .Where(victim => budgets.ReasonToWait([victim.Task], StopCause.MemoryPressure) is null).ToArray();
    }

    /// <summary>Dependents, the tasks that use this task's network or volumes, are evicted with it, so their memory
    /// counts. A dependent is never a victim itself, because it must run next to the task that it depends on.</summary>
    /// <returns>null if the task cannot be evicted, as when it or a dependent is tied to the node</returns>
    private static Victim? AsVictim(ReconcileContext context, ServiceTask task)
    {
        var state = context.State;
        if (task is not { Desired: <= TaskState.Complete, Eviction: null, Status.State: TaskState.Running }
            || !Dependencies.Of(state.SpecOf(task)).IsEmpty || context.Usage.Of(task) is null)
            return null;
        ServiceTask[] group = [task, .. SharedTasks.AllDependentsOf(task, state).Where(SharedTasks.IsActive)];
        if (group.Any(member => member.PinnedNode is not null || LocalData.Has(state, member)))
            return null;
        return new Victim(task, PlacedTask.Of(state, task).PriorityLevel,
            Used: group.Sum(member => (long)(context.Usage.Of(member)?.Rates.Memory ?? 0)),
            Reserved: group.Sum(member => state.SpecOf(member).Template.TotalReservations()?.MemoryBytes ?? 0));
    }

    /// <summary>Whether the task recently replaced an evicted one. A pruned predecessor counts as evicted.</summary>
    private static bool IsInCooldown(ReconcileContext context, ServiceTask task) =>
        task.IsDesiredToRun() && task.Restart is not null && task.Status.State.HoldsResources()
        && (context.Now - (task.RunningSince ?? task.Meta.CreatedAt)).Duration() < Cooldown
        && (context.State.ReplacedTaskOf(task) is not { } predecessor || MemoryPressure.HasEvicted(predecessor));

    /// <param name="Priority">the highest priority among the task and the tasks evicted with it</param>
    private sealed record Victim(ServiceTask Task, int Priority, long Used, long Reserved)
    {
        public long Excess => Used - Reserved;
    }
}
