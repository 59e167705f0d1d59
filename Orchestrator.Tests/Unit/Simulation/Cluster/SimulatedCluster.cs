using System.Globalization;
using Orchestrator.Control;
using Orchestrator.Control.Store;
using Orchestrator.Raft.Algorithm;
using Orchestrator.Tests.Unit.Simulation.Raft;

namespace Orchestrator.Tests.Unit.Simulation.Cluster;

/// <summary>
/// A whole cluster in one process: managers in a simulated Raft group, hosts with agents and containers, and a user
/// workload. The same seed gives the same run.
/// </summary>
internal sealed class SimulatedCluster : IApplication
{
    private readonly Dictionary<MemberProcess, Manager> _managers = [];
    private readonly Dictionary<MemberId, HostClock> _clocks = [];
    private readonly HashSet<(Host Host, MemberId Manager)> _cut = [];
    private readonly Trace? _history;
    private World? _world;

    /// <param name="isTraced">Whether to record <see cref="History"/>.</param>
    /// <param name="hosts">null for a random number</param>
    public SimulatedCluster(int seed, bool isTraced, int? hosts = null)
    {
        Rules = new Rules(this);
        Usage = new SimulatedUsage(this);
        _ = new World(seed, seed % 3 == 0 ? 5 : 3, isTraced: false, Adopt);
        _history = isTraced ? new Trace(Time, HostClock.Second) : null;
        Hosts = [.. Enumerable.Range(1, hosts ?? CountOfHosts()).Select(number => new Host(this, number))];
        Workload = new People(this);
        Mishaps = new Mishaps(this);
    }

    public World World => _world!;

    public Timeline Time => World.Time;

    public Random Random => World.Random;

    public IdSource Ids => new(Random.NextBytes);

    public bool IsHealed { get; private set; }

    public DateTimeOffset HealedAt { get; private set; }

    public Rules Rules { get; }

    public ImmutableArray<Host> Hosts { get; private set; }

    /// <summary>The hosts of removed nodes, which stay off.</summary>
    public List<Host> RetiredHosts { get; } = [];

    public IWorkload Workload { get; set; }

    /// <summary>Increases whenever the managers are replaced.</summary>
    public ulong Incarnation { get; private set; } = 1;

    /// <summary>Null for a random time.</summary>
    public TimeSpan? TimeUntilHealing { get; set; }

    /// <summary>False if the scenario injects the faults itself.</summary>
    public bool HasDefaultFaults { get; set; } = true;

    /// <summary>No manager of the previous release holds the log's format back, so every default applies.</summary>
    public bool HasCurrentFormat { get; set; }

    public Mishaps Mishaps { get; }

    public SimulatedUsage Usage { get; }

    /// <summary>The agents support everything that routes need. A program listens on the port in its variable PORT.</summary>
    public bool HasGateway { get; set; }

    /// <summary>A scenario's further controllers; each leader creates its own.</summary>
    public List<Func<IController>> MoreControllers { get; } = [];

    /// <summary>Called for each new leader, to start a scenario's loops that are not controllers.</summary>
    public List<Action<Office>> LeaderLoops { get; } = [];

    /// <summary>Called with each proposed transaction and the state on which it was decided.</summary>
    public List<Action<StateSnapshot, Transaction>> ProposalObservers { get; } = [];

    /// <summary>A scenario's invariants, called with the states before and after each committed entry.</summary>
    public List<Action<StateSnapshot, StateSnapshot>> Observers { get; } = [];

    /// <summary>A scenario's convergence checks. Each describes an unmet condition, or returns null.</summary>
    public List<Func<string?>> Goals { get; } = [];

    public IEnumerable<string> ManagerAddresses => World.Members.Select(member => Manager.AddressOf(member.Id));

    public bool AreDone => true;

    public string History(int last) => _history?.Last(last) ?? "";

    public void Trace(Func<string> what) => _history?.Add($"{what()}");

    public void Begin()
    {
        foreach (var host in Hosts)
            host.Start();
        if (HasDefaultFaults)
            World.Faults.Begin();
        Workload.Begin();
        if (HasDefaultFaults)
            Mishaps.Begin();
    }

    /// <summary>Destroys all managers, and starts a healthy one with an empty log. Hosts continue.</summary>
    public void ReplaceManagers()
    {
        foreach (var member in World.Members)
            member.Retire();
        World.Heal(); // ends the old group's faults
        Incarnation++;
        Rules.ForgetLog();
        _ = new World(Random.Next(), size: 1, isTraced: false, Adopt, Time);
        World.Heal();
    }

    /// <summary>Stores the first state of a log, and retries until it is committed.</summary>
    public void Load(ImmutableArray<IStoreObject> objects)
    {
        if (Rules.State.Cluster is not null)
            return;
        var first = Transaction.Of([.. objects.Select(Change.Create)]);
        if (HasCurrentFormat)
            first = first with { Format = Transaction.CurrentFormat };
        SafetyViolation.Unless(
            StateStore.After(StateSnapshot.Empty, first, out var refusal) is not null, "a state can be loaded",
            () => $"{refusal}");
        AnyManager()?.Propose(first, fence: 0, _ => { });
        After(TimeSpan.FromSeconds(5), () => Load(objects));
    }

    /// <returns>an empty host, which has not started yet</returns>
    public Host Replace(Host old)
    {
        old.Kill();
        old.Runtime.ExitAll();
        RetiredHosts.Add(old);
        var host = new Host(this, Hosts.Length + RetiredHosts.Count);
        Hosts = Hosts.Replace(old, host);
        return host;
    }

    /// <summary>Ends all faults except clock skew.</summary>
    public void Heal()
    {
        Trace(() => $"the cluster is healed");
        (IsHealed, HealedAt) = (true, Hosts[0].Clock.Steady);
        World.Heal();
        _cut.Clear();
        foreach (var host in Hosts)
        {
            host.Runtime.Recover();
            host.Start();
        }
    }

    public void After(TimeSpan delay, Action action) => Time.After(HostClock.Units(delay), action);

    /// <summary>The latency of a message between a host and a manager, in time units.</summary>
    public long Latency() => HostClock.Units(TimeSpan.FromMilliseconds(Random.Next(1, IsHealed ? 5 : 60)));

    public bool IsCut(Host host, MemberId manager) => _cut.Contains((host, manager));

    public void Cut(Host host, MemberId manager) => _cut.Add((host, manager));

    public void HealPartition(Host host) => _cut.RemoveWhere(cut => cut.Host == host);

    public HostClock ClockOf(MemberId manager)
    {
        if (!_clocks.TryGetValue(manager, out var clock))
            _clocks.Add(manager, clock = new HostClock(Time) { Error = TimeSpan.FromMilliseconds(Random.Next(-2000, 2000)) });
        return clock;
    }

    /// <summary>Null while that manager is down.</summary>
    public Manager? FindManager(string address) => World.Members
        .Where(member => Manager.AddressOf(member.Id) == address && member.Process is not null)
        .Select(member => _managers[member.Process!]).FirstOrDefault();

    public Manager? AnyManager() => World.AnyMember().Process is { } process ? _managers[process] : null;

    public IMachine Restore(byte[] saved) => ReplicatedStore.Restore(saved);

    public RaftOptions Limit(RaftOptions small) => small with
    {
        MaxEntryBytes = 1 << 20,
        MaxAppendBytes = 1 << 20,
        MaxUncommittedBytes = 1 << 22,
        SnapshotChunkBytes = 1 << 16,
    };

    public void Started(MemberProcess process) => _managers.Add(process, new Manager(this, process));

    public void Applied(MemberProcess process, Outcome outcome)
    {
        var manager = _managers[process];
        Rules.Applied(manager, outcome.Entry.Index);
        manager.Applied(outcome.Entry);
    }

    public void MayRead(MemberProcess process, ulong ticket)
    {
        // This simulation issues no reads.
    }

    public void Refused(MemberProcess process, ulong ticket) => _managers[process].Refused(ticket);

    public override string ToString() => string.Create(CultureInfo.InvariantCulture,
        $"{World.Members.Count} managers, {Hosts.Length} hosts, {(double)Time.Now / HostClock.Second:F0} s");

    private SimulatedCluster Adopt(World world)
    {
        _world = world;
        return this;
    }

    /// <summary>Mostly few hosts: they show the same bugs as a hundred, and much sooner.</summary>
    private int CountOfHosts() => Random.Next(100) switch
    {
        0 => 100,
        < 5 => Random.Next(13, 40),
        _ => Random.Next(3, 13),
    };
}
