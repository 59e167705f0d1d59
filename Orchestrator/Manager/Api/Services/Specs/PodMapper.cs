using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.Services.Specs;

internal static class PodMapper
{
    public static PodSpec? FromDto(PodDto? dto) =>
        dto?.Containers is { Count: > 0 } ? new PodSpec { Containers = Wire.List(dto.Containers, FromDto) } : null;

    public static PodDto? ToDto(PodSpec? pod) =>
        pod is null ? null : new PodDto { Containers = Wire.ListOrNull(pod.Containers, ToDto) };

    /// <summary>One entry for each container of the pod; a container without a report is waiting.</summary>
    public static IReadOnlyList<PodContainerStatusDto>? Statuses(
        PodSpec? pod, ImmutableArray<PodContainerStatus> reported) =>
        pod is null ? null : Wire.ListOrNull(pod.Containers, spec => Status(
            spec, reported.FirstOrDefault(status => status.Name == spec.Name) ?? new() { Name = spec.Name }));

    public static ApiException ForContainer(string container, ApiException error) =>
        new(error.Status, $"container {container}: {error.Message}", error.Code);

    private static PodContainer FromDto(PodContainerDto dto)
    {
        if (string.IsNullOrEmpty(dto.Name))
            throw ApiException.Bad("TaskTemplate.Pod.Containers: a container has no Name");
        try
        {
            return new PodContainer
            {
                Name = dto.Name,
                Kind = dto.Kind switch
                {
                    PodContainerDto.Init => PodContainerKind.Init,
                    PodContainerDto.Sidecar => PodContainerKind.Sidecar,
                    _ => throw ApiException.Bad($"Kind: unknown value '{dto.Kind}', expected one of init, sidecar"),
                },
                Container = ContainerSpecMapper.FromDto(
                    dto.ContainerSpec ?? throw ApiException.Bad("ContainerSpec is required")),
                Resources = dto.Resources is { } resources ? ResourceMapper.FromDto(resources) : null,
                Options = Wire.Strings(dto.Options),
            };
        }
        catch (ApiException error)
        {
            throw ForContainer(dto.Name, error);
        }
    }

    private static PodContainerDto ToDto(PodContainer container) => new()
    {
        Name = container.Name,
        Kind = Wire.Name(container.Kind),
        ContainerSpec = ContainerSpecMapper.ToDto(container.Container),
        Resources = container.Resources is { } resources ? ResourceMapper.ToDto(resources) : null,
        Options = Wire.OrNull(container.Options),
    };

    private static PodContainerStatusDto Status(PodContainer container, PodContainerStatus status) => new()
    {
        Name = container.Name,
        Kind = Wire.Name(container.Kind),
        State = Wire.Name(status.State),
        ContainerId = Wire.OrNull(status.ContainerId),
        ExitCode = status.ExitCode,
        Restarts = status.Restarts,
        Ready = status.IsReady,
    };
}
