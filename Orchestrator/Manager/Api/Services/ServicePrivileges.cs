using Orchestrator.Control.Access;
using Orchestrator.Control.Store;
using Orchestrator.Core.Access;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Api.Access;

namespace Orchestrator.Manager.Api.Services;

/// <summary>Prevents privilege escalation. To control a service (change it or exec into it), a caller must hold the
/// host permissions that the service needs, such as for bind mounts, and those of its service account.</summary>
/// <remarks>The checks extend to linked services: a dependent uses the volumes or network of its dependency, as with
/// Docker's <c>--volumes-from</c> or <c>--network container:</c>. A spec also stores restrictions, such as "no host
/// volumes", for permissions that its author lacked. The scheduler and agents enforce them on new tasks.</remarks>
internal static class ServicePrivileges
{
    /// <summary>Skips these checks. Only the administrator and deploy webhooks have this permission. A webhook's
    /// creator was already checked, and a webhook changes only the image version.</summary>
    private static readonly Permission SkipChecks = new(Verb.Update, "service-image");

    /// <summary>Called for every transaction of the API, on each attempt.</summary>
    /// <returns>the changes, with the specs' restrictions set and with preconditions against races</returns>
    public static ImmutableArray<Change> Admit(
        ManagerContext manager, StateSnapshot state, ImmutableArray<Change> changes)
    {
        var admitted = changes;
        foreach (var change in changes)
            switch (change)
            {
                case { Value: Service next }:
                    admitted = AdmitWrite(manager, state, next, admitted);
                    break;
                case { Kind: ChangeKind.Delete, Table: Table.Services }:
                    RequireControl(manager, state, state.Services[change.Key]);
                    break;
                case { Value: DeployWebhook webhook, BaseVersion: 0 }: // BaseVersion is 0 for a creation
                    RequireControl(manager, state, state.Service(webhook.ServiceId)!, withFinishedTasks: true);
                    break;
                case { Value: SwarmNetwork network, BaseVersion: 0 } when HostPermissions.Of(network.Spec) is { } need:
                    manager.Require(need.Permission, $"it is needed to create {need.Setting}");
                    break;
            }

        return admitted;
    }

    /// <summary>Authorizes a dry run like the write. Skips unchanged services, which clients do not send.</summary>
    public static void Preview(ManagerContext manager, StateSnapshot state, IEnumerable<Change> changes)
    {
        foreach (var next in changes.Select(change => change.Value).OfType<Service>())
            if (state.Service(next.Id) is not { } old || SpecDifferences.Between(state, old.Spec, next.Spec).Count > 0)
                AdmitWrite(manager, state, next, []);
    }

    /// <summary>Called before exec, copy and port forwarding.</summary>
    public static void RequireTaskAccess(ManagerContext manager, StateSnapshot state, ServiceTask task)
    {
        if (manager.Caller.Has(SkipChecks))
            return;
        // The task may have ended, or may outlive its service.
        var owner = new Service { Id = task.ServiceId, Spec = state.SpecOf(task), TemplateRevision = task.Revision };
        RequireControl(manager, state, owner);
        var nodeAccess = TransitiveAccess.HostAccessOnNode(state, task); // known only once the task has a node
        Require(manager.Caller, owner.Spec, nodeAccess, $"service {owner.Spec.Name}");
        if (state.Service(task.ServiceId) is { } service)
            RequireControl(manager, state, service);
    }

    /// <summary>Authorizes a write, stores its restrictions, and adds version preconditions.</summary>
    private static ImmutableArray<Change> AdmitWrite(
        ManagerContext manager, StateSnapshot state, Service next, ImmutableArray<Change> changes)
    {
        var old = state.Service(next.Id);
        changes = WithPrecondition(changes, AccountPrecondition(state, old, next));
        var skipsChecks = manager.Caller.Has(SkipChecks);
        var callerRestrictions =
            skipsChecks ? 0 : AuthorRestrictions.Of(manager.Caller, Namespaces.FromStored(next.Namespace));
        // The spec keeps its earlier restrictions, except the one on volumes if the mounts are replaced. It also gets
        // the caller's, unless the write only scales the service.
        var specRestrictions = AuthorRestrictions.After(callerRestrictions, old?.Spec, next.Spec);
        // With access control set up, CheckDependents applies even to a caller that skips the permission checks.
        var isCallerChecked = !skipsChecks || state.Access is not null;
        if (isCallerChecked && (old is not null || !IsUnprivileged(state, next, manager.TlsPort)))
        {
            if (old is not null)
                RequireControl(manager, state, old);
            RequireControl(manager, state, next);
            // A new restriction could block an idle job's next run. Only the job's finished tasks show what it needs.
            var addsRestriction = old?.Spec.Restrictions.HasFlag(specRestrictions & callerRestrictions) == false;
            if (addsRestriction)
                RequireControl(manager, state, old!, withFinishedTasks: true);
            changes = WithPrecondition(changes, CheckDependents(manager, state, old, next, callerRestrictions));
        }
        return specRestrictions == next.Spec.Restrictions
            ? changes
            : WithSpec(changes, next.Id, next.Spec with { Restrictions = specRestrictions });
    }

    private static ImmutableArray<Change> WithPrecondition(ImmutableArray<Change> changes, Change? precondition) =>
        precondition is { } added && !changes.Any(change => change.Table == added.Table && change.Key == added.Key)
            ? changes.Add(added)
            : changes;

    /// <summary>Rejects a write whose new privileges an untrusted dependent would inherit.</summary>
    /// <remarks>Two writes can race: one adds privileges to a service, and the other adds a restricted dependent to it.
    /// Neither sees the other. So both include a no-op update of the access settings, and one must retry.</remarks>
    /// <returns>that update; null if the write is of neither kind, or without access control</returns>
    private static Change? CheckDependents(
        ManagerContext manager, StateSnapshot state, Service? old, Service next, HostRestrictions callerRestrictions)
    {
        if (state.Access is not { } access)
            return null;
        var gainsAccess = GainsAccess(state, old, next, manager.TlsPort);
        if (gainsAccess)
            RequireTrustedDependents(manager.Caller, state, next);
        return gainsAccess || (callerRestrictions != HostRestrictions.None && AddsRestrictedLink(old, next))
            ? Change.Update(access)
            : null;
    }

    /// <returns>a precondition that the service account stays unchanged; null without an account</returns>
    private static Change? AccountPrecondition(StateSnapshot state, Service? old, Service next)
    {
        if (ServiceOptions.ServiceAccount.Of(next.Spec) is not { Length: > 0 } name)
            return null;
        if (state.AccountOf(next.Spec) is { } account)
            return Change.Precondition(account);
        if (old is null || ServiceOptions.ServiceAccount.Of(old.Spec) != name)
            throw ApiException.Bad($"label {ServiceOptions.ServiceAccount.Label}: service account {name} does not "
                + $"exist: create it with swarmnet service-account create{Namespaces.Flag(next.Namespace)}");
        return null;
    }

    /// <summary>Fast path: most new services need no permission, and have no dependency or dependent.</summary>
    private static bool IsUnprivileged(StateSnapshot state, Service created, int? apiPort) =>
        ServiceOptions.ServiceAccount.Of(created.Spec).Length == 0 && Dependencies.Of(created.Spec).IsEmpty
        && !state.IndexEntries.StartingWith(IndexKey.OnSharedService(created.Namespace, created.Spec.Name)).Any()
        && !HostPermissions.Of(created.Spec, state, apiPort).Any();

    /// <summary>For a restricted caller: whether a dependency is new, or the dependent is newly restricted.</summary>
    private static bool AddsRestrictedLink(Service? old, Service next) => Dependencies.Of(next.Spec).Any(link =>
        old is null || old.Spec.Restrictions == HostRestrictions.None || !Dependencies.Of(old.Spec).Contains(link));

    private static ImmutableArray<Change> WithSpec(ImmutableArray<Change> changes, ServiceId id, ServiceSpec spec) =>
        ImmutableArray.CreateRange(changes, change => change.Value switch
        {
            Service service when service.Id == id => change with { Value = service with { Spec = spec } },
            ServiceRevision revision when revision.ServiceId == id && change.BaseVersion == 0 =>
                change with { Value = revision with { Spec = spec } },
            _ => change,
        });

    /// <summary>Requires the permissions of the service and of all linked services. Links count in both directions,
    /// because a dependency controls the files and traffic of its dependents.</summary>
    public static void RequireControl(
        ManagerContext manager, StateSnapshot state, Service service, bool withFinishedTasks = false)
    {
        var caller = manager.Caller;
        if (caller.Has(SkipChecks))
            return;
        var group = TransitiveAccess.TransitiveClosure(service, linked => TransitiveAccess
            .SharedServicesOf(state, linked) // its dependencies
            .Concat(TransitiveAccess.DependentServicesOf(state, linked)));
        foreach (var linked in group)
        {
            var subject = $"service {linked.Spec.Name}"
                + (linked.Id == service.Id ? "" : $", which shares a network or volumes with {service.Spec.Name},");
            foreach (var spec in TransitiveAccess.SpecsInUse(state, linked))
            {
                var owner = ReferenceEquals(spec, linked.Spec) ? subject : $"an older revision of {subject}";
                Require(caller, spec, HostPermissions.Of(spec, state, manager.TlsPort), owner);
                if (state.AccountOf(spec) is { } account)
                    RoleBindings.RequireCallerHas(
                        caller, state, account.Bindings, $"{owner} has the service account {account.Name}");
            }

            foreach (var task in state.TasksOf(linked.Id).Values)
                if (withFinishedTasks || !task.Status.State.IsTerminal())
                    Require(caller, linked.Spec, TransitiveAccess.HostAccessOnNode(state, task), subject);
        }
    }

    private static void Require(Caller caller, ServiceSpec spec, IEnumerable<HostPermission> needs, string subject)
    {
        var ns = Namespaces.FromStored(spec.Namespace);
        foreach (var need in needs)
            if (!caller.Has(need.Permission, ns))
                throw ApiException.Forbidden(
                    $"{caller.DenialMessage(need.Permission, ns)}: {subject} has {need.Setting}");
    }

    private static bool GainsAccess(StateSnapshot state, Service? old, Service next, int? apiPort)
    {
        return AccessOf(next).Except(old is null ? [] : AccessOf(old), StringComparer.Ordinal).Any();

        IEnumerable<string> AccessOf(Service service) =>
            from linked in TransitiveAccess.TransitiveClosure(
                service, dependent => TransitiveAccess.SharedServicesOf(state, dependent))
            from access in HostPermissions.Of(linked.Spec, state, apiPort).Select(need => need.Kind)
                .Append(state.AccountOf(linked.Spec)?.Id ?? "")
            where access.Length > 0
            select access;
    }

    /// <summary>A dependent is untrusted if it has restrictions, unless the caller wrote all its revisions.</summary>
    private static void RequireTrustedDependents(Caller caller, StateSnapshot state, Service service)
    {
        var dependents = TransitiveAccess.TransitiveClosure(
            service, linked => TransitiveAccess.DependentServicesOf(state, linked)).Skip(1); // skips the service itself
        foreach (var dependent in dependents)
            if (TransitiveAccess.SpecsInUse(state, dependent).Any(spec => spec.Restrictions != HostRestrictions.None)
                && (ulong)state.RevisionsOf(dependent.Id).Count(stored => stored.Author == caller.Name)
                    != dependent.Revision)
                throw ApiException.Conflict($"service {dependent.Spec.Name} shares the network or volumes of "
                    + $"{service.Spec.Name} and would gain its host access or service account, but a user without host "
                    + $"permissions wrote it: remove {dependent.Spec.Name} first");
    }
}
