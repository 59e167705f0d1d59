using Orchestrator.Control.Autoscaling;
using Orchestrator.Control.Networks;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;

namespace Orchestrator.Tests.Unit.Simulation.Cluster.Data;

/// <summary>Adds data, backups, moves, canaries and pushed images to a cluster, with their users and checks.</summary>
internal sealed class DataScenario
{
    private readonly ICollection<Effect> _effects;

    /// <param name="effects">receives everything that took effect</param>
    public DataScenario(SimulatedCluster cluster, ICollection<Effect> effects)
    {
        (Cluster, _effects) = (cluster, effects);
        (Writes, Backups, Downtime, InUse) = (new(this), new(this), new(this), new(this));
        (Api, Restic, Faults) = (new(this), new(this), new(this));
        var availability = new AvailabilityChecker(this);
        var observer = new EffectObserver(this);
        foreach (var host in cluster.Hosts)
            host.Storage = new HostStorage(this, host);
        cluster.Workload = new DataWorkload(this);
        cluster.HasDefaultFaults = false;
        cluster.TimeUntilHealing = TimeSpan.FromMinutes(6);
        cluster.Usage.Default = _ => new();
        cluster.MoreControllers.AddRange(
            [() => new AutoscaleController(), () => new SuspensionController(), () => new NetworkController()]);
        cluster.LeaderLoops.Add(office =>
        {
            new BackupWork(this, office).Schedule();
            new MoveWork(this, office).Schedule();
            new CanaryWork(this, office).Schedule();
            new ImageWork(this, office).Schedule();
        });
        cluster.ProposalObservers.AddRange([availability.Proposed, InUse.Proposed]);
        cluster.Observers.Add((before, after) =>
        {
            // The first entry of a log loads a state, and is no operation.
            if (before.Cluster is null)
                return;
            observer.Committed(before, after);
            availability.Committed(before, after);
            Downtime.Committed(before, after);
            InUse.Committed(before, after);
            Writes.Committed(before, after);
            Backups.Committed(before, after);
            Faults.Committed(before, after);
        });
    }

    public SimulatedCluster Cluster { get; }

    public WriteChecker Writes { get; }

    public BackupChecker Backups { get; }

    public DowntimeChecker Downtime { get; }

    public InUseChecker InUse { get; }

    public SimulatedApi Api { get; }

    public SimulatedRestic Restic { get; }

    public DataFaults Faults { get; }

    /// <summary>The newest committed state.</summary>
    public StateSnapshot State => Cluster.Rules.State;

    public DateTimeOffset Now => Cluster.Hosts[0].Clock.Steady;

    public void Count(Effect effect) => _effects.Add(effect);

    public Host HostOf(NodeId node) => Cluster.Hosts.First(host => host.Id == node);

    /// <summary>Does nothing if the cluster is healed by then.</summary>
    public void Later(int minSeconds, int maxSeconds, Action action) =>
        Cluster.After(Seconds(minSeconds, maxSeconds), () =>
        {
            if (!Cluster.IsHealed)
                action();
        });

    public bool OneIn(int count) => Cluster.Random.Next(count) == 0;

    public T Any<T>(IReadOnlyList<T> choices) => choices[Cluster.Random.Next(choices.Count)];

    public TimeSpan Seconds(int min, int max) => TimeSpan.FromMilliseconds(Cluster.Random.Next(min * 1000, max * 1000));
}
