using System.Runtime.CompilerServices;
using Microsoft.IdentityModel.Protocols.OpenIdConnect;

namespace Orchestrator.Manager.Api.Oidc;

/// <summary>A provider's discovery document and keys, fetched on demand. The library's own cache refreshes in the
/// background, so it would refuse the first tokens after a key rotation.</summary>
internal sealed class IssuerCache(Func<Task<OpenIdConnectConfiguration>> fetch, TimeProvider time)
{
    /// <summary>Anyone can send a token with an unknown key, so that must not cause a request each time.</summary>
    public static readonly TimeSpan MinInterval = TimeSpan.FromSeconds(5);

    /// <summary>Bounds the trust in a key that the provider has withdrawn.</summary>
    public static readonly TimeSpan RefreshAge = TimeSpan.FromMinutes(10);

    /// <summary>How long cached keys stay valid while the provider is unreachable.</summary>
    public static readonly TimeSpan MaxAge = TimeSpan.FromHours(24);

    private static readonly TimeSpan RetryInterval = TimeSpan.FromMinutes(1);

    /// <summary>Keyed by object identity, so changing or removing a provider drops its keys.</summary>
    private static readonly ConditionalWeakTable<IdentityProvider, IssuerCache> Caches = [];

    private readonly Lock _lock = new();
    private OpenIdConnectConfiguration? _metadata;
    private long _fetchedAt;
    private long _attemptedAt;
    private Task? _attempt;
    private string? _problem;

    private bool IsUsable => _metadata is not null && time.GetElapsedTime(_fetchedAt) < MaxAge;

    public static IssuerCache Of(IdentityProvider provider, TimeProvider time) =>
        Caches.GetValue(provider, key => new IssuerCache(new IssuerClient(key, time).DiscoverAsync, time));

    /// <summary>While the cached keys are usable, only the request that starts a refresh waits for it.</summary>
    /// <param name="needsNewKeys">no cached key verifies a token</param>
    /// <exception cref="ApiException">the provider is unavailable</exception>
    public async Task<OpenIdConnectConfiguration> GetAsync(bool needsNewKeys = false)
    {
        Task? wait;
        lock (_lock)
        {
            var isUrgent = needsNewKeys || !IsUsable;
            var isDue = IsRefreshDue(isUrgent);
            if (isDue)
                _attempt = RefreshAsync();
            wait = isDue || isUrgent ? _attempt : null;
        }
        if (wait is not null)
            await wait;
        lock (_lock)
            return IsUsable && !(needsNewKeys && _problem is not null)
                ? _metadata!
                : throw ApiException.Unavailable(_problem ?? "the identity provider's keys are outdated: try again");
    }

    private bool IsRefreshDue(bool isUrgent)
    {
        if (_attempt is null)
            return true;
        if (!_attempt.IsCompleted || time.GetElapsedTime(_attemptedAt) < (isUrgent ? MinInterval : RetryInterval))
            return false;
        return isUrgent || time.GetElapsedTime(_fetchedAt) >= RefreshAge;
    }

    private async Task RefreshAsync()
    {
        try
        {
            var metadata = await fetch();
            lock (_lock)
                (_metadata, _fetchedAt, _problem) = (metadata, time.GetTimestamp(), null);
        }
        catch (ApiException e)
        {
            lock (_lock)
                _problem = e.Message;
        }
        finally
        {
            lock (_lock)
                _attemptedAt = time.GetTimestamp();
        }
    }
}
