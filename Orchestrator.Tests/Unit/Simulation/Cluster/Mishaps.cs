using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Tests.Unit.Simulation.Cluster;

/// <summary>Injects faults on hosts and their links to managers. The Raft simulation injects manager faults.</summary>
internal sealed class Mishaps(SimulatedCluster cluster)
{
    private readonly int _maxGapSeconds = cluster.Random.Next(3, 60);

    public void Begin() => cluster.After(TimeSpan.FromSeconds(cluster.Random.Next(1, _maxGapSeconds)), () =>
    {
        if (cluster.IsHealed)
            return;
        Inject(cluster.Hosts[cluster.Random.Next(cluster.Hosts.Length)]);
        Begin();
    });

    private void Inject(Host host)
    {
        var running = host.Runtime.Running.ToArray();
        var any = running.Length == 0 ? null : running[cluster.Random.Next(running.Length)];
        switch (cluster.Random.Next(11))
        {
            case 0 or 1: Cut(host); break;
            case 2: KillFor(host, UpTo(20)); break;
            case 3: LosePower(host); break;
            case 4: host.Runtime.HangFor(UpTo(40)); break;
            case 5 when any is not null: host.Runtime.Exit(any, cluster.Random.Next(2)); break;
            case 6 when any is not null: host.Runtime.Lose(any); break;
            case 7 when any is not null: host.Runtime.FailCheck(any); break;
            case 8: host.Clock.Error = TimeSpan.FromSeconds(cluster.Random.Next(-10_000, 10_000)); break;
            case 9: MoveLeadership(); break;
            default: cluster.World.AnyMember().Process?.Snapshots.Take(); break;
        }
    }

    public void MoveLeadership()
    {
        if (cluster.World.AnyLeader()?.Process is { } leader)
            leader.Input(() => leader.Core.TransferLeadership(MemberId.None));
    }

    private TimeSpan UpTo(int seconds) => TimeSpan.FromSeconds(cluster.Random.Next(1, seconds));

    /// <summary>Partitions the host from all or some managers.</summary>
    public void Cut(Host host)
    {
        cluster.Trace(() => $"{host.Id} is cut off");
        var isWhole = cluster.Random.Next(2) == 0;
        foreach (var manager in cluster.World.Members)
            if (isWhole || cluster.Random.Next(2) == 0)
                cluster.Cut(host, manager.Id);
        cluster.After(UpTo(60), () => cluster.HealPartition(host));
    }

    private void LosePower(Host host)
    {
        KillFor(host, UpTo(60));
        host.Runtime.ExitAll();
    }

    public void KillFor(Host host, TimeSpan time)
    {
        host.Kill();
        cluster.After(time, host.Start);
    }
}
