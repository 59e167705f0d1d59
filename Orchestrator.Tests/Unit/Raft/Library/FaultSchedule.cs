using System.Text;
using Orchestrator.Raft;
using Orchestrator.Raft.Algorithm;
using Orchestrator.Raft.Log;

namespace Orchestrator.Tests.Unit.Raft.Library;

/// <summary>Clients write and read while a group of whole nodes suffers every kind of fault once. The seed fixes the
/// order of the faults, their victims and their durations, but not the timing of the library.</summary>
internal sealed class FaultSchedule(int seed, int size) : IAsyncDisposable
{
    public static readonly TimeSpan ElectionTimeout = TimeSpan.FromMilliseconds(100);

    private const ulong Incarnation = 7;

    private readonly Random _random = new(seed);
    private readonly TemporaryDirectory _directory = new();
    private readonly MemoryNetwork _network = new();
    private volatile CrashableMember[] _members = [];

    public LogHistory History { get; } = new();

    public int InstalledSnapshots => _members.Sum(member => member.InstalledSnapshots);

    private CrashableMember? Leader => _members.Where(member => member.Current?.Node.Status.Role == RaftRole.Leader)
        .MaxBy(member => member.Current?.Node.Status.Term);

    public async Task RunAsync()
    {
        var first = new Membership { Incarnation = Incarnation, Members = [.. Enumerable.Range(1, size).Select(id => MemberOf(id, isVoter: true))] };
        foreach (var member in first.Members)
            Add(member.Id, first);
        using var stop = new CancellationTokenSource();
        var clients = Task.WhenAll(Enumerable.Range(0, 2 * size).Select(client => RunClientAsync(client, stop.Token)).ToArray());
        try
        {
            await InjectFaultsAsync();
        }
        finally
        {
            await stop.CancelAsync();
            await clients;
        }
        await CheckFinalLogsAsync();
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var member in _members)
        {
            await member.CrashAsync();
            member.Dispose();
        }
        await _network.DisposeAsync();
        _directory.Dispose();
    }

    private static Member MemberOf(int id, bool isVoter) => new(new MemberId((ulong)id), $"n{id}", $"a{id}", isVoter);

    /// <summary>The library's timers use the system's clock, so a fault must last in real time. No assertion depends on it.</summary>
    private static Task LastAsync(TimeSpan time) => Task.Delay(time, TimeProvider.System);

    private async Task InjectFaultsAsync()
    {
        Func<CrashableMember[], TimeSpan, Task>[] faults =
        [
            PartitionAsync, CutOneWayAsync, LoseMessagesAsync, CrashOneAsync, CrashAllAsync, PauseAsync, OutrunAsync,
            CrashOnStalledDisksAsync, CrashOnStalledDisksAsync, ReplaceAsync, TransferAsync,
        ];
        _random.Shuffle(faults);
        foreach (var fault in faults)
        {
            await WriteAsync(1);
            // The leader is the first victim of every second fault.
            var voters = Voters();
            var (hitsLeader, leader) = (_random.Next(2) == 0, Leader);
            var victims = _members.Select(member => (Member: member, Order: _random.Next())).Where(one => voters.Contains(one.Member))
                .OrderBy(one => hitsLeader && one.Member == leader ? -1 : one.Order).Select(one => one.Member).ToArray();
            await fault(victims, ElectionTimeout * (1 + (4 * _random.NextDouble())));
            _network.Heal();
            _network.Copies = _ => 1;
            foreach (var member in _members)
                member.Start();
        }
    }

    private CrashableMember[] Voters()
    {
        var newest = _members.Select(member => member.Current!.Node.Status).MaxBy(status => status.AppliedIndex)!;
        return [.. _members.Where(member => newest.Membership.IsVoter(member.Id))];
    }

    private Task PartitionAsync(CrashableMember[] victims, TimeSpan time)
    {
        var minority = victims[..(victims.Length / 2)];
        foreach (var member in minority)
            _network.Isolate(member.Id, _members.Except(minority).Select(other => other.Id));
        return LastAsync(time);
    }

    private Task CutOneWayAsync(CrashableMember[] victims, TimeSpan time)
    {
        var isDeaf = _random.Next(2) == 0;
        foreach (var other in victims[1..])
            _network.Cut(isDeaf ? other.Id : victims[0].Id, isDeaf ? victims[0].Id : other.Id);
        return LastAsync(time);
    }

    private Task LoseMessagesAsync(CrashableMember[] victims, TimeSpan time)
    {
        var count = 0;
        _network.Copies = _ => (Interlocked.Increment(ref count) % 7) switch { 0 => 0, 3 => 2, _ => 1 };
        return LastAsync(time);
    }

    private static async Task CrashOneAsync(CrashableMember[] victims, TimeSpan time)
    {
        await victims[0].CrashAsync();
        await LastAsync(time);
    }

    private async Task CrashAllAsync(CrashableMember[] victims, TimeSpan time)
    {
        foreach (var member in _members)
            member.LosePower();
        foreach (var member in _members)
            await member.CrashAsync();
    }

    private static Task PauseAsync(CrashableMember[] victims, TimeSpan time) => victims[0].PauseAsync(time);

    /// <summary>The others compact the entries that the victim lacks.</summary>
    private async Task OutrunAsync(CrashableMember[] victims, TimeSpan time)
    {
        await victims[0].CrashAsync();
        await LastAsync(2 * ElectionTimeout); // until the leader keeps no entries for it
        await WriteAsync(100);
    }

    /// <summary>A majority's disks stall, and all lose power. That majority then continues without the others, so
    /// whatever was acknowledged meanwhile is lost.</summary>
    private async Task CrashOnStalledDisksAsync(CrashableMember[] victims, TimeSpan time)
    {
        var majority = victims[..((victims.Length / 2) + 1)];
        foreach (var member in majority)
            member.StallDisk();
        await LastAsync(time);
        await CrashAllAsync(victims, time);
        foreach (var member in majority)
            member.Start();
        await WriteAsync(1);
    }

    /// <summary>A new member joins and the victim is removed, while a follower is cut off.</summary>
    private async Task ReplaceAsync(CrashableMember[] victims, TimeSpan time)
    {
        var joiner = MemberOf(_members.Length + 1, isVoter: false);
        Add(joiner.Id, new Membership { Incarnation = Incarnation });
        _network.Isolate(victims[^1].Id, _members.Select(member => member.Id));
        await ChangeAsync(changes => changes.AddLearnerAsync(joiner, default), now => now.Find(joiner.Id) is not null);
        await ChangeAsync(changes => changes.PromoteAsync(joiner.Id, default), now => now.IsVoter(joiner.Id));
        await ChangeAsync(changes => changes.RemoveAsync(victims[0].Id, force: false, default), now => now.HasRemoved(victims[0].Id));
    }

    private async Task TransferAsync(CrashableMember[] victims, TimeSpan time)
    {
        if (Leader?.Current is { } leader)
            await new MembershipChanges(leader.Node).TransferLeadershipAsync(victims[^1].Id, default).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task ChangeAsync(Func<MembershipChanges, Task> change, Predicate<Membership> isDone)
    {
        await Eventually.Get("the change of the membership", async () =>
        {
            if (Leader?.Current is not { } leader)
                return false;
            // A refusal or an unknown outcome is retried.
            await change(new(leader.Node)).WaitAsync(10 * ElectionTimeout).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return isDone(leader.Node.Status.Committed);
        }, isCommitted => isCommitted);
    }

    private void Add(MemberId id, Membership first)
    {
        var member = new CrashableMember(new NewMember(id, first), _directory.Path, _network, History, _random.Next());
        member.Start();
        _members = [.. _members, member];
    }

    /// <summary>Waits until this many writes that begin from now on are acknowledged.</summary>
    private async Task WriteAsync(int count)
    {
        var goal = History.Writes + (2 * size) + count; // each client may have one under way
        await Eventually.True($"{count} writes", () => History.Writes >= goal || History.Violations.Any());
        Assert.That(History.Violations, Is.Empty);
    }

    private async Task RunClientAsync(int client, CancellationToken ct)
    {
        var random = new Random((seed * 100) + client);
        for (var number = 0; !ct.IsCancellationRequested; number++)
        {
            await LastAsync(TimeSpan.FromMilliseconds(random.Next(1, 12)));
            var members = _members;
            if (members[random.Next(members.Length)].Current is not { } life)
                continue;
            // An impatient client also reaches the other members while one of them hangs.
            using var patience = new CancellationTokenSource(ElectionTimeout * Math.Pow(10, (2 * random.NextDouble()) - 1));
            var (floor, command) = (History.Floor, $"{client}.{number}");
            try
            {
                if (random.Next(3) == 0)
                {
                    await life.Node.ReadBarrierAsync(patience.Token);
                    History.Read(life.Machine.ByIndex, floor);
                }
                else
                    History.Wrote(command, (await life.Node.ProposeAsync(Encoding.UTF8.GetBytes(command), patience.Token)).Index, floor);
            }
            catch (Exception e) when (e is ProposalException or OperationCanceledException)
            {
                // The write may or may not be in the log.
            }
        }
    }

    private async Task CheckFinalLogsAsync()
    {
        var logs = await Eventually.Get(
            "all voters have the same log",
            () => Task.FromResult(Voters().Select(member => member.Current!).Select(life => (life.Node.Status, Log: life.Machine.ByIndex)).ToList()),
            all => all.TrueForAll(one => one.Status.AppliedIndex == all.Max(other => other.Status.LastIndex) && one.Log.Count == all[0].Log.Count));
        foreach (var (_, log) in logs)
        {
            History.Applied(log);
            History.CheckFinal(log);
        }
        await CrashAllAsync([], TimeSpan.Zero);
    }
}
