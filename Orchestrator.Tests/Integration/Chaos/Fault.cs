namespace Orchestrator.Tests.Integration.Chaos;

/// <summary>The context in which a fault is injected.</summary>
internal sealed record Scene(ChaosGroup Group, History History, Random Chance)
{
    public DaemonProcess AnyManager() => Group.Managers[Chance.Next(Group.Managers.Count)];
}

/// <summary>A failure that is injected repeatedly into a group of managers while clients write.</summary>
internal abstract class Fault
{
    public static ImmutableArray<Fault> All { get; } =
    [
        new KilledLeader(), new FrozenLeader(), new FailingFlush(), new SlowFlush(), new FullDisk(),
        new DeafLeader(), new MuteLeader(), new DeafFollower(),
    ];

    /// <summary>The fault's name on the command line.</summary>
    public abstract string Name { get; }

    public virtual Surroundings Surroundings => default;

    /// <summary>The number of injections in a short test.</summary>
    public virtual int Rounds => 1;

    /// <summary>Injects the fault once and checks the reaction. Leaves the group healed or recovering.</summary>
    public abstract Task StrikeAsync(Scene scene);

    /// <summary>Skips the test if the fault cannot be injected.</summary>
    public virtual void Require()
    {
    }

    public override string ToString() => Name;

    /// <summary>Checks that the manager exits, logs the reason, and rejoins once the cause is fixed.</summary>
    protected static async Task EndsAndComesBackAsync(Scene scene, DaemonProcess manager, string reason, Action mend)
    {
        Assert.That(await manager.ExitCodeAsync(), Is.EqualTo(1), "a failure, so that its supervisor starts it again");
        Assert.That(manager.ReadLog(), Does.Contain(reason));
        await scene.History.ProgressAsync(30, "two managers of three are enough");
        mend();
        await manager.StartAgainAsync();
        await scene.Group.HealedAsync();
    }
}

internal sealed class KilledLeader : Fault
{
    public override string Name => "kill";

    public override int Rounds => 3;

    public override async Task StrikeAsync(Scene scene)
    {
        var leader = await scene.Group.LeaderAsync();
        await leader.Kill9Async();
        await scene.History.ProgressAsync(scene.Chance.Next(1, 60), "the leader was killed");
        await leader.StartAgainAsync();
        await scene.History.ProgressAsync(scene.Chance.Next(1, 60), "the leader came back");
    }
}

/// <summary>The leader is paused, then resumes with its stale state.</summary>
internal sealed class FrozenLeader : Fault
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(30);

    public override string Name => "freeze";

    public override int Rounds => 1;

    public override async Task StrikeAsync(Scene scene)
    {
        var leader = await scene.Group.LeaderAsync();
        Programs.Kill(leader.Pid, "STOP");
        await scene.Group.LeaderAsync(but: leader);
        await scene.History.ProgressAsync(20, "the leader was frozen and there is another one");
        // These requests queue in the frozen leader's socket. It handles them first, still acting as leader.
        var name = $"f{scene.Chance.Next()}";
        var queued = Enumerable.Range(0, History.Registers)
            .Select(register => UseAsync(new LoadClient($"{name}-{register}", [leader.Api], scene.History, scene.Chance)
            {
                Limit = Limit,
            }, register))
            .ToArray();
        await scene.History.ProgressAsync(20, "the leader is frozen");
        Programs.Kill(leader.Pid, "CONT");
        await Task.WhenAll(queued);
        await scene.Group.HealedAsync();
    }

    /// <summary>The read is checked against earlier reads and writes of other clients.</summary>
    private static Task UseAsync(LoadClient client, int register) =>
        Task.WhenAll(client.ReadAsync(register), client.TakeTurnAsync(register));
}
