using Orchestrator.Contracts;
using Orchestrator.Control.Autoscaling;
using Orchestrator.Control.Networks;
using Orchestrator.Control.Nodes;
using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Manager.Api;

namespace Orchestrator.Tests.Unit.Simulation.Cluster.Data;

/// <summary>Adds data, backups, moves, canaries and pushed images to a cluster, with their users and checks.</summary>
internal sealed class DataScenario
{
    private readonly ICollection<Effect> _effects;
    private readonly HashSet<Operation> _operations;

    /// <summary>By row and version: the last state on which a change of the row was decided.</summary>
    private readonly Dictionary<(Table Table, string Key, ulong Version), StateSnapshot> _decidedOn = [];

    /// <param name="effects">receives everything that took effect</param>
    public DataScenario(SimulatedCluster cluster, ICollection<Effect> effects)
    {
        (Cluster, _effects) = (cluster, effects);
        _operations = [.. Enum.GetValues<Operation>().Where(_ => !OneIn(3))];
        // A restored state would list the removed hosts, and lack those that replaced them.
        if (Has(Operation.RemoveNode) && Has(Operation.RestoreCluster))
            _operations.Remove(Any([Operation.RemoveNode, Operation.RestoreCluster]));
        cluster.Trace(() => $"operations: {string.Join(' ', _operations.Order())}");
        (Writes, Backups, Downtime, InUse) = (new(this), new(this), new(this), new(this));
        (Api, Restic, Faults) = (new(cluster) { Refused = CountRefusal }, new(this), new(this));
        (Availability, Stops, Nodes, ImageVolumes) = (new(this), new(this), new(this), new(this));
        var observer = new EffectObserver(this);
        foreach (var host in cluster.Hosts)
            host.Storage = new HostStorage(this, host);
        cluster.Workload = Workload = new DataWorkload(this);
        (cluster.HasDefaultFaults, cluster.HasCurrentFormat) = (false, true);
        cluster.Goals.Add(ImageVolumes.Missing);
        cluster.TimeUntilHealing = TimeSpan.FromMinutes(6);
        cluster.Usage.Default = Specs.LoadOf;
        cluster.MoreControllers.AddRange(
        [
            () => new AutoscaleController(), () => new SuspensionController(), () => new NetworkController(),
            () => new MemoryEvictionController(),
        ]);
        cluster.LeaderLoops.Add(office =>
        {
            new BackupWork(this, office).Schedule();
            new MoveWork(this, office).Schedule();
            new CanaryWork(this, office).Schedule();
            new ImageWork(this, office).Schedule();
        });
        cluster.ProposalObservers.AddRange([Proposed, InUse.Proposed]);
        cluster.Observers.Add((before, after) =>
        {
            // The first entry of a log loads a state, and is no operation.
            if (before.Cluster is null)
                return;
            observer.Committed(before, after);
            Availability.Committed(before, after);
            Stops.Committed(before, after);
            Downtime.Committed(before, after);
            InUse.Committed(before, after);
            ImageVolumes.Committed(before, after);
            Writes.Committed(before, after);
            Backups.Committed(before, after);
            Faults.Committed(before, after);
            Nodes.Committed(before, after);
        });
    }

    public SimulatedCluster Cluster { get; }

    public WriteChecker Writes { get; }

    public ImageVolumeChecker ImageVolumes { get; }

    public BackupChecker Backups { get; }

    public DowntimeChecker Downtime { get; }

    public InUseChecker InUse { get; }

    public AvailabilityChecker Availability { get; }

    public StopChecker Stops { get; }

    public DataWorkload Workload { get; }

    public NodeCommands Nodes { get; }

    public SimulatedApi Api { get; }

    public SimulatedRestic Restic { get; }

    public DataFaults Faults { get; }

    /// <summary>The newest committed state.</summary>
    public StateSnapshot State => Cluster.Rules.State;

    public DateTimeOffset Now => Cluster.Hosts[0].Clock.Steady;

    public void Count(Effect effect) => _effects.Add(effect);

    public bool Has(Operation operation) => _operations.Contains(operation);

    /// <summary>Also finds the host of a removed node.</summary>
    public Host HostOf(NodeId node) => Cluster.Hosts.Concat(Cluster.RetiredHosts).First(host => host.Id == node);

    /// <summary>The state on which the committed change of a task or secret was decided.</summary>
    /// <param name="old">the row before the change</param>
    public StateSnapshot DecidedOn(Table table, IStoreObject old) => _decidedOn[(table, old.Key, old.Meta.Version)];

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

    private void CountRefusal(string command, ApiException refusal)
    {
        if (refusal.Code == ErrorCodes.InUse && command.Contains(" rm ", StringComparison.Ordinal))
            Count(Effect.RemovalRefused);
    }

    private void Proposed(StateSnapshot state, Transaction transaction)
    {
        foreach (var change in transaction.Changes)
            if (IsJudged(change))
                _decidedOn[(change.Table, change.Key, change.BaseVersion)] = state;
    }

    private static bool IsJudged(Change change) => change.Value is ServiceTask task
        ? TaskFacts.IsToldToStop(task)
        : change is { Kind: ChangeKind.Delete, Table: Table.Secrets };
}
