using Orchestrator.Control.Scheduling;
using Orchestrator.Control.Volumes;
using Orchestrator.Control.Volumes.Moves;

namespace Orchestrator.Control.Backups;

/// <summary>Selects the node to restore a volume on. Siblings are other volumes that its tasks use. Pure.</summary>
public sealed class RestoreTargets(StateSnapshot state, string ns, string volume)
{
    /// <summary>Bounds the cost: each candidate is checked by simulating a move of the volume's tasks.</summary>
    private const int MaxCandidates = 50;

    private readonly VolumeSiblings _siblings = new(state, ns);
    private MoveGroup? _simulatedMove;

    /// <summary>The services whose current spec mounts the volume. Tasks on a dead node may be outdated.</summary>
    private Service[] Services => field ??= [.. _siblings.ServicesOf(volume)];

    /// <returns>the volume's own node if it is ready, else the best usable one; null if there is none</returns>
    public Node? Default() => Candidates().FirstOrDefault();

    /// <returns>the node that the request names, or else the default</returns>
    internal Node Choose(RestoreOptions options)
    {
        if (options.Node is "")
            throw StorageException.Invalid("the node is empty");
        var chosen = options.Node is { } given ? options.FindNode(given) : Default();
        if (chosen is null)
            throw StorageException.Invalid($"no node can take volume {volume}: " + string.Join(
                "; ", state.Nodes.Values.OrderBy(node => !node.IsReady).Take(3).Select(ProblemOf)));
        return ProblemOf(chosen) is { } problem ? throw StorageException.Conflict(problem) : chosen;
    }

    /// <summary>
    /// In order of preference: the node of an unfinished restore of this volume or a sibling; the volume's own node;
    /// a sibling's node, because a task needs all its volumes on one node; the other usable nodes, best first.
    /// </summary>
    /// <param name="planned">the number of restores that are about to be started on a node</param>
    public IEnumerable<Node> Candidates(Func<NodeId, int>? planned = null)
    {
        var backupRuns = state.All(StoredKinds.BackupRuns).Values.Where(run => run.Namespace == ns).ToArray();
        var activeCopies = BackupCatalog.ActiveCopies(state, ns, volume);
        string[] names = [volume, .. _siblings.Of(volume)];
        var restoring = backupRuns
            .Where(run => run is { IsRestore: true, IsFinished: false } && names.Contains(run.Volume))
            .Select(run => run.NodeId).OfType<NodeId>();
        var current = restoring.Concat(activeCopies.Select(copy => copy.NodeId)).Select(state.Node)
            .FirstOrDefault(node => node is { IsReady: true });
        if (current is not null)
            return [current];
        var usable = state.Nodes.Values.Where(node => ProblemOf(node) is null).ToList();
        var siblingNodes = names.Union(_siblings.MountedWith(volume))
            .SelectMany(name => BackupCatalog.ActiveCopies(state, ns, name))
            .Where(copy => copy.IsBound || copy.HostPath is not null).Select(copy => copy.NodeId).ToHashSet();
        return usable.Find(node => siblingNodes.Contains(node.Id)) is { } shared
            ? [shared]
            : Rank(usable, backupRuns, planned);
    }

    private IEnumerable<Node> Rank(List<Node> usable, BackupRun[] backupRuns, Func<NodeId, int>? planned)
    {
        var succeededOn = backupRuns.Where(run => run.Phase == BackupPhase.Succeeded).Select(run => run.NodeId)
            .ToHashSet();
        var ranked = usable.OrderBy(node => !node.IsSchedulable).ThenBy(node => planned?.Invoke(node.Id))
            .ThenBy(node => !succeededOn.Contains(node.Id)) // prefer nodes where a backup or restore has succeeded
            .ThenBy(node => state.TasksOn(node.Id).Count).Take(MaxCandidates).ToList();
        // Skip nodes that cannot run the volume's tasks, unless no node can. The costly check is evaluated lazily.
        return ranked.Exists(CanRunTasks) ? ranked.Where(CanRunTasks) : ranked;

        bool CanRunTasks(Node node) => SchedulingProblemOn(node) is null;
    }

    /// <returns>why the volume's tasks cannot move to the node now; null if they can, or are already there</returns>
    public string? SchedulingProblemOn(Node node) =>
        BackupCatalog.ActiveCopies(state, ns, volume) is [var copy] && copy.NodeId != node.Id
            ? (_simulatedMove ??= new MoveGroup(state, [copy], copy.Meta.UpdatedAt)).TargetProblem(node)
            : null;

    /// <returns>why the volume cannot be restored on the node; null if it can</returns>
    public string? ProblemOf(Node node)
    {
        var host = node.Description.Hostname;
        if (RunTransitions.NodeProblemOf(node, host) is { } problem)
            return problem;
        if (!node.IsReady)
            return $"node {host} is not ready";
        if (node.Spec.Availability == Availability.Drain)
            return $"node {host} is drained: choose another one with --node";
        if (!node.Description.Capabilities.HasFlag(AgentCapabilities.Volumes))
            return $"the runtime of node {host} has no volumes";
        if (Array.Find(Services, service => IsAtReplicaLimit(service, node)) is { } limited)
            return $"node {host} has reached the --replicas-max-per-node of service {limited.Spec.Name}: raise it, "
                + "or use another node";
        return Array.Find(Services, service => !NodeEligibility.Allows(node, service.Spec)) is { } blocker
            ? $"the constraints of service {blocker.Spec.Name} exclude node {host}: change them, or choose another node"
            : null;
    }

    /// <summary>Whether other replicas use up --replicas-max-per-node, so the volume's replica cannot start.</summary>
    private bool IsAtReplicaLimit(Service service, Node node)
    {
        var limit = service.Spec.Template.Placement?.MaxReplicasPerNode ?? 0;
        if (limit == 0 || BackupCatalog.ActiveCopies(state, ns, volume).Any(copy => copy.NodeId == node.Id))
            return false;
        var name = EngineNames.Of(ns, volume);
        var others = state.TasksOn(node.Id).Values
            .Where(task => task.ServiceId == service.Id && task.Desired <= TaskState.Running)
            .Select(task => task.Slot).Distinct()
            .Count(slot => !VolumeMounts.Of(service.Spec, service.Id, slot).Any(mount => mount.Name == name));
        return (ulong)others >= limit;
    }
}
