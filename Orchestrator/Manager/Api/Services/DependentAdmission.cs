using Orchestrator.Control.Access;

namespace Orchestrator.Manager.Api.Services;

/// <summary>Prevents a write to one service from giving its privileges to a restricted user's service.</summary>
/// <remarks>A dependent uses another service's volumes or network, and so inherits that service's privileges: its host
/// access and its service account. For example, an administrator must not add a bind mount to <c>db</c> while a service
/// of a user without host permissions mounts the volumes of <c>db</c>.</remarks>
/// <param name="old">null for a creation</param>
internal sealed class DependentAdmission(ManagerContext manager, StateSnapshot state, Service? old, Service next)
{
    /// <returns>a change that the transaction must include; null if none is needed</returns>
    public Change? Admit(HostRestrictions callerRestrictions)
    {
        if (state.Access is not { } accessSettings) // access control is not set up
            return null;
        var gainsPrivileges =
            PrivilegesOf(next).Except(old is null ? [] : PrivilegesOf(old), StringComparer.Ordinal).Any();
        if (gainsPrivileges)
            RequireTrustedDependents();
        // Two writes can race: one adds privileges to a service, and the other adds a restricted dependent to it.
        // Neither sees the other. So both include a no-op update of the access settings, and one must retry.
        var canRace = gainsPrivileges || (callerRestrictions != HostRestrictions.None && BecomesRestrictedDependent());
        return canRace ? Change.Update(accessSettings) : null;
    }

    /// <summary>The host access and service account IDs of the service and all of its dependencies.</summary>
    private IEnumerable<string> PrivilegesOf(Service service) =>
        from linked in TransitiveAccess.TransitiveClosure(
            service, dependent => TransitiveAccess.SharedServicesOf(state, dependent))
        from privilege in HostPermissions.Of(linked.Spec, state, manager.TlsPort).Select(need => need.Kind)
            .Append(state.AccountOf(linked.Spec)?.Id ?? "")
        where privilege.Length > 0
        select privilege;

    /// <summary>Whether a dependency is new, or the service has one and was unrestricted until now.</summary>
    private bool BecomesRestrictedDependent() => Dependencies.Of(next.Spec).Any(link =>
        old is null || old.Spec.Restrictions == HostRestrictions.None || !Dependencies.Of(old.Spec).Contains(link));

    private void RequireTrustedDependents()
    {
        var dependents = TransitiveAccess.TransitiveClosure(
            next, linked => TransitiveAccess.DependentServicesOf(state, linked)).Skip(1); // skips the service itself
        foreach (var dependent in dependents)
            if (IsRestricted(dependent) && !HasOnlyCallersRevisions(dependent))
                throw ApiException.Conflict($"service {dependent.Spec.Name} shares the network or volumes of "
                    + $"{next.Spec.Name} and would gain its host access or service account, but a user without host "
                    + $"permissions wrote it: remove {dependent.Spec.Name} first");
    }

    private bool IsRestricted(Service service) =>
        TransitiveAccess.SpecsInUse(state, service).Any(spec => spec.Restrictions != HostRestrictions.None);

    /// <summary>Revisions are numbered from 1. So this is false once one is deleted, as its author is lost.</summary>
    private bool HasOnlyCallersRevisions(Service service) =>
        service.Revision == (ulong)state.RevisionsOf(service.Id)
            .Count(stored => stored.Author == (manager.Caller.TokenAuthor ?? manager.Caller.Name));
}
