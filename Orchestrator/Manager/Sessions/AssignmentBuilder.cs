using Orchestrator.Control.Access;
using Orchestrator.Control.Gateway;
using Orchestrator.Control.Images;
using Orchestrator.Control.Jobs;
using Orchestrator.Control.Services;
using Orchestrator.Control.Stacks;
using Orchestrator.Control.Upgrades;
using Orchestrator.Control.Volumes;
using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Manager.Sessions.Networks;
using Orchestrator.Manager.Sessions.Volumes;

namespace Orchestrator.Manager.Sessions;

/// <summary>Builds a task's assignment: everything that the agent on its node needs to run it. Pure.</summary>
internal static class AssignmentBuilder
{
    public static Assignment Of(ServiceTask task, TaskState desired, StateSnapshot state) =>
        AssignedVolumes.AddTo(WithoutVolumes(task, state), task, state) with { Desired = desired };

    private static Assignment WithoutVolumes(ServiceTask task, StateSnapshot state)
    {
        var (spec, node) = (state.SpecOf(task), task.NodeId!.Value);
        // Settings outside the template come from the current service, also for tasks of older revisions.
        var service = state.Service(task.ServiceId);
        var ports = spec.Endpoint?.Ports ?? [];
        return new Assignment
        {
            TaskId = task.Id,
            ServiceId = task.ServiceId,
            ServiceName = spec.Name,
            Namespace = spec.Namespace,
            // The label makes an agent keep the task idle.
            ServiceLabels = DetachedJobs.IsDetached(spec)
                ? spec.Labels.Remove(OneOffLabels.Source)
                : ExclusiveServices.RequestedLabels(spec),
            InPlaceRestart = InPlaceRestarts.PolicyOf(state, task),
            Slot = task.Slot,
            Restrictions = spec.Restrictions | (service?.Spec.Restrictions ?? HostRestrictions.None),
            NodeId = node,
            NodeAddress = state.Node(node)?.Status.Address ?? "",
            Suspension = task.Suspension,
            StartsAfter = task.StartsAfter,
            StoredStatus = task.Status,
            Template = spec.Template with
            {
                Container = spec.Template.Container with
                {
                    StopGracePeriod = state.StopGraceOf(task.ServiceId),
                    Health = DefaultStartPeriod.HealthCheckOf(state, task) ?? DefaultHealthCheck(state, service),
                },
            },
            HostPorts =
            [
                .. ports.Where(port => port.Mode == PublishMode.Host && !IsAllocatedByScheduler(port, task)),
                .. task.Allocation?.Ports ?? [],
            ],
            Allocated = task.Allocation?.Generic ?? [], // generic resources, such as GPUs
            Shared = task.Allocation?.Shared ?? [], // the tasks whose network or volumes this task shares
            RegistryAuth = NeedsNoPull(task) || service is null
                ? ""
                : PullCredentials.For(state, service, spec.Template.AllImages()),
            Pull = service is null ? PullPolicy.Always : ServiceOptions.Pull.Of(service.Spec),
            OffersPeerImages = true,
            Networks = AssignedNetworks.Of(task, spec, state),
            NodeNetwork = spec.Template.Networks.FirstOrDefault(joined => NodeNetworks.Has(joined.Network))?.Network
                ?? "",
            IngressPorts = [.. ports.Where(port => port.Mode == PublishMode.Ingress)],
            PortDetection = PeerPorts.AppliesTo(state, task)
                || (task.Addresses.IsEmpty && PredecessorPorts.AreNeededForHostPorts(spec))
                    ? PortDetection.Observed
                    : PortDetectionInputs.ModeOf(state, task),
            PredecessorPorts = PredecessorPorts.AwaitedBy(task),
            DomainTarget = PortDetectionInputs.TargetOf(state, task),
            PeerPorts = PeerPorts.Of(state, task),
            MinReady = MinReadyPeriods.Of(state, task),
            HasFallback = service is not null && MinReadyPeriods.UsesFallbacks(service), // old tasks stay up
            Claims = spec.Labels.ContainsKey(OneOffLabels.Source) ? [] : WriterClaims.Of(state, task),
            MustListen = task.IsIsolated, // isolated while a dump is restored, which needs the database to listen
            HttpPorts = service?.TemplateRevision == task.Revision ? TargetPorts.Expected(state, service) : [],
            StableHostname = StableHostnames.Of(spec, task),
            StartGrace = StartGraces.Of(state, task),
            KeepsImageVolumes = KeptVolumes.ApplyTo(state, task),
            ReportsStatedVolumes = state.AllowsNewFields(),
            SentData = EffectiveValues.AllOf(state, task),
            RestrictsSockets = spec.HasSafeDefaults,
            BlocksMetadata = MetadataAccess.IsBlocked(state, task),
        };
    }

    /// <summary>A port range, or port 0 of a task with addresses. The task's allocation has the numbers.</summary>
    private static bool IsAllocatedByScheduler(PortConfig port, ServiceTask task) =>
        port.PublishedEnd != 0 || (port.Published == 0 && !task.Addresses.IsEmpty);

    /// <summary>The task has its container or no longer needs one, so it needs no registry credentials.</summary>
    private static bool NeedsNoPull(ServiceTask task) =>
        task.Status.State >= TaskState.Ready || task.Desired >= TaskState.Shutdown;

    /// <summary>A migration often shares its image with a server, whose HEALTHCHECK would kill it halfway.</summary>
    private static HealthCheck? DefaultHealthCheck(StateSnapshot state, Service? service) =>
        service is not null && OneShots.RunsToCompletion(service.Spec) && OneShots.IsMigration(state, service)
            ? new() { Test = ["NONE"] }
            : null;
}
