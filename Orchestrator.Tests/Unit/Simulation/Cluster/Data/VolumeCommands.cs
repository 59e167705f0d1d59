using Orchestrator.Contracts;
using Orchestrator.Control.Safety;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Control.Volumes.Moves;
using Orchestrator.Core.Names;
using Orchestrator.Manager.Api;
using Orchestrator.Manager.Api.Backups;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Tests.Unit.Simulation.Cluster.Data;

/// <summary>The commands for one volume.</summary>
/// <param name="name">with its namespace's prefix</param>
internal sealed class VolumeCommands(DataScenario scenario, string name)
{
    private readonly string _plain = EngineNames.DisplayName(name);

    public bool IsPath => PathNames.IsHostPath(_plain);

    public void SetPolicy(bool isScheduled) =>
        Write("volume backup --repository", manager => Backups(manager).SetPolicy(Specs.PolicyOf(_plain, isScheduled)));

    public void BackUp() => Write("volume backup", manager => Backups(manager).Start(acceptsData: false)
        .Where(run => run.Meta.Version == 0).Select(Change.Create).Prepend(Change.Update(Backups(manager).Policy)));

    /// <param name="node">null for the default</param>
    public void Restore(Host? node) => Write("volume restore", manager =>
    {
        var request = _plain == Specs.DumpedVolume
            ? new VolumeRestoreDto { Command = ["import"] }
            : new VolumeRestoreDto { Node = node?.Id.Value };
        if (scenario.OneIn(3))
            request.Snapshot = scenario.Backups.ChoiceFor(name)?.Entry.Id;
        return [Change.Create(new RestoreRequest(manager, manager.State, _plain, request).ToRun())];
    });

    public void Move(Host target) => Write($"volume move --node {target.Id}", manager => MoveRequests.Start(
        manager.State, name, null, Lookups.Node(manager.State, target.Id.Value), manager.Ids.Next(),
        manager.Time.GetUtcNow()));

    public void Cancel()
    {
        Write("volume backup --cancel", manager => Backups(manager).Cancel());
        Write("volume move --cancel", manager => MoveRequests.Cancel(manager.State, name, null, scenario.Now));
    }

    public void Reset() => Write("volume reset", manager => scenario.Writes.Discarding(Writes(manager).Reset()));

    public void Remove() =>
        Write("volume rm", manager => scenario.Writes.Discarding(Writes(manager).Remove(null, onlyStale: false)));

    public void RemoveStale() =>
        Write("volume rm --stale", manager => scenario.Writes.Discarding(Writes(manager).Remove(null, onlyStale: true)));

    /// <summary>Removes every copy that Docker's route allows.</summary>
    public void RemoveInEngines() => Write("docker volume rm", manager =>
    {
        var state = manager.State.AllNamespaces;
        if (!state.Services.Values.Any(service => Specs.VolumesOf(service.Spec).Contains(name)))
            return [];
        foreach (var host in ReadyHosts(state))
            foreach (var volume in host.Storage!.Volumes.Values.Where(volume => volume.Name == name).ToArray())
                if (new InUse(state).Volumes.RejectionFor(state.Node(host.Id)!, volume.Entry.Name) is null)
                    host.Storage.DeleteByHand(volume);
        return [];
    });

    /// <summary>A standalone container reads the volume on each node that accepts it.</summary>
    public void Read() => Write("docker run --volume", manager =>
    {
        var state = manager.State.AllNamespaces;
        if (scenario.Writes.ExpectedIn(name) is null)
            return [];
        foreach (var host in ReadyHosts(state))
            if (CurrentCopies.On(state, host.Id, name) is { Rejection: "" } resolved)
            {
                var volume = host.Storage!.Volumes.GetValueOrDefault(resolved.EngineName);
                scenario.Writes.RequireCurrent($"a standalone container on {host.Id}", name, volume);
                scenario.Count(Effect.StandaloneMount);
            }
        return [];
    });

    private IEnumerable<Host> ReadyHosts(StateSnapshot state) =>
        scenario.Cluster.Hosts.Where(host => host.Agent is { HasSession: true } && state.Node(host.Id) is { IsReady: true });

    private BackupWrites Backups(ManagerContext manager) => new(manager, manager.State, _plain);

    private VolumeWrites Writes(ManagerContext manager) =>
        new(manager.State, name, manager.Ids.Next(), manager.Time.GetUtcNow());

    private void Write(string command, Func<ManagerContext, IEnumerable<Change>> decide) =>
        scenario.Api.Write(EngineNames.NamespaceOf(name), $"{command} {_plain}", decide);
}
