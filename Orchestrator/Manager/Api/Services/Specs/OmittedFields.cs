using System.Text.Json;
using Orchestrator.Contracts;

namespace Orchestrator.Manager.Api.Services.Specs;

/// <summary>Restores the fields that Docker's clients do not know, and therefore omit from every update.</summary>
/// <remarks>These are the pod's further containers, the address and range of an otherwise unchanged host port, and
/// whether an otherwise unchanged secret or config is pinned to its version.</remarks>
internal static class OmittedFields
{
    public static void Restore(ServiceSpecDto sent, ServiceSpec stored)
    {
        RestorePorts(sent, stored);
        var (container, known) = (sent.TaskTemplate?.ContainerSpec, stored.Template.Container);
        RestorePins(container?.Secrets, known.Secrets);
        RestorePins(container?.Configs, known.Configs);
        RestorePrivileges(container?.Privileges, known);
        RestorePod(sent.TaskTemplate, stored.Template);
    }

    /// <summary>A client removes the pod by sending an empty one.</summary>
    private static void RestorePod(TaskSpecDto? sent, TaskTemplate stored)
    {
        if (sent is null)
            return;
        foreach (var container in (sent.Pod?.Containers ?? []).OfType<PodContainerDto>())
            if (stored.PodContainer(container.Name)?.Container is { } known)
            {
                RestorePins(container.ContainerSpec?.Secrets, known.Secrets);
                RestorePins(container.ContainerSpec?.Configs, known.Configs);
            }

        sent.Pod ??= PodMapper.Write(stored.Pod);
    }

    /// <summary>Clients before API 1.44 omit the newer privileges. They are recognized by an explicit null
    /// CredentialSpec, which they always send.</summary>
    private static void RestorePrivileges(PrivilegesDto? sent, ContainerSpec stored)
    {
        if (sent is not { CredentialSpec.ValueKind: JsonValueKind.Null, NoNewPrivileges: null }
            || PrivilegesMapper.Write(stored) is not { } known)
            return;
        sent.NoNewPrivileges = known.NoNewPrivileges;
        sent.Seccomp ??= known.Seccomp;
        sent.AppArmor ??= known.AppArmor;
    }

    private static void RestorePorts(ServiceSpecDto sent, ServiceSpec stored)
    {
        var known = (stored.Endpoint?.Ports ?? []).Where(port => port.Mode == PublishMode.Host)
            .Select(ServiceSpecMapper.Port).ToList();
        foreach (var port in (sent.EndpointSpec?.Ports ?? []).OfType<PortConfigDto>())
            if (known.Find(old => IsSame(old, port)) is { } previous)
            {
                known.Remove(previous);
                port.HostIp ??= previous.HostIp;
                port.PublishedPortEnd ??= previous.PublishedPortEnd;
            }
    }

    private static bool IsSame(PortConfigDto old, PortConfigDto port) =>
        (old.PublishMode, old.Protocol, old.TargetPort, old.PublishedPort)
        == (port.PublishMode, port.Protocol ?? old.Protocol, port.TargetPort, port.PublishedPort);

    private static void RestorePins(IReadOnlyList<INamedFile>? sent, ImmutableArray<FileReference> stored)
    {
        foreach (var file in (sent ?? []).OfType<INamedFile>().Where(file => file.Follow is null))
            if (stored.Any(old => old.IsPinned && old.Id.Value == file.Id && old.Target == file.File?.Name))
                file.Follow = false;
    }
}
