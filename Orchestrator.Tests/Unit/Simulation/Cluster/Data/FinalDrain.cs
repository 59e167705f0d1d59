using Orchestrator.Control.Store;

namespace Orchestrator.Tests.Unit.Simulation.Cluster.Data;

/// <summary>In the healed cluster, a drain without options ends, and replicas run elsewhere with their images' volumes.</summary>
internal sealed class FinalDrain(DataScenario scenario)
{
    private bool _hasEnded = !scenario.Has(Operation.Drain);

    /// <summary>Null unless the drain is in progress.</summary>
    public Host? Host { get; private set; }

    /// <returns>true once the drain has ended, and the node has been activated again</returns>
    public bool Continue()
    {
        if (_hasEnded || (Host ??= scenario.Cluster.Hosts.FirstOrDefault(HasMovableData)) is not { } host)
            return _hasEnded = true;
        var state = scenario.State;
        if (state.Node(host.Id)!.Spec.Availability != Availability.Drain)
            scenario.Nodes.Drain(host, movesVolumes: false);
        else if (!host.Runtime.Running.Any(MustLeave)
            && state.Services.Values.Where(service => PlainSpecs.HasOnlyImageVolume(service.Spec.Name))
                .All(service => state.TasksOf(service.Id).Values.Count(task => TaskFacts.IsReady(state, task))
                    == (int)state.ReplicasOf(service)))
            (_hasEnded, Host) = (true, null);
        return false;
    }

    /// <summary>A global task stays while the budget of another service keeps a task on the node.</summary>
    private static bool MustLeave(Container container) =>
        container.Assignment is { Slot: > 0 } task && PlainSpecs.Services.Contains(task.ServiceName);

    private static bool HasMovableData(Host host) => host.Runtime.Running.Any(one =>
        PlainSpecs.HasOnlyImageVolume(one.Assignment.ServiceName) && one.ImageMount!.Volume.Content.LastWrite > 0);
}
