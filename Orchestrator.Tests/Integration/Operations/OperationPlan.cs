namespace Orchestrator.Tests.Integration.Operations;

internal enum OperationKind
{
    RedeployBlog, RedeployEtcd, Update, Rollback, Scale, RotateSecret, Drain, DrainWithVolumes, Rebalance,
    MoveDatabase, MoveMember, BackUpDatabase, BackUpEtcd, RestoreDatabase, RemoveInUse, Prune,
}

internal enum FaultKind
{
    None, KillDaemon, KillLeader, KillManagers, Partition, NodeDown, RestartEngine, CrashEngine, Reboot,
}

/// <param name="Delay">from the start of the round</param>
/// <param name="Choice">selects the target among those that exist when the operation starts</param>
internal sealed record Operation(OperationKind Kind, TimeSpan Delay, int Choice)
{
    public T Choose<T>(params T[] targets) => targets[Choice % targets.Length];
}

/// <param name="Delay">from the start of the round</param>
internal sealed record HostFault(FaultKind Kind, int Host, TimeSpan Delay, TimeSpan Duration);

/// <summary>Operations that overlap with each other and with a fault.</summary>
internal sealed record Round(Operation[] Operations, HostFault Fault);

/// <summary>Draws rounds from a seed. Every kind occurs once before any kind is repeated.</summary>
internal static class OperationPlan
{
    private const int OperationsPerRound = 4;

    public static IEnumerable<Round> Draw(int seed, int count, OperationKind[] operations, FaultKind[] faults)
    {
        var random = new Random(seed);
        var drawn = new Queue<FaultKind>(Shuffled(faults, random).Take(count));
        foreach (var kinds in Shuffled(operations, random).Take(count).Chunk(OperationsPerRound))
            yield return new Round(
                [.. kinds.Select(kind => new Operation(kind, Seconds(0, 4), random.Next(1000)))],
                new HostFault(drawn.Dequeue(), random.GetItems(Site.Hosts, 1)[0], Seconds(1, 9), Seconds(2, 10)));

        TimeSpan Seconds(int least, int most) => TimeSpan.FromMilliseconds(random.Next(least * 1000, most * 1000));
    }

    private static IEnumerable<T> Shuffled<T>(T[] all, Random random)
    {
        while (true)
        {
            var kinds = all.ToArray();
            random.Shuffle(kinds);
            foreach (var kind in kinds)
                yield return kind;
        }
    }
}
