using Orchestrator.Api.Audit;
using Orchestrator.Api.Logs;
using Orchestrator.Api.Tasks;
using Orchestrator.Primitives;
using Orchestrator.Security.Access;
using Orchestrator.Store;

namespace Orchestrator.Api;

/// <summary>The parts that only an active manager has, and the caller on whose behalf they are used.</summary>
public sealed record ManagerContext(
    StateStore Store, IProposer Proposer, IManagerGroup Group, ITaskLogs Logs, TimeProvider Time, IdSource Ids)
{
    public required ITaskStats Stats { get; init; }

    public required INodeStreams Streams { get; init; }

    /// <summary>The state as the caller's namespace sees it.</summary>
    public StateSnapshot State => Store.Current;

    /// <summary>Set for each request by <see cref="ApiContext.RequireManager"/>.</summary>
    internal Caller Caller { get; init; } = Caller.Local;

    /// <summary>Receives the name of the changed object; null outside of audited requests.</summary>
    internal AuditTarget? Audit { get; init; }

    /// <summary>Serializes this manager's writes under quotas, which would otherwise keep refusing each other.</summary>
    internal SemaphoreSlim QuotaWrites { get; } = new(1);

    /// <exception cref="ApiException">the caller lacks the permission in the request's namespace</exception>
    /// <param name="reason">names what needs the permission</param>
    internal void Require(Permission permission, string reason)
    {
        if (!Caller.Has(permission))
            throw ApiException.Forbidden($"{Caller.Lacks(permission)}: {reason}");
    }
}
