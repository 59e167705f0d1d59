using System.Net;

namespace Orchestrator.NodeAgent.Gateway.Proxy.Upstreams;

/// <param name="NeedsInferredPort">the request's route has no explicit port</param>
/// <param name="Tried">tasks that have already failed this request</param>
/// <param name="Affinity">equal values prefer the same task; null for none</param>
internal readonly record struct BackendQuery(bool NeedsInferredPort, List<Backend>? Tried, ulong? Affinity, long Now)
{
    /// <summary>A sticky session keeps its task after an ejection for errors, which other clients may cause.</summary>
    public bool HasSession { get; init; }

    /// <summary>If set, it replaces <see cref="NeedsInferredPort"/>, which then differs between the tasks.</summary>
    public RevisionAdmission? Revisions { get; init; }
}

/// <summary>Load-balances requests over a service's ready tasks. It picks the canary or stable group by weight, then
/// the less busy of two random tasks. A circuit breaker temporarily ejects a failing task from the pool.</summary>
internal sealed class BackendPool
{
    /// <summary>How many random tasks are tried before a linear scan for an eligible one.</summary>
    private const int RandomAttempts = 4;

    /// <summary>Canaries are ejected only briefly, because their analysis needs requests as evidence.</summary>
    private static readonly TimeSpan CanaryEjection = TimeSpan.FromSeconds(2);

    private readonly Backend[] _all;
    private readonly Backend[] _canaries = [];
    private readonly Backend[] _stable;
    private readonly Backend[] _fallbacks;
    private readonly int _canaryPercent;
    private readonly Dictionary<ulong, Backend> _byHash = [];

    /// <summary>The random generator's state. It needs no lock, because races only add randomness.</summary>
    private ulong _random;

    /// <param name="backends">one for each of the service's tasks, in their order</param>
    public BackendPool(Backend[] backends, ProxyService service, long seed)
    {
        (_all, _random) = (backends, (ulong)seed);
        foreach (var (backend, task) in backends.Zip(service.Tasks))
        {
            backend.Spec = task;
            _byHash[backend.Hash] = backend;
        }
        // A fallback is an old task that stays as a last resort until its replacement has been ready long enough.
        _fallbacks = Array.FindAll(backends, backend => backend.Spec.IsFallback);
        _stable = Array.FindAll(backends, backend => !backend.Spec.IsFallback);
        if (service.Http.Split is not { } split)
            return;
        _canaries = Array.FindAll(backends, backend => backend.Spec.Revision == split.Revision);
        _stable = Array.FindAll(backends, backend => backend.Spec.Revision != split.Revision);
        _canaryPercent = split.Percent;
    }

    public static BackendPool Empty { get; } = new([], new ProxyService { Id = new("") }, 0);

    public Backend? Find(ProxyTask task, IPAddress? source) =>
        _byHash.GetValueOrDefault(StableHash.Of(task.Id.Value)) is { } backend
        && backend.Spec.Address == task.Address && Equals(backend.Source, source) ? backend : null;

    /// <returns>the task that a sticky cookie names, or null if it is gone or unreachable</returns>
    public Backend? Sticky(ulong hash, in BackendQuery query) =>
        _byHash.GetValueOrDefault(hash) is { } backend
        && IsEligible(backend, query with { HasSession = true }, evenEjected: false)
            ? backend
            : null;

    public bool Contains(ulong hash) => _byHash.ContainsKey(hash);

    /// <summary>Whether another healthy task would remain if a request made <paramref name="next"/> crash.</summary>
    public bool HasSpare(Backend next, BackendQuery query) => Array.Exists(
        _all, other => other != next && !other.Breaker.IsEjected && IsEligible(other, query, evenEjected: false));

    /// <param name="evenEjected">whether to fall back to an ejected task if no other is eligible</param>
    public Backend? Choose(in BackendQuery query, bool evenEjected)
    {
        // A retry prefers the stable revision, so that it does not depend on the canary.
        var wantsCanary = _canaries.Length > 0 && query.Tried is null
            && (int)(Mix(query.Affinity ?? NextRandom()) % 100) < _canaryPercent;
        var (first, second) = wantsCanary ? (_canaries, _stable) : (_stable, _canaries);
        return Choose(first, query, evenEjected: false) ?? Choose(second, query, evenEjected: false)
            ?? Choose(_fallbacks, query, evenEjected: false)
            ?? (evenEjected ? Choose(_all, query, evenEjected: true) : null);
    }

    /// <summary>
    /// Errors and timeouts eject at most half of the tasks, because a request that fails everywhere would otherwise
    /// concentrate all load on the last one.
    /// </summary>
    public void RecordFailure(Backend backend, HttpPolicy policy, bool isUnreachable, long now)
    {
        if (!backend.Breaker.RecordFailure(policy))
            return;
        if (isUnreachable || backend.Breaker.IsEjected || _all.Count(peer => peer.Breaker.IsEjected) < _all.Length / 2)
            backend.Breaker.Eject(
                _canaries.Contains(backend) && policy.EjectFor > CanaryEjection ? CanaryEjection : policy.EjectFor,
                isUnreachable, now);
    }

    public IEnumerable<TaskId> Ejected(long now) =>
        _all.Where(backend => !backend.Breaker.Admits(now)).Select(backend => backend.Spec.Id);

    public void CloseExcept(BackendPool next)
    {
        foreach (var backend in _all)
            if (next._byHash.GetValueOrDefault(backend.Hash) != backend)
                backend.Close();
    }

    private static bool IsEligible(Backend backend, in BackendQuery query, bool evenEjected)
    {
        var isAdmitted =
            evenEjected || backend.Breaker.Admits(query.Now) || (query.HasSession && !backend.Breaker.IsUnreachable);
        var hasRoute = query.Revisions?.Admits(backend) ?? (!query.NeedsInferredPort || backend.Spec.HttpPort > 0);
        return isAdmitted && hasRoute && query.Tried?.Contains(backend) != true && !backend.IsSuspended(query.Now);
    }

    private Backend? Choose(Backend[] group, in BackendQuery query, bool evenEjected)
    {
        if (query.Affinity is { } affinity)
            return ByAffinity(group, affinity, query, evenEjected);
        var first = PickRandom(group, null, query, evenEjected);
        var second = first is null || group.Length == 1 ? null : PickRandom(group, first, query, evenEjected);
        return second?.Active < first?.Active ? second : first;
    }

    /// <summary>Rendezvous hashing: adding or removing a task remaps only the clients of that task.</summary>
    private static Backend? ByAffinity(Backend[] group, ulong affinity, in BackendQuery query, bool evenEjected)
    {
        Backend? best = null;
        foreach (var backend in group)
            if (IsEligible(backend, query, evenEjected)
                && (best is null || Mix(backend.Hash ^ affinity) > Mix(best.Hash ^ affinity)))
                best = backend;
        return best;
    }

    private Backend? PickRandom(Backend[] group, Backend? except, in BackendQuery query, bool evenEjected)
    {
        var index = 0;
        for (var step = 0; group.Length > 0 && step < RandomAttempts + group.Length; step++)
        {
            index = step < RandomAttempts ? (int)(NextRandom() % (uint)group.Length) : (index + 1) % group.Length;
            if (group[index] != except && IsEligible(group[index], query, evenEjected))
                return group[index];
        }
        return null;
    }

    private ulong NextRandom() => Mix(_random += 0x9e3779b97f4a7c15);

    /// <summary>The finalizer of SplitMix64.</summary>
    private static ulong Mix(ulong value)
    {
        value = (value ^ (value >> 30)) * 0xbf58476d1ce4e5b9;
        value = (value ^ (value >> 27)) * 0x94d049bb133111eb;
        return value ^ (value >> 31);
    }
}
