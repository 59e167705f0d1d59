using System.Text.Json;

namespace Orchestrator.Manager.Api.Services.Specs;

/// <summary>Restores the fields that Docker's clients do not know, and therefore omit from every update.</summary>
/// <remarks>These are init containers and sidecars, the address and range of an otherwise unchanged host port, and
/// whether an otherwise unchanged secret or config is pinned to its version.</remarks>
internal static class OmittedFields
{
    public static void Restore(ServiceSpecDto sent, ServiceSpec stored)
    {
        RestorePorts(sent, stored);
        var (container, existing) = (sent.TaskTemplate?.ContainerSpec, stored.Template.Container);
        RestoreVersionPins(container?.Secrets, existing.Secrets);
        RestoreVersionPins(container?.Configs, existing.Configs);
        RestorePrivileges(container?.Privileges, existing);
        RestorePod(sent.TaskTemplate, stored.Template);
    }

    /// <summary>Copies the parts that <see cref="Restore"/> changes. A list may contain null.</summary>
    public static ServiceSpecDto CopyOf(ServiceSpecDto sent)
    {
        var copy = sent with { };
        if (sent.EndpointSpec is { } endpoint)
            copy.EndpointSpec = endpoint with { Ports = Each(endpoint.Ports, port => port with { }) };
        if (sent.TaskTemplate is { } task)
            copy.TaskTemplate = task with { ContainerSpec = Container(task.ContainerSpec) };
        if (sent.TaskTemplate?.Pod is { } pod)
            copy.TaskTemplate!.Pod = pod with
            {
                Containers = Each(pod.Containers, item => item with { ContainerSpec = Container(item.ContainerSpec) }),
            };
        return copy;

        static ContainerSpecDto? Container(ContainerSpecDto? container) => container is null ? null : container with
        {
            Secrets = Each(container.Secrets, secret => secret with { }),
            Configs = Each(container.Configs, config => config with { }),
            Privileges = container.Privileges is { } privileges ? privileges with { } : null,
        };

        static List<T>? Each<T>(IReadOnlyList<T>? list, Func<T, T> copyOf) =>
            list?.Select(item => item is null ? item : copyOf(item)).ToList();
    }

    /// <summary>An omitted pod is kept. To remove init containers and sidecars, a client sends an empty pod.</summary>
    private static void RestorePod(TaskSpecDto? sent, TaskTemplate stored)
    {
        if (sent is null)
            return;
        foreach (var container in (sent.Pod?.Containers ?? []).OfType<PodContainerDto>())
            if (stored.PodContainer(container.Name)?.Container is { } existing)
            {
                RestoreVersionPins(container.ContainerSpec?.Secrets, existing.Secrets);
                RestoreVersionPins(container.ContainerSpec?.Configs, existing.Configs);
            }

        sent.Pod ??= PodMapper.ToDto(stored.Pod);
    }

    /// <summary>Clients before API 1.44 omit the newer privileges. They are recognized by an explicit null
    /// CredentialSpec, which they always send.</summary>
    private static void RestorePrivileges(PrivilegesDto? sent, ContainerSpec stored)
    {
        if (sent is not { CredentialSpec.ValueKind: JsonValueKind.Null, NoNewPrivileges: null }
            || PrivilegesMapper.ToDto(stored) is not { } existing)
            return;
        sent.NoNewPrivileges = existing.NoNewPrivileges;
        sent.Seccomp ??= existing.Seccomp;
        sent.AppArmor ??= existing.AppArmor;
    }

    private static void RestorePorts(ServiceSpecDto sent, ServiceSpec stored)
    {
        var storedPorts = (stored.Endpoint?.Ports ?? []).Where(port => port.Mode == PublishMode.Host)
            .Select(ServiceSpecMapper.Port).ToList();
        foreach (var port in (sent.EndpointSpec?.Ports ?? []).OfType<PortConfigDto>())
            if (storedPorts.Find(old => IsSame(old, port)) is { } previous)
            {
                storedPorts.Remove(previous);
                port.HostIp ??= previous.HostIp;
                port.PublishedPortEnd ??= previous.PublishedPortEnd;
            }
    }

    private static bool IsSame(PortConfigDto old, PortConfigDto port) =>
        (old.PublishMode, old.Protocol, old.TargetPort, old.PublishedPort)
        == (port.PublishMode, port.Protocol ?? old.Protocol, port.TargetPort, port.PublishedPort);

    private static void RestoreVersionPins(IReadOnlyList<INamedFile>? sent, ImmutableArray<FileReference> stored)
    {
        foreach (var file in (sent ?? []).OfType<INamedFile>().Where(file => file.Follow is null))
            if (stored.Any(old => old.IsPinned && old.Id.Value == file.Id && old.Target == file.File?.Name))
                file.Follow = false;
    }
}
