using Orchestrator.Core.Transport;

namespace Orchestrator.NodeAgent.Sessions;

/// <summary>The known managers and the order in which to try them. Only the leader accepts sessions; followers redirect
/// to it. Used by the session loop only, but any thread may read <see cref="Current"/> and
/// <see cref="Settings"/>.</summary>
/// <param name="configured">always kept, regardless of the manager list that a session sends</param>
/// <param name="discovered">kept until a session sends a new manager list</param>
internal sealed class ManagerList(ImmutableArray<string> configured, params IEnumerable<string> discovered)
{
    private static readonly Backoff Backoff = new(TimeSpan.FromMilliseconds(100), TimeSpan.FromSeconds(8), Jitter: 0.5);
    private static readonly TimeSpan MinCap = TimeSpan.FromSeconds(1);

    /// <summary>Short, so that nodes quickly reach the new leader after an election. It grows every
    /// <see cref="AttemptsPerStep"/> attempts, because all nodes retry at once.</summary>
    private static readonly Backoff ElectionBackoff =
        new(TimeSpan.FromMilliseconds(300), TimeSpan.FromSeconds(3), Jitter: 0.5);
    private const int AttemptsPerStep = 20;

    /// <summary>The connect timeout with several managers. It starts short, to skip unreachable ones quickly.</summary>
    private static readonly Backoff ConnectBackoff =
        new(TimeSpan.FromMilliseconds(500), ClusterConnector.ConnectTimeout, Jitter: 0);

    private ImmutableList<string> _order = [.. configured.Concat(discovered).Distinct(StringComparer.Ordinal)];
    private SessionSettings _settings = new();
    private string? _lastConnected;
    private string? _tryOnce; // a redirect or suggestion, which precedes _order for one attempt
    private string? _suggested;
    private volatile bool _hasSession;
    private string _redirect = "";
    private int _failures;
    private int _electionAttempts; // how many more failures use ElectionBackoff

    public SessionSettings Settings => Volatile.Read(ref _settings);

    /// <summary>null when no manager is known.</summary>
    public string? Current => Volatile.Read(ref _tryOnce) ?? Volatile.Read(ref _order).FirstOrDefault();

    public bool HasSession => _hasSession;

    public ImmutableArray<string> Known => [.. Volatile.Read(ref _order)];

    /// <summary>A hung manager is detected after two pings, before its nodes miss their heartbeats.</summary>
    public TimeSpan PingInterval => Settings.HeartbeatPeriod / 2;

    public TimeSpan ConnectTimeout =>
        _order.Count < 2 ? ClusterConnector.ConnectTimeout : ConnectBackoff.Delay(_failures / _order.Count + 1, 0);

    /// <summary>Whether the sender is a deposed leader. Terms seen before a daemon restart count too.</summary>
    /// <remarks>A cluster restore starts a new incarnation, which resets the Raft terms.</remarks>
    public bool IsStale(SessionSettings settings) =>
        settings.Incarnation == Settings.Incarnation && settings.Term < Settings.Term;

    public void Update(SessionSettings settings)
    {
        Volatile.Write(ref _settings, settings);
        if (settings.Managers.Length == 0)
            return;
        var listed = settings.Managers.ToHashSet(StringComparer.Ordinal);
        // Until a manager has responded, the configured ones come first: one of them may be this host.
        var first = _lastConnected is null ? _order.Where(configured.Contains) : [_lastConnected];
        var all = first.Concat(_order.Where(listed.Contains)).Concat(settings.Managers).Concat(configured);
        Volatile.Write(ref _order, [.. all.Distinct(StringComparer.Ordinal)]);
    }

    /// <summary>Thread-safe. The address is tried once, and kept only if it accepts the session.</summary>
    public void Suggest(string manager) => Volatile.Write(ref _suggested, manager);

    public void RecordSuccess()
    {
        _hasSession = true;
        Volatile.Write(ref _suggested, null);
        if (Current is { } current)
            Volatile.Write(ref _order, [current, .. _order.Remove(current)]);
        _lastConnected = Current;
        Volatile.Write(ref _tryOnce, null);
        (_redirect, _failures, _electionAttempts) = ("", 0, 0);
    }

    /// <summary>Records that the current manager is not the leader. Call <see cref="RecordFailure"/> next.</summary>
    /// <param name="leader">the leader's <c>ip:port</c> according to that manager; empty if unknown</param>
    public void RecordRedirect(string leader)
    {
        _redirect = leader;
        _electionAttempts = _order.Count + 1; // an election may be in progress
    }

    /// <summary>Follows a leader redirect immediately, but only once, since two managers may redirect to each other.
    /// Otherwise moves to the next manager. The delay grows with each full round.</summary>
    public TimeSpan RecordFailure(double random)
    {
        var (tried, wasTryOnce, leader) = (Current, _tryOnce is not null, _redirect);
        Volatile.Write(ref _tryOnce, null);
        (_redirect, _hasSession) = ("", false);
        if (_order.FirstOrDefault() is { } first && first == tried)
            Volatile.Write(ref _order, _order.RemoveAt(0).Add(first));
        var followsRedirect = leader.Length > 0 && leader != tried && !wasTryOnce;
        var next = followsRedirect ? leader : TakeSuggestion();
        if (next is null)
            return NextBackoff(random);
        Volatile.Write(ref _tryOnce, next);
        return TimeSpan.Zero;
    }

    private string? TakeSuggestion() => Interlocked.Exchange(ref _suggested, null);

    private TimeSpan NextBackoff(double random)
    {
        _failures++;
        var rounds = Math.Max(1, _failures / Math.Max(1, _order.Count));
        var delay = (Backoff with { Cap = MaxDelay }).Delay(rounds, random);
        if (_electionAttempts == 0)
            return delay;
        _electionAttempts--;
        return TimeSpans.Min(delay, ElectionBackoff.Delay(1 + (_failures / AttemptsPerStep), random));
    }

    /// <summary>Caps the backoff, because a recovered manager waits only a few heartbeat periods for nodes.</summary>
    private TimeSpan MaxDelay =>
        TimeSpan.FromTicks(Math.Clamp(Settings.HeartbeatPeriod.Ticks, MinCap.Ticks, Backoff.Cap.Ticks));
}
