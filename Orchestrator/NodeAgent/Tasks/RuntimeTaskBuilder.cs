using Orchestrator.Core.Names;
using Orchestrator.Core.Options;
using Orchestrator.Core.Primitives.Templates;
using Orchestrator.Core.Templating;
using Orchestrator.NodeAgent.Networks;
using Orchestrator.NodeAgent.Pods;
using Orchestrator.NodeAgent.Runtime;
using Orchestrator.NodeAgent.StoredData;

namespace Orchestrator.NodeAgent.Tasks;

/// <summary>Turns an assignment into the runtime's spec of one container, and writes the files it mounts.</summary>
internal sealed class RuntimeTaskBuilder(AgentContext agent, Func<NodeDescription> node, TaskScratch scratch)
{
    /// <param name="task">the assignment as it applies to this container</param>
    /// <param name="podContainer">null for the main container</param>
    public RuntimeTask Build(Assignment task, PodContainer? podContainer)
    {
        var hasOwnAddress = LocalPorts.HasOverlayAddress(task);
        try
        {
            var context = TemplateContext.Of(task, node());
            var container = ResolveContainer(task, context);
            var uploaded = agent.Files.PrepareUploads(container, task.TaskId, podContainer?.Name ?? "");
            if (task.ServiceLabels.ContainsKey(OneOffLabels.Source)) // exec --new: the task only waits for commands
                (container, uploaded) = IdleProgram.Install(task.TaskId, container, uploaded, node(), agent.Files);
            return new RuntimeTask(
                task.TaskId, agent.Identity.Current.ClusterId, task.NodeId, task.ServiceId, task.ServiceName,
                task.TaskName, AllocatedResources.AddTo(container, task.Allocated))
            {
                Limits = CapToNode(task.Template.Resources?.Limits ?? new()),
                Tuning = ResourceTuning.Of(task.ServiceLabels, task.Template.Resources),
                HostPorts = hasOwnAddress ? [] : task.HostPorts,
                NetworkPorts = hasOwnAddress ? [.. task.HostPorts, .. task.IngressPorts] : [],
                Namespace = task.Namespace,
                NodeNetwork = task.NodeNetwork,
                Domain = IdentityOptions.DomainOf(task),
                Devices = AllocatedResources.DevicesOf(task.Allocated),
                LogDriver = task.Template.LogDriver,
                Shared = TaskSharing.SourcesOf(task),
                Privileges = PrivilegePolicy.Grant(agent, task),
                Files = agent.Files.Prepare(container, context, podContainer?.Name ?? ""),
                Uploaded = uploaded,
                Scratch = scratch.Plan(task, podContainer, context),
                RegistryAuth = task.RegistryAuth,
                Pull = task.Pull,
                OffersPeerImages = true, // other nodes may supply an image that cannot be pulled
                RequiredVolumes = task.RequiredVolumes,
                VolumeOwnerAt = task.KeepsImageVolumes && podContainer?.Kind != PodContainerKind.Init
                    ? path => VolumeOwnerAt(task, podContainer?.Name ?? "", path)
                    : null,
                StartGrace = task.StartGrace,
                Claims = [.. ClaimsOf(task, podContainer, container, context)],
                SystemTargets =
                [
                    .. task.Template.Container.Mounts
                        .Where(mount => task.Data.Find(mount) is { Content: MountContent.System })
                        .Select(mount => TemplateExpander.Expand(mount.Target, context)),
                ],
                HasDefaultClaims = !task.ServiceLabels.ContainsKey(ServiceOptions.SingleWriter.Label)
                    && !task.ServiceLabels.ContainsKey(OneOffLabels.Source),
            };
        }
        catch (TemplateException e)
        {
            throw RuntimeException.Rejected($"template: {e.Message}", e);
        }
    }

    /// <summary>Only the managers know whether a stated volume has a database's data.</summary>
    private static ImageVolumeOwner? VolumeOwnerAt(Assignment task, string container, string path) =>
        task.KeepsImageVolumeAt(container, path) || ImageVolumes.MountAt(task.Template.Container, path) is not null
            ? new() { Service = task.ServiceName, Slot = task.Slot, Container = container, Path = path }
            : null;

    private static IEnumerable<WriterClaim> ClaimsOf(
        Assignment task, PodContainer? podContainer, ContainerSpec container, TemplateContext context)
    {
        if (task.Claims is not { } claims)
            return SavedAssignments.DefaultClaimsOf(container);
        return claims.Where(claim => claim.IsDeclared || claim.Container == (podContainer?.Name ?? ""))
            .Select(claim => claim with
            {
                Target = TemplateExpander.Expand(claim.Target, context),
                Path = TemplateExpander.Expand(claim.Path, context),
            });
    }

    private ContainerSpec ResolveContainer(Assignment task, TemplateContext context)
    {
        var container = TemplateExpander.Expand(task.Template.Container, context);
        container = container with { Mounts = container.Mounts.RemoveAll(PodFeatures.IsScratch) };
        container = ContainerSetup.Apply(TaskIsolation.Apply(task, container), context, agent.Files);
        if (container.OomScoreAdj == 0)
            container = container with { OomScoreAdj = OomScoreOf(task) };
        if (agent.Sockets is { } sockets)
            container = sockets.Redirect(container, task);
        return container;
    }

    /// <summary>Docker rejects a CPU limit above the host's CPU count. Lowering it to that count is harmless.</summary>
    private ResourceLimits CapToNode(ResourceLimits limits) =>
        node().Resources.NanoCpus is > 0 and var cpus && limits.NanoCpus > cpus
            ? limits with { NanoCpus = cpus }
            : limits;

    private long OomScoreOf(Assignment task) => OomScores.Of(
        task.Template.Resources?.Reservations?.MemoryBytes ?? 0, node().Resources.MemoryBytes, agent.CanLowerOomScore);
}
