using Orchestrator.Control.Access;
using Orchestrator.Core.Access;
using Orchestrator.Manager.Api.Access;

namespace Orchestrator.Manager.Api.Services;

/// <summary>Prevents privilege escalation. To control a service (change it or exec into it), a caller must hold the
/// host permissions that the service needs, such as for bind mounts, and those of its service account.</summary>
/// <remarks>The checks extend to linked services: a dependent uses the volumes or network of its dependency, as with
/// Docker's <c>--volumes-from</c> or <c>--network container:</c>.</remarks>
internal static class ServicePrivileges
{
    private static readonly Permission UpdateServiceImage = new(Verb.Update, "service-image");

    /// <summary>The administrator and deploy webhooks skip these checks, and only they have this permission. A
    /// webhook's creator was already checked, and a webhook changes only the image version.</summary>
    public static bool IsExempt(Caller caller) => caller.Has(UpdateServiceImage);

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
                    admitted = new ServiceWriteAdmission(manager, state, next).Admit(admitted);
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
                new ServiceWriteAdmission(manager, state, next).Admit([]);
    }

    /// <summary>Called before exec, copy and port forwarding.</summary>
    public static void RequireTaskAccess(ManagerContext manager, StateSnapshot state, ServiceTask task)
    {
        if (IsExempt(manager.Caller))
            return;
        // The task may have ended, or may outlive its service. So its own spec is checked, and then the current one.
        var owner = new Service { Id = task.ServiceId, Spec = state.SpecOf(task), TemplateRevision = task.Revision };
        RequireControl(manager, state, owner);
        var nodeAccess = TransitiveAccess.HostAccessOnNode(state, task); // known only once the task has a node
        Require(manager.Caller, owner.Spec, nodeAccess, $"service {owner.Spec.Name}");
        if (state.Service(task.ServiceId) is { } service)
            RequireControl(manager, state, service);
    }

    /// <summary>Requires the permissions of the service and of all linked services. Links count in both directions,
    /// because a dependency controls the files and traffic of its dependents.</summary>
    public static void RequireControl(
        ManagerContext manager, StateSnapshot state, Service service, bool withFinishedTasks = false)
    {
        if (IsExempt(manager.Caller))
            return;
        foreach (var linked in TransitiveAccess.TransitiveClosure(service, DependenciesAndDependents))
        {
            var subject = $"service {linked.Spec.Name}"
                + (linked.Id == service.Id ? "" : $", which shares a network or volumes with {service.Spec.Name},");
            foreach (var spec in TransitiveAccess.SpecsInUse(state, linked))
            {
                var owner = ReferenceEquals(spec, linked.Spec) ? subject : $"an older revision of {subject}";
                RequireSpecPermissions(manager, state, spec, owner);
            }
            foreach (var task in state.TasksOf(linked.Id).Values)
                if (withFinishedTasks || !task.Status.State.IsTerminal())
                    Require(manager.Caller, linked.Spec, TransitiveAccess.HostAccessOnNode(state, task), subject);
        }

        IEnumerable<Service> DependenciesAndDependents(Service other) =>
            TransitiveAccess.SharedServicesOf(state, other).Concat(TransitiveAccess.DependentServicesOf(state, other));
    }

    /// <returns>the message of <see cref="RequireControl"/>; null if the caller may control the service</returns>
    public static string? DenialOf(ManagerContext manager, StateSnapshot state, Service service)
    {
        try
        {
            RequireControl(manager, state, service);
            return null;
        }
        catch (ApiException e)
        {
            return e.Message;
        }
    }

    private static void RequireSpecPermissions(
        ManagerContext manager, StateSnapshot state, ServiceSpec spec, string subject)
    {
        Require(manager.Caller, spec, HostPermissions.Of(spec, state, manager.TlsPort), subject);
        if (state.AccountOf(spec) is { } account)
            RoleBindings.RequireCallerHas(
                manager.Caller, state, account.Bindings, $"{subject} has the service account {account.Name}");
    }

    private static void Require(Caller caller, ServiceSpec spec, IEnumerable<HostPermission> needs, string subject)
    {
        var ns = Namespaces.FromStored(spec.Namespace);
        foreach (var need in needs)
            if (!caller.Has(need.Permission, ns))
                throw ApiException.Forbidden(
                    $"{caller.DenialMessage(need.Permission, ns)}: {subject} has {need.Setting}");
    }
}
