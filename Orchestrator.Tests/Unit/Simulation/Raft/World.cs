using Orchestrator.Raft.Algorithm;

namespace Orchestrator.Tests.Unit.Simulation.Raft;

/// <summary>A Raft group, its environment and one source of randomness. The same seed gives the same run.</summary>
internal sealed class World
{
    public const int ElectionTicks = 10;
    public const int HeartbeatTicks = 2;
    public const int MaxEntryBytes = 512;

    private const ulong Incarnation = 7;

    private readonly List<SimulatedMember> _members = [];
    private readonly Dictionary<MemberId, SimulatedMember> _byId = [];

    /// <param name="users">Creates the application; null for clients of a <see cref="Register"/>.</param>
    /// <param name="time">The timeline of an earlier group that this one replaces; null to start at zero.</param>
    public World(int seed, int size, bool isTraced, Func<World, IApplication>? users = null, Timeline? time = null)
    {
        Time = time ?? new Timeline();
        Random = new Random(seed);
        Profile = Profile.Draw(Random);
        Trace = isTraced ? new Trace(Time) : null;
        var founders = Enumerable.Range(1, size).Select(number => new MemberId((ulong)number)).ToArray();
        var first = new Membership
        {
            Incarnation = Incarnation,
            Members = [.. founders.Select(id => new Member(id, $"node-{id}", $"host-{id}", IsVoter: true))],
        };
        Network = new SimulatedNetwork(this);
        Users = users?.Invoke(this) ?? new Clients(this);
        Checker = new Checker(this, first);
        Faults = new FaultPlan(this);
        Operator = new Operator(this);
        foreach (var id in founders)
            Add(id, first);
    }

    public Timeline Time { get; }

    public Random Random { get; }

    public Profile Profile { get; }

    /// <summary>Null unless tracing is enabled.</summary>
    public Trace? Trace { get; }

    public SimulatedNetwork Network { get; }

    public Checker Checker { get; }

    public IApplication Users { get; }

    public FaultPlan Faults { get; }

    public Operator Operator { get; }

    /// <summary>All members that ever existed, in order of creation.</summary>
    public IReadOnlyList<SimulatedMember> Members => _members;

    /// <summary>The faults are over.</summary>
    public bool IsHealed { get; private set; }

    public void Begin()
    {
        Users.Begin();
        Faults.Begin();
        Operator.Begin();
    }

    /// <summary>Ends all faults: repairs the network and starts every process that can run.</summary>
    public void Heal()
    {
        Trace?.Add($"the world is healed");
        IsHealed = true;
        Network.BecomePerfect();
        foreach (var member in _members)
        {
            member.Process?.Resume();
            if (member.Process is { } process)
                process.Snapshots.IsUnreadable = false;
            member.Start();
        }
    }

    public bool Chance(double share) => share > 0 && Random.NextDouble() < share;

    public SimulatedMember? Find(MemberId id) => _byId.GetValueOrDefault(id);

    public SimulatedMember AnyMember() => _members[Random.Next(_members.Count)];

    /// <summary>Adds a member that waits to join the group.</summary>
    public MemberId AddJoiner()
    {
        var id = new MemberId((ulong)_members.Count + 1);
        Add(id, new Membership { Incarnation = Incarnation });
        return id;
    }

    /// <summary>Small limits, so that they are reached.</summary>
    public RaftOptions OptionsOf(MemberId id) => Users.Limit(new RaftOptions
    {
        Self = id,
        Seed = Random.Next(),
        HeartbeatTicks = HeartbeatTicks,
        ElectionTicks = ElectionTicks,
        MaxEntryBytes = MaxEntryBytes,
        MaxAppendBytes = 300,
        MaxAppendEntries = Profile.MaxAppendEntries,
        MaxInFlightEntries = Profile.MaxInFlightEntries,
        MaxUncommittedBytes = 700,
        SnapshotChunkBytes = 24,
        MaxPendingReads = 2,
    });

    /// <summary>The member with the highest term among those that believe they lead.</summary>
    public SimulatedMember? Leader() =>
        _members.Where(member => member.Process is { Leads: true }).MaxBy(member => member.Process!.Core.Term);

    /// <summary>A random member that believes it leads; null if there is none.</summary>
    public SimulatedMember? AnyLeader()
    {
        var leaders = _members.Where(member => member.Process is { Leads: true }).ToArray();
        return leaders.Length == 0 ? null : leaders[Random.Next(leaders.Length)];
    }

    /// <summary>Whether every possible membership keeps a quorum without this member's data.</summary>
    /// <remarks>Includes one that a leader holds only in memory, because no other log is more up to date.</remarks>
    public bool CanLose(MemberId lost) => !Find(lost)!.Disk.IsDamaged
        && Checker.Memberships.Possible(Checker.Ledger)
            .Concat(_members.Select(member => member.Process?.Core.Membership).OfType<Membership>())
            .All(membership => HasQuorum(membership, lost));

    /// <summary>Whether the voters with intact disks form a quorum of this membership.</summary>
    public bool HasIntactQuorum(Membership membership) => HasQuorum(membership, MemberId.None);

    private bool HasQuorum(Membership membership, MemberId lost)
    {
        var voters = membership.Members.Where(member => member.IsVoter).ToArray();
        return voters.Count(voter => voter.Id != lost && !Find(voter.Id)!.Disk.IsDamaged) > voters.Length / 2;
    }

    private void Add(MemberId id, Membership first)
    {
        var member = new SimulatedMember(this, id, first);
        _members.Add(member);
        _byId.Add(id, member);
        member.Start();
    }
}
