using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Access;

namespace Orchestrator.Manager.Api.Http;

/// <summary>
/// On whichever manager it comes in, a request finds everything that any manager had confirmed before. Every endpoint
/// is behind this, unless it is marked by <see cref="Freshness.AnswersAlways"/>. Writes are too: they are decided on
/// the state here, and a lagging one would not know what its client has just read elsewhere.
/// </summary>
internal sealed class FreshnessGate(RequestDelegate next, ApiContext context)
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    public async Task InvokeAsync(HttpContext http)
    {
        if (context.Manager is { } manager && NeedsFreshState(http))
            await ConfirmAsync(manager, http.RequestAborted);
        await next(http);
    }

    private static bool NeedsFreshState(HttpContext http) =>
        http.GetEndpoint()?.Metadata.GetMetadata<AnswersAlways>() is null && !AllowsStale(http)
        && !IsAboutThisHost(http) && !http.IsFromUser(); // authentication has confirmed it

    /// <summary>Tools on a task's socket follow this host's containers, which must work without a quorum.</summary>
    private static bool IsAboutThisHost(HttpContext http) => RawConnection.KindOf(http) != ApiSocketKind.Own
        && http.RequiredPermission() is { Verb: Verb.Read, Kind: "event" or "network" };

    private static bool AllowsStale(HttpContext http) => http.Argument("consistency") switch
    {
        "" or "strong" => false,
        "stale" when IsRead(http) => true,
        "stale" => throw ApiException.Bad("consistency: 'stale' is only valid for reads, because changes always use "
            + "the latest state. Omit the parameter"),
        var other => throw ApiException.Bad($"consistency: unknown value '{other}': use 'strong' (the default), which "
            + "checks with the leader, or 'stale', which reads this manager's local state"),
    };

    private static bool IsRead(HttpContext http) => HttpMethods.IsGet(http.Request.Method)
        || http.GetEndpoint()?.Metadata.GetMetadata<OnlyReads>() is not null;

    public static async Task ConfirmAsync(ManagerContext manager, CancellationToken aborted)
    {
        if (!await manager.Proposer.TryReadBarrierAsync(Patience, manager.Time, aborted))
            throw new ProposalException(
                ProposalFailure.NoLeader,
                $"the managers did not confirm the state within {Patience.TotalSeconds:0} s: try again");
    }
}

/// <summary>Marks endpoints that need no state of the cluster, or must answer whatever the managers do.</summary>
internal sealed record AnswersAlways;

/// <summary>Marks endpoints that change nothing, though their request has a body.</summary>
internal sealed record OnlyReads;

internal static class Freshness
{
    public static T AnswersAlways<T>(this T endpoints)
        where T : IEndpointConventionBuilder => endpoints.WithMetadata(new AnswersAlways());

    public static T OnlyReads<T>(this T endpoints)
        where T : IEndpointConventionBuilder => endpoints.WithMetadata(new OnlyReads());
}
