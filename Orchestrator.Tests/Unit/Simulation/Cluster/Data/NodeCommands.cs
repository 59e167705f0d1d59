using Orchestrator.Control.Store;
using Orchestrator.Core.Access;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api;
using Orchestrator.Manager.Api.Nodes;
using Orchestrator.Manager.Sessions;

namespace Orchestrator.Tests.Unit.Simulation.Cluster.Data;

/// <summary>What the administrator does with nodes.</summary>
internal sealed class NodeCommands(DataScenario scenario)
{
    private SimulatedCluster Cluster => scenario.Cluster;

    public Node Joined(Host host)
    {
        var node = NodeChanges.Joined(host.Id, NodeRole.Worker, new() { Hostname = host.Id.Value }, scenario.Now);
        return node with { Spec = Repaired(node.Spec) };
    }

    /// <param name="drained">a host that is to stay as it is</param>
    public IEnumerable<Action> Repairs(Host? drained)
    {
        foreach (var host in Cluster.Hosts.Where(host => host != drained))
            if (scenario.State.Node(host.Id) is not { } node)
                yield return () => Join(host);
            else if (node.Spec.Availability != Availability.Active || !node.Spec.Labels.ContainsKey(Specs.Zone))
                yield return () => Update(host, "--availability active --label-add zone", Repaired);
    }

    public void DrainForSomeTime(Host host)
    {
        Drain(host, movesVolumes: scenario.OneIn(2));
        scenario.Later(10, 100, () => Activate(host));
    }

    public void RemoveLabelForSomeTime(Host host)
    {
        Update(host, "--label-rm zone", spec => spec with { Labels = spec.Labels.Remove(Specs.Zone) });
        scenario.Later(10, 100, () =>
            Update(host, "--label-add zone", spec => spec with { Labels = spec.Labels.SetItem(Specs.Zone, "a") }));
    }

    /// <summary>Powers the host off and removes its node. If the manager warns of data, the host may return instead.</summary>
    public void Remove(Host host)
    {
        var isDrained = !scenario.OneIn(3);
        if (isDrained)
            Drain(host, movesVolumes: true);
        scenario.Later(0, isDrained ? 90 : 1, () =>
        {
            scenario.Faults.PowerOff(host, TimeSpan.FromSeconds(45));
            scenario.Later(30, 40, () => scenario.Api.Send(null, $"node rm {host.Id}", manager => RemoveAsync(manager, host)));
            scenario.Later(45, 50, () => Activate(host));
        });
    }

    /// <summary>An empty host takes the place of a removed one.</summary>
    public void Committed(StateSnapshot before, StateSnapshot after)
    {
        foreach (var node in StateChanges.Deleted(before.Nodes, after.Nodes))
        {
            scenario.Count(Effect.NodeRemoved);
            var host = Cluster.Replace(scenario.HostOf(node.Id));
            host.Storage = new HostStorage(scenario, host);
            host.Start();
            scenario.Later(0, 10, () => Join(host));
        }
    }

    private static NodeSpec Repaired(NodeSpec spec) =>
        spec with { Availability = Availability.Active, Labels = StringMap.Empty.Add(Specs.Zone, "a") };

    private Task RemoveAsync(ManagerContext manager, Host host)
    {
        if (manager.State.Node(host.Id) is not { IsDown: true } node || scenario.Workload.HasFolders(host))
            return Task.CompletedTask;
        var listed = NodeRemoval.Check(manager.State, node, Caller.Local).Volumes;
        scenario.InUse.RemovingNode(host, listed);
        if (listed.Count > 0 && scenario.OneIn(2))
            return Task.CompletedTask;
        return NodeWrites.RemoveAsync(manager, node.Key, force: false, CancellationToken.None);
    }

    private void Join(Host host) => scenario.Api.Write(null, $"join {host.Id}", manager =>
        manager.State.Node(host.Id) is null && Cluster.Hosts.Contains(host) ? [Change.Create(Joined(host))] : []);

    public void Drain(Host host, bool movesVolumes) => Update(host, "--availability drain", spec => spec with
    {
        Availability = Availability.Drain,
        Labels = movesVolumes
            ? spec.Labels.SetItem(LabelNames.MoveVolumes, Cluster.Ids.Next())
            : spec.Labels.Remove(LabelNames.MoveVolumes),
    });

    private void Activate(Host host) => Update(host, "--availability active", spec => spec with
    {
        Availability = Availability.Active, Labels = spec.Labels.Remove(LabelNames.MoveVolumes),
    });

    private void Update(Host host, string flags, Func<NodeSpec, NodeSpec> change) =>
        scenario.Api.Send(null, $"node update {flags} {host.Id}", manager => manager.State.Node(host.Id) is { } node
            ? NodeWrites.UpdateAsync(
                manager, new(node.Key, node.Meta.Version), change(node.Spec), force: false, CancellationToken.None)
            : Task.CompletedTask);
}
