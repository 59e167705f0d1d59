using System.Text;
using Microsoft.Extensions.Logging.Abstractions;
using Orchestrator.Raft;
using Orchestrator.Raft.Algorithm;
using Orchestrator.Raft.Log;
using Orchestrator.Raft.Transport;
using Orchestrator.Tests.Support.Raft;

namespace Orchestrator.Tests.Unit.Raft;

/// <summary>
/// Raft members with real disks, an in-memory network and a fake clock. The clock advances only when all members and
/// their libraries are idle, so a slow machine does not affect the result.
/// </summary>
internal sealed class NodeGroup : IAsyncDisposable
{
    private const ulong Incarnation = 7;
    private const int MaxTicks = 4000;

    /// <summary>A round waits for the library's thread, but one that only the next heartbeat requests needs the clock.</summary>
    private const int MaxRoundPolls = 50;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    private readonly TemporaryDirectory _directory = new();
    private readonly FakeTimeProvider _time = new();
    private readonly List<GroupMember> _members = [];
    private readonly Func<RaftNodeOptions, RaftNodeOptions> _change;
    private readonly Random _random = new(1);

    private NodeGroup(Func<RaftNodeOptions, RaftNodeOptions>? change) => _change = change ?? (options => options);

    public MemoryNetwork Network { get; } = new();

    public Dictionary<MemberId, FaultyDisk> Disks { get; } = [];

    public IReadOnlyList<GroupMember> Members => _members;

    public IEnumerable<MemberId> Ids => _members.Select(member => member.Id);

    public static async Task<NodeGroup> StartAsync(int voters, Func<RaftNodeOptions, RaftNodeOptions>? change = null)
    {
        var group = new NodeGroup(change);
        var members = Enumerable.Range(1, voters).Select(i => new Member(new MemberId((ulong)i), $"n{i}", $"a{i}", true));
        var first = new Membership { Incarnation = Incarnation, Members = [.. members] };
        foreach (var member in first.Members)
            group.Add(member, first);
        await group.LeaderAsync();
        return group;
    }

    /// <summary>Adds a host that is not a member yet.</summary>
    public GroupMember AddJoiner(ulong id) => Add(
        new Member(new MemberId(id), $"n{id}", $"a{id}", false), new Membership { Incarnation = Incarnation });

    /// <summary>Waits until there is a leader that all running members know, except the excluded ones.</summary>
    public async Task<GroupMember> LeaderAsync(params GroupMember[] without)
    {
        GroupMember? leader = null;
        await UntilAsync("one leads and the others know it", () =>
        {
            var counted = _members.Where(member => member.IsRunning && !without.Contains(member)).ToArray();
            leader = counted.FirstOrDefault(member => member.Status.Role == RaftRole.Leader);
            return leader is not null && leader.Leadership is not null
                && counted.All(member => member.Status.Leader == leader.Id && member.Status.Term == leader.Status.Term);
        });
        return leader!;
    }

    public IEnumerable<GroupMember> Followers(GroupMember leader) => _members.Where(member => member != leader);

    /// <summary>Advances the clock until the condition holds.</summary>
    public async Task UntilAsync(string what, Func<bool> condition)
    {
        for (var i = 0; i < MaxTicks; i++)
        {
            await SettleAsync();
            if (condition())
                return;
            _time.Advance(TimeSpan.FromMilliseconds(50));
        }
        var all = string.Join('\n', _members.Where(member => member.IsRunning).Select(member => member.Status));
        throw new AssertionException($"it never came that {what}:\n{all}");
    }

    public async Task<T> DriveAsync<T>(Task<T> task)
    {
        await UntilAsync("the task is over", () => task.IsCompleted);
        return await task;
    }

    public async Task DriveAsync(Task task)
    {
        await UntilAsync("the task is over", () => task.IsCompleted);
        await task;
    }

    public Task<Applied> ProposeAsync(GroupMember at, string command) => DriveAsync(at.ProposeAsync(command));

    public async Task AllHaveAsync(params string[] commands)
    {
        await UntilAsync($"all have {string.Join(", ", commands)}", () => _members.Where(member => member.IsRunning)
            .All(member => commands.All(member.Machine.Commands.Contains)));
        foreach (var member in _members.Where(member => member.IsRunning))
            Assert.That(member.Machine.Commands, Is.Unique, $"member {member.Id}");
    }

    public void Pass(TimeSpan time) => _time.Advance(time);

    /// <summary>Waits until all members and the network are idle.</summary>
    public async Task SettleAsync()
    {
        var roundPolls = 0;
        for (var quiet = 0; quiet < 3;)
        {
            var before = Network.Sent;
            foreach (var member in _members.Where(member => member.IsRunning))
                await member.TurnAsync().WaitAsync(Timeout);
            var isQuiet = Network.IsIdle && Network.Sent == before
                && _members.All(member => !member.IsRunning || member.HasNoPendingWork);
            var awaitsRound = isQuiet && _members.Exists(member => member is { IsRunning: true, AwaitsRound: true }) && roundPolls++ < MaxRoundPolls;
            quiet = isQuiet && !awaitsRound ? quiet + 1 : 0;
            if (awaitsRound || _members.Exists(member => member is { IsRunning: true, IsCampaigning: true }))
                await Task.Delay(TimeSpan.FromMilliseconds(2), TimeProvider.System); // the library's timer runs on the system's clock
            else if (!isQuiet)
                await Task.Yield();
        }
    }

    public async ValueTask DisposeAsync()
    {
        Network.Release();
        foreach (var member in _members)
            await member.DisposeAsync();
        await Network.DisposeAsync();
        _directory.Dispose();
    }

    private GroupMember Add(Member self, Membership first)
    {
        var options = _change(new RaftNodeOptions
        {
            Directory = _directory.Child(self.Node), Node = self.Node, Address = self.Address,
            StopGrace = TimeSpan.FromSeconds(30),
        });
        var ids = new IdSource(_random.NextBytes);
        var disk = Disks[self.Id] = new FaultyDisk();
        var member = new GroupMember(this, options, new NewMember(self.Id, first), machine =>
            new RaftContext(machine, NullLogger.Instance, _time)
            {
                Transport = Network.For(self.Id), Ids = ids, Disk = disk,
            });
        _members.Add(member);
        member.Start();
        return member;
    }
}

/// <summary>A restartable member of a group.</summary>
internal sealed class GroupMember(
    NodeGroup group, RaftNodeOptions options, NewMember self, Func<IStateMachine, RaftContext> contextOf)
    : IAsyncDisposable
{
    private CancellationTokenSource _stop = new();
    private Task _loop = Task.CompletedTask;
    private volatile bool _awaitsLibrary;

    public MemberId Id => self.Id;

    public string Directory => options.Directory;

    public bool IsRunning { get; private set; }

    public RaftNode Node { get; private set; } = null!;

    public MembershipChanges Changes => new(Node);

    public RecordingMachine Machine { get; private set; } = new();

    public MemberStatus Status => Node.Status;

    public bool HasNoPendingWork => !_awaitsLibrary && Status is { IsWriting: false } status && status.AppliedIndex == status.CommitIndex;

    public bool AwaitsRound { get; private set; }

    public bool IsCampaigning => _awaitsLibrary && Status.Role != RaftRole.Leader;

    /// <summary>Null while this member is not the leader.</summary>
    public Leadership? Leadership
    {
        get
        {
            var leading = Node.AwaitLeadershipAsync(_stop.Token);
            return leading.IsCompletedSuccessfully ? leading.GetAwaiter().GetResult() : null;
        }
    }

    public void Start()
    {
        _stop.Dispose();
        _stop = new CancellationTokenSource();
        Machine = new RecordingMachine();
        Node = RaftNode.Open(options, contextOf(Machine) with { InitialMember = self });
        var (node, stopped) = (Node, _stop.Token);
        group.Network.Open(Id, async message =>
        {
            try
            {
                await node.ReceiveAsync(message, PeerCodec.SizeOf(message), stopped);
            }
            catch (OperationCanceledException) when (stopped.IsCancellationRequested)
            {
                // The member stopped while the message was in flight.
            }
        });
        _loop = Node.RunAsync(_stop.Token);
        IsRunning = true;
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync();
        _stop.Dispose();
    }

    public async Task StopAsync()
    {
        if (!IsRunning)
            return;
        IsRunning = false;
        group.Network.Close(Id);
        await _stop.CancelAsync();
        await _loop;
        await Node.DisposeAsync();
    }

    public Task<Applied> ProposeAsync(string command, CancellationToken ct = default) =>
        Node.ProposeAsync(Encoding.UTF8.GetBytes(command), ct).AsTask();

    /// <summary>Completes after one iteration of the node's loop.</summary>
    public Task TurnAsync() => Node.CallAsync(core => (_awaitsLibrary, AwaitsRound) = (core.Library.IsAwaited, core.Library.AwaitsRound), default);
}
