using Orchestrator.Control.Backups;
using Orchestrator.Control.Store;
using Orchestrator.Executable.Recovery;
using Orchestrator.Tests.Unit.Simulation.Raft;

namespace Orchestrator.Tests.Unit.Simulation.Cluster.Data;

/// <summary>
/// Faults of hosts and managers, up to the loss of all managers and the restore of an older state. They are rarer than
/// <see cref="Mishaps"/>, so that most operations can complete.
/// </summary>
internal sealed class DataFaults(DataScenario scenario)
{
    /// <summary>The longest pause of an agent after failed runtime calls.</summary>
    private static readonly TimeSpan Recovery = TimeSpan.FromSeconds(60);

    private readonly Dictionary<Host, DateTimeOffset> _impairedUntil = [];
    private readonly int _longestPause = scenario.Any([30, 90, 270]);

    private SimulatedCluster Cluster => scenario.Cluster;

    public void Begin()
    {
        if (scenario.Has(Operation.RestoreCluster))
            scenario.Later(10, 120, BackUpCluster);
        Continue();
    }

    /// <summary>The host's agent or runtime did not work at some time since then.</summary>
    public bool WasImpaired(Host host, DateTimeOffset since) => _impairedUntil.GetValueOrDefault(host) >= since;

    /// <summary>Random faults would seldom hit the few seconds of a backup's or an update's stop.</summary>
    public void TaskWasStopped()
    {
        if (scenario.OneIn(10))
            scenario.Later(0, 2, StopManagers);
    }

    /// <summary>The restores of <c>node replace</c>. The node stays, so it may return during any phase.</summary>
    public void Committed(StateSnapshot before, StateSnapshot after)
    {
        foreach (var (old, node) in StateChanges.Updated(before.Nodes, after.Nodes))
            if (node.IsDown && !old.IsDown && scenario.Has(Operation.Restore))
                foreach (var copy in after.VolumesOn(node.Id).Where(copy => copy.IsActive))
                    if (copy.DisplayName == Specs.DumpedVolume || scenario.OneIn(4))
                        scenario.Later(0, 2, () => new VolumeCommands(scenario, copy.Name).Restore(node: null));
    }

    /// <summary>Sometimes several times in a row, so that it would use up all restart attempts.</summary>
    public void Reboot(Host host)
    {
        PowerOff(host, scenario.Seconds(1, 10));
        if (!scenario.OneIn(3))
            scenario.Later(25, 40, () => Reboot(host));
    }

    public void PowerOff(Host host, TimeSpan duration)
    {
        Impair(host, duration);
        scenario.Stops.Rebooting(host);
        Cluster.Mishaps.KillFor(host, duration);
        host.Runtime.ExitAll();
    }

    /// <summary>Other processes leave so little memory that the eviction of one task would help.</summary>
    public void FillMemory(Host host)
    {
        Cluster.Trace(() => $"{host.Id} is short of memory");
        var names = host.Runtime.Running.Select(container => container.Assignment.ServiceName).ToArray();
        if (names.Contains(Specs.Proxy))
            scenario.Count(Effect.BoundPathUnderPressure);
        Cluster.Usage.Others[host.Id] = new(0, Host.Memory - names.Sum(name => Specs.LoadOf(name).Memory), 0, 0);
        Cluster.After(scenario.Seconds(5, 30), () => Cluster.Usage.Others.Remove(host.Id));
    }

    private void Continue() => scenario.Later(1, _longestPause, () =>
    {
        Inject(scenario.Any(Cluster.Hosts), scenario.Seconds(1, 70));
        Continue();
    });

    private void Inject(Host host, TimeSpan duration)
    {
        switch (Cluster.Random.Next(9))
        {
            case < 2:
                Cluster.Mishaps.Cut(host);
                break;
            case 2:
                Impair(host, duration);
                Cluster.Mishaps.KillFor(host, duration);
                break;
            case 3:
                PowerOff(host, duration);
                break;
            case 4:
                Impair(host, duration);
                host.Runtime.HangFor(duration);
                break;
            case 5 when host.Runtime.Running.Where(one => one.Assignment.ServiceName != Specs.Worker).ToArray() is [_, ..] running:
                host.Runtime.Exit(scenario.Any(running), 1);
                break;
            case 6:
                StopManagers();
                break;
            default:
                Cluster.Mishaps.MoveLeadership();
                break;
        }
    }

    private void Impair(Host host, TimeSpan duration)
    {
        Cluster.Trace(() => $"{host.Id} is impaired for {duration}");
        var until = scenario.Now + duration + Recovery;
        if (!WasImpaired(host, until))
            _impairedUntil[host] = until;
    }

    private void StopManagers()
    {
        Cluster.Trace(() => "all managers stop");
        var ticks = (int)(HostClock.Units(scenario.Seconds(20, 60)) / Timeline.Tick);
        foreach (var member in Cluster.World.Members)
            Cluster.World.Faults.CrashFor(member, ticks);
    }

    private void BackUpCluster()
    {
        Cluster.Trace(() => "$ cluster backup");
        var backup = SerializedBackup.Of(scenario.State, scenario.Now);
        scenario.Later(30, 180, () => RestoreCluster(backup.Restore()));
    }

    private void RestoreCluster(StateSnapshot old)
    {
        Cluster.Trace(() => "$ cluster restore");
        scenario.Count(Effect.ClusterRestored);
        if (StateChanges.Updated(old.Volumes, scenario.State.Volumes).Any(row => row.Old.IsActive && row.New.IsStale))
            scenario.Count(Effect.RestoredStateHadOldCopy);
        var manager = new Node { Id = new NodeId("restored-manager") };
        var first = SoleManager.Of(old, manager);
        var backups = BackupScheduler.AfterClusterRestore(old, scenario.Now, Cluster.Ids.Next());
        // The operator resumes the schedules at once, so that the scenario continues to take backups.
        backups = backups.Select(change => change.Value is Core.Model.Cluster held
            ? Change.Update(Control.Jobs.ScheduleHold.Resume(held, scenario.Now))
            : change);
        first = first with { Changes = [.. first.Changes, .. backups] };
        scenario.Writes.ManagersReplaced();
        scenario.Availability.ManagersReplaced();
        Cluster.ReplaceManagers();
        // Simulated managers have no agent, and so no node.
        Cluster.Load(SerializedState.Of(StateStore.After(old, first, out _)!).Objects.RemoveAll(row => row.Key == manager.Key));
    }
}
