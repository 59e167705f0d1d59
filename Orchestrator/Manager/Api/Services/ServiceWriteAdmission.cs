using Orchestrator.Control.Access;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Access;

namespace Orchestrator.Manager.Api.Services;

/// <summary>Admission control for the creation or update of one service. It prevents privilege escalation.</summary>
/// <remarks>The caller needs the permissions that the service uses. The spec also gets restrictions, such as "no host
/// volumes", for the permissions that the caller lacks. The scheduler and the agents enforce those later.</remarks>
internal sealed class ServiceWriteAdmission(ManagerContext manager, StateSnapshot state, Service next)
{
    private readonly Service? _old = state.Service(next.Id); // null for a creation
    private readonly bool _isCallerExempt = ServicePrivileges.IsExempt(manager.Caller);

    /// <returns>the changes, with the spec's restrictions set and with preconditions against races</returns>
    public ImmutableArray<Change> Admit(ImmutableArray<Change> changes)
    {
        changes = WithPrecondition(changes, AccountPrecondition());
        var callerRestrictions = _isCallerExempt
            ? HostRestrictions.None
            : AuthorRestrictions.Of(manager.Caller, Namespaces.FromStored(next.Namespace));
        // The spec keeps its earlier restrictions, except the one on volumes if the mounts are replaced. It also gets
        // the caller's, unless the write only scales the service.
        var specRestrictions = AuthorRestrictions.After(callerRestrictions, _old?.Spec, next.Spec);
        // Once access control is set up, even an exempt caller must not pass privileges on to other users' services.
        var skipsChecks = _isCallerExempt && state.Access is null;
        if (!skipsChecks && !CreatesUnprivilegedService())
        {
            RequireCallerPermissions(imposedByCaller: specRestrictions & callerRestrictions);
            var dependents = new DependentAdmission(manager, state, _old, next);
            changes = WithPrecondition(changes, dependents.Admit(callerRestrictions));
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

    /// <summary>The caller must hold the host and service account permissions of the old and the new spec.</summary>
    /// <param name="imposedByCaller">the new spec's restrictions for permissions that the caller lacks</param>
    private void RequireCallerPermissions(HostRestrictions imposedByCaller)
    {
        if (_old is not null)
            ServicePrivileges.RequireControl(manager, state, _old);
        ServicePrivileges.RequireControl(manager, state, next);
        // A new restriction could block a job's next run. Between runs a job has no live tasks, so check finished ones.
        if (_old is not null && !_old.Spec.Restrictions.HasFlag(imposedByCaller))
            ServicePrivileges.RequireControl(manager, state, _old, withFinishedTasks: true);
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

    /// <summary>Sets the spec in the service and in its new revision. A creation has the base version 0.</summary>
    private static ImmutableArray<Change> WithSpec(ImmutableArray<Change> changes, ServiceId id, ServiceSpec spec) =>
        ImmutableArray.CreateRange(changes, change => change.Value switch
        {
            Service service when service.Id == id => change with { Value = service with { Spec = spec } },
            ServiceRevision revision when revision.ServiceId == id && change.BaseVersion == 0 =>
                change with { Value = revision with { Spec = spec } },
            _ => change,
        });
}
