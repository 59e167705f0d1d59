using Orchestrator.Control.Access;
using Orchestrator.Control.Store;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Access;

namespace Orchestrator.Manager.Api.Services;

/// <summary>Admission control for the creation or update of one service. It prevents privilege escalation.</summary>
/// <remarks>A spec stores restrictions, such as "no host volumes", for permissions that its authors lacked. The
/// scheduler and agents enforce them. A dependent uses another service's volumes or network, and so inherits that
/// service's privileges: its host access and its service account.</remarks>
internal sealed class ServiceWriteAdmission(ManagerContext manager, StateSnapshot state, Service next)
{
    private readonly Service? _old = state.Service(next.Id); // null for a creation

    public ImmutableArray<Change> Admit(ImmutableArray<Change> changes)
    {
        changes = WithPrecondition(changes, AccountPrecondition());
        var isExempt = ServicePrivileges.IsExempt(manager.Caller);
        var callerRestrictions =
            isExempt ? 0 : AuthorRestrictions.Of(manager.Caller, Namespaces.FromStored(next.Namespace));
        // The spec keeps its earlier restrictions, except the one on volumes if the mounts are replaced. It also gets
        // the caller's, unless the write only scales the service.
        var specRestrictions = AuthorRestrictions.After(callerRestrictions, _old?.Spec, next.Spec);
        var skipsAllChecks = isExempt && state.Access is null; // with access control, dependents are still checked
        if (!skipsAllChecks && !CreatesUnprivilegedService())
        {
            RequireCallerPermissions(imposedByCaller: specRestrictions & callerRestrictions);
            changes = AdmitForDependents(changes, isCallerRestricted: callerRestrictions != HostRestrictions.None);
        }
        return specRestrictions == next.Spec.Restrictions
            ? changes
            : WithSpec(changes, next.Id, next.Spec with { Restrictions = specRestrictions });
    }

    /// <summary>Fast path: most new services need no permission, and have no dependency or dependent.</summary>
    private bool CreatesUnprivilegedService() => _old is null
        && ServiceOptions.ServiceAccount.Of(next.Spec).Length == 0 && Dependencies.Of(next.Spec).IsEmpty
        && !state.IndexEntries.StartingWith(IndexKey.OnSharedService(next.Namespace, next.Spec.Name)).Any()
        && !HostPermissions.Of(next.Spec, state, manager.TlsPort).Any();

    private void RequireCallerPermissions(HostRestrictions imposedByCaller)
    {
        if (_old is not null)
            ServicePrivileges.RequireControl(manager, state, _old);
        ServicePrivileges.RequireControl(manager, state, next);
        // A new restriction could block a job's next run. Between runs a job has no live tasks, so check finished ones.
        if (_old is not null && !_old.Spec.Restrictions.HasFlag(imposedByCaller))
            ServicePrivileges.RequireControl(manager, state, _old, withFinishedTasks: true);
    }

    /// <summary>Keeps new privileges from untrusted dependents. This applies even to the administrator.</summary>
    private ImmutableArray<Change> AdmitForDependents(ImmutableArray<Change> changes, bool isCallerRestricted)
    {
        if (state.Access is not { } accessSettings) // access control is not set up
            return changes;
        var gainsPrivileges =
            PrivilegesOf(next).Except(_old is null ? [] : PrivilegesOf(_old), StringComparer.Ordinal).Any();
        if (gainsPrivileges)
            RequireTrustedDependents();
        // Two writes can race: one adds privileges to a service, and the other adds a restricted dependent to it.
        // Neither sees the other. So both include a no-op update of the access settings, and one must retry.
        var canRace = gainsPrivileges || (isCallerRestricted && BecomesRestrictedDependent());
        return canRace ? WithPrecondition(changes, Change.Update(accessSettings)) : changes;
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
        _old is null || _old.Spec.Restrictions == HostRestrictions.None || !Dependencies.Of(_old.Spec).Contains(link));

    /// <summary>A dependent is untrusted if it has restrictions, unless the caller wrote all its revisions.</summary>
    private void RequireTrustedDependents()
    {
        var dependents = TransitiveAccess.TransitiveClosure(
            next, linked => TransitiveAccess.DependentServicesOf(state, linked)).Skip(1); // skips the service itself
        foreach (var dependent in dependents)
            if (TransitiveAccess.SpecsInUse(state, dependent).Any(spec => spec.Restrictions != HostRestrictions.None)
                && (ulong)state.RevisionsOf(dependent.Id).Count(stored => stored.Author == manager.Caller.Name)
                    != dependent.Revision)
                throw ApiException.Conflict($"service {dependent.Spec.Name} shares the network or volumes of "
                    + $"{next.Spec.Name} and would gain its host access or service account, but a user without host "
                    + $"permissions wrote it: remove {dependent.Spec.Name} first");
    }

    /// <returns>a precondition that the service account stays unchanged; null without an account</returns>
    private Change? AccountPrecondition()
    {
        if (ServiceOptions.ServiceAccount.Of(next.Spec) is not { Length: > 0 } name)
            return null;
        if (state.AccountOf(next.Spec) is { } account)
            return Change.Precondition(account);
        if (_old is null || ServiceOptions.ServiceAccount.Of(_old.Spec) != name)
            throw ApiException.Bad($"label {ServiceOptions.ServiceAccount.Label}: service account {name} does not "
                + $"exist: create it with swarmnet service-account create{Namespaces.Flag(next.Namespace)}");
        return null;
    }

    private static ImmutableArray<Change> WithPrecondition(ImmutableArray<Change> changes, Change? precondition) =>
        precondition is { } added && !changes.Any(change => change.Table == added.Table && change.Key == added.Key)
            ? changes.Add(added)
            : changes;

    private static ImmutableArray<Change> WithSpec(ImmutableArray<Change> changes, ServiceId id, ServiceSpec spec) =>
        ImmutableArray.CreateRange(changes, change => change.Value switch
        {
            Service service when service.Id == id => change with { Value = service with { Spec = spec } },
            ServiceRevision revision when revision.ServiceId == id && change.BaseVersion == 0 =>
                change with { Value = revision with { Spec = spec } },
            _ => change,
        });
}
