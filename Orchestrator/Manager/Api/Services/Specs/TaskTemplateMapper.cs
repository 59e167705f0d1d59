using Orchestrator.Manager.Api.Common;
using Orchestrator.Manager.Api.Nodes;

namespace Orchestrator.Manager.Api.Services.Specs;

internal static class TaskTemplateMapper
{
    private const string ContainerRuntime = "container";

    public static TaskTemplate FromDto(TaskSpecDto dto)
    {
        if (dto.PluginSpec is not null || dto.Runtime is not (null or "" or ContainerRuntime))
            throw ApiException.NotImplemented(
                $"TaskTemplate.Runtime: only the runtime '{ContainerRuntime}' is available");
        if (dto.NetworkAttachmentSpec is not null || dto.ContainerSpec is null)
            throw ApiException.Bad("mismatched Runtime and *Spec fields: TaskTemplate.ContainerSpec is needed");
        return new TaskTemplate
        {
            Container = ContainerSpecMapper.FromDto(dto.ContainerSpec),
            Resources = dto.Resources is { } resources ? ResourceMapper.FromDto(resources) : null,
            Restart = dto.RestartPolicy is { } restart ? Restart(restart) : null,
            Placement = dto.Placement is { } placement ? Placement(placement) : null,
            LogDriver = dto.LogDriver is { } driver ? Driver(driver) : null,
            ForceUpdate = dto.ForceUpdate,
            Networks = Networks(dto.Networks),
            Pod = PodMapper.FromDto(dto.Pod),
        };
    }

    public static TaskSpecDto ToDto(TaskTemplate template) => new()
    {
        ContainerSpec = ContainerSpecMapper.ToDto(template.Container),
        Resources = template.Resources is { } resources ? ResourceMapper.ToDto(resources) : null,
        RestartPolicy = template.Restart is { } restart ? Restart(restart) : null,
        Placement = template.Placement is { } placement ? Placement(placement) : null,
        LogDriver = template.LogDriver is { } driver ? Driver(driver) : null,
        ForceUpdate = template.ForceUpdate,
        Networks = Wire.ListOrNull(template.Networks, network => new NetworkAttachmentDto
        {
            Target = network.Network,
            Aliases = Wire.OrNull(network.Aliases),
            DriverOpts = Wire.OrNull(network.DriverOptions),
        }),
        Runtime = ContainerRuntime,
        Pod = PodMapper.ToDto(template.Pod),
    };

    public static DriverConfig Driver(DriverDto dto) =>
        new() { Name = dto.Name ?? "", Options = Wire.Strings(dto.Options) };

    public static DriverDto Driver(DriverConfig driver) =>
        new() { Name = Wire.OrNull(driver.Name), Options = Wire.OrNull(driver.Options) };

    /// <summary>Targets stay as the client sent them, IDs or names: see <see cref="ServiceNetworks"/>.</summary>
    public static ImmutableArray<NetworkAttachment> Networks(IReadOnlyList<NetworkAttachmentDto>? list) =>
        Wire.List(list, dto => new NetworkAttachment
        {
            Network = dto.Target ?? "",
            Aliases = Wire.Strings(dto.Aliases),
            DriverOptions = Wire.Strings(dto.DriverOpts),
        });

    private static RestartPolicy Restart(RestartPolicyDto dto) => new()
    {
        Condition = ApiEnums.Parse<RestartCondition>(
            dto.Condition, "TaskTemplate.RestartPolicy.Condition", ApiEnums.Of),
        Delay = Wire.Time(dto.Delay, "TaskTemplate.RestartPolicy.Delay"),
        MaxAttempts = dto.MaxAttempts,
        Window = Wire.Time(dto.Window, "TaskTemplate.RestartPolicy.Window"),
    };

    private static RestartPolicyDto Restart(RestartPolicy policy) => new()
    {
        Condition = policy.Condition is { } condition ? ApiEnums.Of(condition) : null,
        Delay = Wire.Nanoseconds(policy.Delay),
        MaxAttempts = policy.MaxAttempts,
        Window = Wire.Nanoseconds(policy.Window),
    };

    private static Placement Placement(PlacementDto dto) => new()
    {
        Constraints = Wire.Strings(dto.Constraints),
        Spread = Wire.List(dto.Preferences, preference => preference.Spread?.SpreadDescriptor
            ?? throw ApiException.Bad("TaskTemplate.Placement.Preferences: only Spread is supported")),
        MaxReplicasPerNode = dto.MaxReplicas,
        Platforms = Wire.List(dto.Platforms, platform =>
            new Platform { Architecture = platform.Architecture ?? "", Os = platform.Os ?? "" }),
    };

    private static PlacementDto Placement(Placement placement) => new()
    {
        Constraints = Wire.OrNull(placement.Constraints),
        Preferences = Wire.ListOrNull(placement.Spread, key =>
            new PlacementPreferenceDto { Spread = new() { SpreadDescriptor = key } }),
        MaxReplicas = placement.MaxReplicasPerNode,
        Platforms = Wire.ListOrNull(placement.Platforms, NodeMapper.Platform),
    };
}
