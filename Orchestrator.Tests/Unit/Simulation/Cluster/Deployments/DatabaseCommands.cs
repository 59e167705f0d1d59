using Orchestrator.Control.Store;
using Orchestrator.Control.Volumes;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Services;
using static Orchestrator.Tests.Unit.Simulation.Cluster.Deployments.StackVersion;

namespace Orchestrator.Tests.Unit.Simulation.Cluster.Deployments;

/// <summary>Backups, restores and resets of the database's volume. The data simulation covers the transfer of data.</summary>
internal sealed class DatabaseCommands(SimulatedCluster cluster, MigrationModel model)
{
    private static readonly CancellationToken None = CancellationToken.None;
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan CrashDelay = TimeSpan.FromSeconds(20);

    private readonly SimulatedApi _api = new(cluster);
    private readonly List<(long Time, DateTimeOffset At, string LineageId)> _backups = [];

    /// <summary>Like a real backup, it does not overlap a run of the migration.</summary>
    public void BackUp()
    {
        if (!model.IsRunning && ActiveCopy(cluster.Rules.State) is { } copy)
            _backups.Add((cluster.Time.Now, cluster.Hosts[0].Clock.Steady, copy.LineageId));
    }

    /// <summary>Makes the change of the volume with which a real restore ends.</summary>
    public void Restore()
    {
        if (_backups.Count == 0)
            return;
        var backup = cluster.Random.Next(2) == 0 ? _backups[^1] : _backups[cluster.Random.Next(_backups.Count)];
        _api.Send("", $"volume restore to {backup.Time / HostClock.Second} s", manager => model.Commands
            .Marking(manager, () => new Command.Restore(backup.Time)).CommitAsync(state => ActiveCopy(state) is { } copy
                ? [Change.Update(copy.WithLineageId(backup.LineageId).WithRewind(backup.At, manager.Time.GetUtcNow()))]
                : [], None));
    }

    /// <summary>Stops the database, resets its volume, and starts it again. A crash then replaces the new task.</summary>
    public void Reset()
    {
        Scale(0);
        Later(() => TryReset(attempts: 5));
    }

    private static Volume? ActiveCopy(StateSnapshot state) => state.CopiesOf(DataVolume).FirstOrDefault(copy => copy.IsActive);

    private void Later(Action action) => cluster.After(RetryDelay, () =>
    {
        if (!cluster.IsHealed)
            action();
    });

    private void TryReset(int attempts)
    {
        if (attempts == 0 || ActiveCopy(cluster.Rules.State) is null)
        {
            Scale(1);
            cluster.After(CrashDelay, Crash);
            return;
        }
        _api.Send("", "volume reset", manager => model.Commands.Marking(manager, () => new Command.Reset())
            .CommitAsync(state => new VolumeWrites(state, DataVolume, manager.Ids.Next(), manager.Time.GetUtcNow()).Reset(), None));
        Later(() => TryReset(attempts - 1));
    }

    private void Crash()
    {
        foreach (var host in cluster.IsHealed ? [] : cluster.Hosts)
            foreach (var container in host.Runtime.Running.Where(one => one.Assignment.ServiceName == Database).ToArray())
                host.Runtime.Exit(container, 1);
    }

    private void Scale(ulong replicas) => _api.Send("", $"service scale {Database}={replicas}", manager =>
        manager.State.ServiceNamed(Database) is { Spec: var spec } old
            ? ServiceWrites.UpdateAsync(
                manager, new(Database, old.Meta.Version), spec with { Mode = spec.Mode with { Replicas = replicas } }, _ => "", None)
            : Task.CompletedTask);
}
