using Orchestrator.Core.Access;

namespace Orchestrator.Manager.Api.Access;

/// <summary>Aborts a user's running request when the credential expires or is revoked, or loses a permission.</summary>
internal sealed class CredentialMonitor(RequestDelegate next, ApiContext api)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan ConfirmInterval = TimeSpan.FromSeconds(2);

    /// <summary>A request is aborted after this long without a confirmed read, because a partitioned manager would miss
    /// a revocation. It is long enough to outlast an election.</summary>
    private static readonly TimeSpan MaxUnconfirmed = TimeSpan.FromSeconds(10);

    /// <remarks>Leaving and forcing a new cluster stop the manager, and must not be cut off halfway.</remarks>
    public Task InvokeAsync(HttpContext http) => http.Features.Get<UserSession>() is { } session
        && http.RequiredPermission() is not ({ Kind: "membership" } or { Verb: Verb.Create, Kind: "cluster" })
        ? MonitorAsync(http, session.Check)
        : next(http);

    private async Task MonitorAsync(HttpContext http, CredentialCheck check)
    {
        var (caller, time) = (Caller.Of(http), api.Time);
        var confirmedAt = time.GetTimestamp();
        var response = next(http);
        while (true)
        {
            await response.WaitAsync(Interval, time).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (response.IsCompleted)
                break;
            if (time.GetElapsedTime(confirmedAt) > ConfirmInterval && await TryConfirmAsync())
                confirmedAt = time.GetTimestamp();
            if (time.GetElapsedTime(confirmedAt) > MaxUnconfirmed || !IsStillAuthorized(caller, check))
            {
                http.Abort();
                break;
            }
        }
        await response;
    }

    private async Task<bool> TryConfirmAsync()
    {
        try
        {
            return api.Manager is { } manager
                && await manager.Proposer.TryReadBarrierAsync(Interval * 2, api.Time, CancellationToken.None);
        }
        catch (Exception e) when (e is ProposalException or OperationCanceledException)
        {
            return false;
        }
    }

    private bool IsStillAuthorized(Caller caller, CredentialCheck check) => api.Manager?.Store.Current is { } state
        && check(state, api.Time.GetUtcNow())?.ToCaller(state, caller.Namespace) is { } now
        && caller.Grants.All(grant => now.Grants.Contains(grant) || now.FirstMissingPermission(grant) is null);
}
