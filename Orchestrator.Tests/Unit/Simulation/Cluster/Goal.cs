using Orchestrator.Control.Nodes;
using Orchestrator.Control.Services;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Tests.Unit.Simulation.Raft;

namespace Orchestrator.Tests.Unit.Simulation.Cluster;

/// <summary>The state to which a healed cluster must converge.</summary>
internal static class Goal
{
    /// <summary>Describes the first unmet condition; null if the cluster has converged.</summary>
    public static string? Missing(SimulatedCluster cluster)
    {
        var state = cluster.Rules.State;
        return ConvergenceChecker.Missing(cluster.World)
            ?? state.Nodes.Values.Where(node => node.Status.State != NodeState.Ready)
                .Select(node => $"{node.Id} is {node.Status.State}").FirstOrDefault()
            ?? state.Services.Values.Select(service => Missing(state, service)).FirstOrDefault(text => text is not null)
            ?? state.Tasks.Values.Where(task => task.Desired > TaskState.Complete && !task.Status.State.IsTerminal())
                .Select(task => $"{task.Id} is to stop and is {task.Status.State}").FirstOrDefault()
            ?? Difference(cluster, state) ?? cluster.Goals.Select(goal => goal()).FirstOrDefault(text => text is not null);
    }

    private static string? Missing(StateSnapshot state, Service service)
    {
        var wanted = state.TasksOf(service.Id).Values.Where(task => task.Desired <= TaskState.Complete).ToArray();
        if (service.UpdateStatus is { IsInProgress: true } update)
            return $"{service.Id}: {update.Message}";
        // Users may request more than the cluster has. Such tasks stay pending, and their predecessors keep running.
        var waiting = wanted.Where(task => HasNoRoom(state, task)).ToArray();
        if (service.Spec.Mode.IsJob)
            return service.Job!.Runs.Any(run => run.IsActive && waiting.All(task => task.Run != run.Number))
                ? $"{service.Id}: a run goes on"
                : null;
        if (wanted is [{ Status.State: TaskState.Complete } oneShot] && Restarts.IsFinal(state, oneShot))
            return null;
        var count = service.Spec.Mode.IsGlobal ? state.Nodes.Values.Count(node => node.IsSchedulable) : (int)state.ReplicasOf(service);
        var places = wanted.Select(task => task.SlotKey).Distinct().Count();
        wanted = [.. wanted.Except(waiting)];
        if (places != count || wanted.DistinctBy(task => task.SlotKey).Count() != wanted.Length)
            return $"{service.Id} has {wanted.Length} tasks in {places} slots and is to have {count}";
        var upToDate = new UpToDate(state, service);
        return wanted.Where(task => waiting.All(other => other.SlotKey != task.SlotKey)).Where(task => task.Status.State != TaskState.Running || !upToDate.Includes(task) || NodeEviction.IsBeingDrained(state, task))
            .Select(task => $"{state.NameOf(task)}, {task.Id}, is {task.Status.State} on {task.NodeId} {task.Status.Error}")
            .FirstOrDefault();
    }

    public static bool HasNoRoom(StateSnapshot state, ServiceTask task) => task is { NodeId: null, Status.State: TaskState.Pending }
        && state.Nodes.Values.Where(node => node.IsSchedulable && (task.PinnedNode ?? node.Id) == node.Id && !HasDataElsewhere(state, task, node)).All(node =>
            Host.Memory - state.AllocatedOn(node.Id).MemoryBytes < state.SpecOf(task).Template.Resources?.Reservations?.MemoryBytes);

    private static bool HasDataElsewhere(StateSnapshot state, ServiceTask task, Node node) => state.Volumes.Values.Any(volume =>
        volume.NodeId != node.Id && VolumeMounts.Of(state, task).Any(mount => mount.Name == volume.Name)
        && (volume.IsBound || volume.Slots.Contains(state.NameOf(task))));

    /// <summary>Compares the running containers on the hosts with the running tasks in the store.</summary>
    private static string? Difference(SimulatedCluster cluster, StateSnapshot state)
    {
        var running = cluster.Hosts
            .SelectMany(host => host.Runtime.Running.Select(container => (container.TaskId, host.Id))).ToHashSet();
        var known = state.Tasks.Values.Where(task => task.Status.State == TaskState.Running)
            .Select(task => (task.Id, task.NodeId!.Value));
        running.SymmetricExceptWith(known);
        return running.Count == 0 ? null : $"the managers and the hosts differ about {string.Join(", ", running)}";
    }
}
