using Orchestrator.Tests.Unit.Simulation.Raft;

namespace Orchestrator.Tests.Unit.Simulation.Cluster;

/// <summary>
/// All tasks of a slot start on one copy of its volume, on hosts that do not model the content of volumes. A reset
/// begins a new generation, whose tasks start on a new copy. The workloads never allow failover.
/// </summary>
internal sealed class OwnDataChecker
{
    private const string Rule = "no task starts on an empty or stale volume";

    /// <summary>By the service's name: the number of committed resets.</summary>
    private readonly Dictionary<string, int> _resets = new(StringComparer.Ordinal);

    /// <summary>The generation in which each task was placed.</summary>
    private readonly Dictionary<TaskId, int> _generations = [];

    private readonly Dictionary<(string Service, int Slot, int Generation), (NodeId Host, string Volume)> _copies = [];

    /// <summary>A user has given up the data that the service has now.</summary>
    public void Reset(string service) => _resets[service] = _resets.GetValueOrDefault(service) + 1;

    public void Placed(ServiceTask task, string service) =>
        _generations.TryAdd(task.Id, _resets.GetValueOrDefault(service));

    public void Started(NodeId host, ServiceTask task, Assignment assignment)
    {
        if (task.PinnedNode is not null
            || assignment.Template.Container.Mounts is not [{ Type: MountType.Volume } mount])
            return;
        var (service, generation, used) = (assignment.ServiceName, _generations[task.Id], (host, mount.Source));
        var name = $"task {task.Id} of {service}.{task.Slot}";
        // A reset cannot recall a start that its node has begun, but it must stop that task.
        SafetyViolation.Unless(
            generation == _resets.GetValueOrDefault(service) || task.Desired > TaskState.Complete || task.Eviction is not null,
            Rule, () => $"{name} starts on {used}, and is to keep running after a reset");
        var key = (service, task.Slot, generation);
        SafetyViolation.Unless(
            _copies.TryAdd(key, used) || _copies[key] == used,
            Rule, () => $"{name} starts on {used}, but its data is on {_copies[key]}");
        SafetyViolation.Unless(
            !_copies.Any(other => other.Key.Service == service && other.Key.Generation != generation && other.Value == used),
            Rule, () => $"{name} starts on {used}, which is used both before and after a reset");
    }
}
