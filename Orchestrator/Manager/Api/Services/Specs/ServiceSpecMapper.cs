using System.Net;
using Orchestrator.Core.Transport;
using Orchestrator.Manager.Api.Common;

namespace Orchestrator.Manager.Api.Services.Specs;

/// <summary>Maps service specs to and from DTOs. A round trip preserves all values, including absent ones.</summary>
internal static class ServiceSpecMapper
{
    /// <exception cref="ApiException">a value is invalid or requests an unsupported feature</exception>
    public static ServiceSpec FromDto(ServiceSpecDto dto)
    {
        var template = TaskTemplateMapper.FromDto(dto.TaskTemplate ?? new TaskSpecDto());
        return new ServiceSpec
        {
            Name = dto.Name ?? "",
            Labels = Wire.Strings(dto.Labels),
            Template = template.Networks.IsEmpty
                ? template with { Networks = TaskTemplateMapper.Networks(dto.Networks) }
                : template,
            Mode = Mode(dto.Mode ?? new ServiceModeDto()),
            Update = Policy(dto.UpdateConfig, nameof(dto.UpdateConfig)),
            Rollback = Policy(dto.RollbackConfig, nameof(dto.RollbackConfig)),
            Endpoint = dto.EndpointSpec is { } endpoint ? Endpoint(endpoint) : null,
        };
    }

    public static ServiceSpecDto ToDto(ServiceSpec spec) => new()
    {
        Name = Wire.OrNull(spec.Name),
        Labels = spec.Labels,
        TaskTemplate = TaskTemplateMapper.ToDto(spec.Template),
        Mode = Mode(spec.Mode),
        UpdateConfig = spec.Update is { } update ? Policy(update) : null,
        RollbackConfig = spec.Rollback is { } rollback ? Policy(rollback) : null,
        EndpointSpec = spec.Endpoint is { } endpoint ? Endpoint(endpoint) : null,
    };

    public static EndpointSpecDto Endpoint(EndpointSpec endpoint) => new()
    {
        Mode = endpoint.Mode is { } mode ? ApiEnums.Of(mode) : null,
        Ports = Wire.ListOrNull(endpoint.Ports, Port),
    };

    public static PortConfigDto Port(PortConfig port) => new()
    {
        Name = Wire.OrNull(port.Name),
        Protocol = Wire.Name(port.Protocol),
        TargetPort = port.Target,
        PublishedPort = port.Published,
        PublishMode = Wire.Name(port.Mode),
        PublishedPortEnd = port.PublishedEnd == 0 ? null : port.PublishedEnd,
        HostIp = Wire.OrNull(port.HostIp),
    };

    private static EndpointSpec Endpoint(EndpointSpecDto dto) => new()
    {
        Mode = ApiEnums.Parse<EndpointMode>(dto.Mode, "EndpointSpec.Mode", ApiEnums.Of) ?? EndpointMode.VirtualIp,
        Ports = Wire.List(dto.Ports, Port),
    };

    private static PortConfig Port(PortConfigDto dto) => new()
    {
        Name = dto.Name ?? "",
        Protocol = ApiEnums.ProtocolOf(dto.Protocol, "EndpointSpec.Ports.Protocol"),
        Target = dto.TargetPort,
        Published = dto.PublishedPort,
        Mode = ApiEnums.PublishModeOf(dto.PublishMode, "EndpointSpec.Ports.PublishMode"),
        PublishedEnd = dto.PublishedPortEnd ?? 0,
        HostIp = AddressOf(dto.HostIp),
    };

    /// <summary>Normalizes the address. Every form of the wildcard address becomes the empty string.</summary>
    private static string AddressOf(string? text)
    {
        if (!IPAddress.TryParse(text, out var address))
            return text ?? "";
        address = ClientAddress.Unmap(address);
        return address.IsWildcard() ? "" : address.ToString();
    }

    private static ServiceMode Mode(ServiceModeDto dto)
    {
        var kinds = new object?[] { dto.Replicated, dto.Global, dto.ReplicatedJob, dto.GlobalJob };
        if (kinds.Count(kind => kind is not null) > 1)
            throw ApiException.Bad("must specify only one service mode");
        if (dto.Global is not null)
            return new ServiceMode { Kind = ModeKind.Global };
        if (dto.GlobalJob is not null)
            return new ServiceMode { Kind = ModeKind.GlobalJob };
        if (dto.ReplicatedJob is { } job)
            return new ServiceMode
            {
                Kind = ModeKind.ReplicatedJob,
                MaxConcurrent = job.MaxConcurrent ?? 1,
                TotalCompletions = job.TotalCompletions ?? job.MaxConcurrent ?? 1,
            };
        return new ServiceMode { Replicas = dto.Replicated?.Replicas ?? 1 };
    }

    private static ServiceModeDto Mode(ServiceMode mode) => mode.Kind switch
    {
        ModeKind.Replicated => new() { Replicated = new() { Replicas = mode.Replicas } },
        ModeKind.Global => new() { Global = new() },
        ModeKind.ReplicatedJob => new()
        {
            ReplicatedJob = new() { MaxConcurrent = mode.MaxConcurrent, TotalCompletions = mode.TotalCompletions },
        },
        ModeKind.GlobalJob => new() { GlobalJob = new() },
    };

    private static UpdatePolicy? Policy(UpdateConfigDto? dto, string field) => dto is null ? null : new UpdatePolicy
    {
        Parallelism = dto.Parallelism,
        Delay = Wire.Time(dto.Delay, $"{field}.Delay"),
        FailureAction = ApiEnums.Parse<FailureAction>(dto.FailureAction, $"{field}.FailureAction", Wire.Name),
        Monitor = dto.Monitor == 0 ? null : Wire.Time(dto.Monitor, $"{field}.Monitor"),
        MaxFailureRatio = dto.MaxFailureRatio,
        Order = ApiEnums.Parse<UpdateOrder>(dto.Order, $"{field}.Order", ApiEnums.Of),
    };

    private static UpdateConfigDto Policy(UpdatePolicy policy) => new()
    {
        Parallelism = policy.Parallelism,
        Delay = Wire.Nanoseconds(policy.Delay),
        FailureAction = policy.FailureAction is { } action ? Wire.Name(action) : null,
        Monitor = Wire.Nanoseconds(policy.Monitor) ?? 0,
        MaxFailureRatio = policy.MaxFailureRatio,
        Order = policy.Order is { } order ? ApiEnums.Of(order) : "",
    };
}
