using Orchestrator.Core.Security;
using Orchestrator.Executable.Composition;

namespace Orchestrator.Executable.Clustering;

/// <summary>
/// Repeats a manager's startup checks, because a host's network and clock may be set up after its daemon has started.
/// It checks that the certificate is valid now, and that this host is not a clone of another running host with the same
/// identity and address. The caller restarts the node if a check fails.
/// </summary>
internal sealed class IdentityWatch(TimeProvider time)
{
    private static readonly Backoff Interval = new(TimeSpan.FromSeconds(2), TimeSpan.FromMinutes(1), Jitter: 0);

    private RunningManager? _verified;
    private Validity? _reportedValidity;
    private (int Count, long At) _retries;

    /// <summary>Reports each certificate only once, because its renewal may fail.</summary>
    public bool HasInvalidCertificate(RunningNode node)
    {
        var validity = node.Identity.Current.Validity;
        if (node.Manager is null || validity.Contains(time.GetUtcNow()) || validity == _reportedValidity)
            return false;
        _reportedValidity = validity;
        return true;
    }

    public async Task<bool> IsCloneAsync(RunningNode node, CancellationToken ct)
    {
        if (node.Manager is not { } manager || manager == _verified
            || (_retries.Count > 0 && time.GetElapsedTime(_retries.At) < Interval.Delay(_retries.Count, 0)))
            return false;
        // Null is inconclusive: no host with this identity responds at the address yet. Retry with backoff.
        var isClone = await AdvertisedAddress.IsCloneAsync(manager.Address, node.Identity, time, ct);
        _retries = isClone is null ? (_retries.Count + 1, time.GetTimestamp()) : default;
        if (isClone is not null)
            _verified = manager;
        return isClone == true;
    }
}
