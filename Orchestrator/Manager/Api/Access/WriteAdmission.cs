using Orchestrator.Control.Gateway;
using Orchestrator.Control.Services;
using Orchestrator.Control.Stacks;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Admission;
using Orchestrator.Manager.Api.Gateway;
using Orchestrator.Manager.Api.Images;
using Orchestrator.Manager.Api.Quotas;
using Orchestrator.Manager.Api.Services;
using Orchestrator.Manager.Api.Services.Specs;
using Orchestrator.Manager.Api.Stacks;
using Orchestrator.Manager.Api.Volumes;

namespace Orchestrator.Manager.Api.Access;

/// <summary>
/// The checks that depend on a transaction's content. They apply to the changes, not the request, so they also cover
/// rollbacks, webhooks, and services that follow a rotated secret.
/// </summary>
internal static class WriteAdmission
{
    /// <returns>the changes to propose</returns>
    /// <exception cref="ApiException">the caller must not make them</exception>
    public static ImmutableArray<Change> Admit(
        ManagerContext manager, StateSnapshot state, ImmutableArray<Change> changes)
    {
        manager.Audit?.OnProposal(state, changes);
        changes = ServicePrivileges.Admit(manager, state, changes);
        ImagePolicy.Admit(manager, state, changes);
        AppliedObjectAdmission.Admit(manager.Caller, changes);
        PathVolumeAdmission.Admit(state, changes, manager.UserAgent);
        NetworkPolicyChecks.Admit(state, changes);
        BypassAdmission.Admit(manager, state, changes);
        changes = changes.AddRange(ReleasedRuleAdmission.Admit(manager, state, changes));
        changes = StackRetention.WithCleanup(state, AdmitServices(state, changes, manager.PathSearch.Known));
        changes = [.. changes, .. RouteSequences.Advance(state, changes.Select(one => one.Value).OfType<Service>())];
        return QuotaAdmission.Admit(state, manager.Caller.Namespace, WithAuthor(manager.Caller, state, changes));
    }

    /// <summary>The part that dry runs share with real writes.</summary>
    /// <inheritdoc cref="Admit"/>
    public static ImmutableArray<Change> AdmitServices(
        StateSnapshot state, ImmutableArray<Change> changes, IReadOnlyDictionary<string, PathFacts>? facts = null)
    {
        changes = DefaultsAdmission.Admit(state, changes, facts);
        if (SecondWriters.Problem(state, changes) is { } problem)
            throw ApiException.Conflict(problem);
        foreach (var service in changes.Select(change => change.Value).OfType<Service>())
        {
            IsolationAdmission.Admit(state, service);
            if (RouteAdmission.PortTakeoverProblem(state, service) is { } takeover)
                throw ApiException.Conflict(takeover);
            if (UnplaceableUpdate.Problem(state, service) is { } outage)
                throw ApiException.Conflict(outage);
            if (KeptDatabases.Problem(state, service) is { } emptyStart)
                throw ApiException.Conflict(emptyStart);
        }
        return changes;
    }

    private static ImmutableArray<Change> WithAuthor(Caller caller, StateSnapshot state, ImmutableArray<Change> changes)
    {
        if (caller.AuthorIn(state) is not { Length: > 0 } author)
            return changes;
        return ImmutableArray.CreateRange(changes, change =>
            change is { BaseVersion: 0, Value: ServiceRevision { Author: "" } revision } // version 0: newly created
                ? change with { Value = revision with { Author = author } }
                : change);
    }
}
