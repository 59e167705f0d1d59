using Microsoft.AspNetCore.Builder;
using Orchestrator.Core.Access;
using Orchestrator.Core.Upgrades;
using Orchestrator.Manager.Api.Access;
using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Upgrades;
using Orchestrator.Manager.Upgrades;

namespace Orchestrator.Manager.Api.Http;

/// <summary>
/// Runs a read barrier, so that a request on any manager sees every acknowledged write. Applies to all endpoints not
/// marked with <see cref="ReadBarrierMetadata.SkipsReadBarrier"/>. Writes need it too: they are computed from the
/// local state, which could otherwise be older than what the client just read from another manager.
/// </summary>
internal sealed class ReadBarrierMiddleware(RequestDelegate next, ApiContext context)
{
    private static readonly TimeSpan BarrierTimeout = TimeSpan.FromSeconds(5);

    public async Task InvokeAsync(HttpContext http)
    {
        if (context.Manager is { } manager && NeedsFreshState(http) && !ReportsLossOfQuorum(http, manager))
            await RunBarrierAsync(manager, http.RequestAborted);
        if (context.Manager is { } current && !MigrationBarrier.IsOpen(current.Store.Current) && UsesState(http))
            await AwaitMigrationAsync(http, current);
        if (context.Manager is { Leader: not null } active && NeedsLeaderView(http))
        {
            var adopted = await LeaderVerdicts.AdoptAsync(active, http.RequestAborted);
            http.Features.Set(new AdoptedView(adopted.Time, adopted.Reports));
        }
        await next(http);
    }

    /// <summary>A write stores times, and a stack's history includes the outcomes that are not stored yet.</summary>
    private static bool NeedsLeaderView(HttpContext http) => UsesState(http) && !AllowsStale(http)
        && (!HttpMethods.IsGet(http.Request.Method) || http.Request.Path.StartsWithSegments("/swarmnet/v1/stacks"));

    /// <summary>Waits for a migration that is about to happen. While one is held back, only reads are served.</summary>
    private static async Task AwaitMigrationAsync(HttpContext http, ManagerContext manager)
    {
        if (MigrationBarrier.DescribeWait(manager.Group.Status, manager.Store.Current) is null)
        {
            using var deadline = new Deadline(BarrierTimeout, manager.Time, http.RequestAborted);
            await MigrationBarrier.WaitAsync(manager.Store, deadline.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        // A dry run applies its changes to a copy of the state, which is not migrated either.
        if (!IsRead(http) || http.RequiredPermission() is { Verb: Verb.Plan or Verb.Rollback })
            ClusterFormat.Require(manager, UpgradeGate.OldestWritableFormat);
    }

    private static bool UsesState(HttpContext http) =>
        http.GetEndpoint()?.Metadata.GetMetadata<SkipsReadBarrier>() is null;

    private static bool NeedsFreshState(HttpContext http) =>
        UsesState(http) && !AllowsStale(http) && !IsAboutThisHost(http)
        && !http.IsFromUser(); // authentication already ran the barrier

    private static bool ReportsLossOfQuorum(HttpContext http, ManagerContext manager) =>
        http.GetEndpoint()?.Metadata.GetMetadata<ReportsLossOfQuorum>() is not null && manager.Group.Status.LacksQuorum;

    /// <summary>Tools that watch this host's containers through a task's socket must work without a quorum.</summary>
    private static bool IsAboutThisHost(HttpContext http) => RawConnection.KindOf(http) != ApiSocketKind.Daemon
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

    public static async Task RunBarrierAsync(ManagerContext manager, CancellationToken aborted)
    {
        if (!await manager.Proposer.TryReadBarrierAsync(BarrierTimeout, manager.Time, aborted))
            throw new ProposalException(
                ProposalFailure.NoLeader,
                $"the managers did not confirm the state within {BarrierTimeout.TotalSeconds:0} s: try again");
    }
}

/// <summary>Marks endpoints that need no cluster state, or must respond even without a quorum.</summary>
internal sealed record SkipsReadBarrier;

/// <summary>Marks endpoints that use this manager's own state without a quorum, and say so in their response.</summary>
internal sealed record ReportsLossOfQuorum;

/// <summary>Marks endpoints that change nothing, although their request has a body.</summary>
internal sealed record OnlyReads;

internal static class ReadBarrierMetadata
{
    public static T SkipsReadBarrier<T>(this T endpoints)
        where T : IEndpointConventionBuilder => endpoints.WithMetadata(new SkipsReadBarrier());

    public static T ReportsLossOfQuorum<T>(this T endpoints)
        where T : IEndpointConventionBuilder => endpoints.WithMetadata(new ReportsLossOfQuorum());

    public static T OnlyReads<T>(this T endpoints)
        where T : IEndpointConventionBuilder => endpoints.WithMetadata(new OnlyReads());
}
