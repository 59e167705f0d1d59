using System.Text.Json;

namespace Orchestrator.Contracts;

/// <summary>Serializes all contracts with Docker's names. Null members are omitted unless Docker always includes them.
/// Unknown members are ignored. Listing a type also lists its members' and elements' types.</summary>
[JsonSourceGenerationOptions(
    GenerationMode = JsonSourceGenerationMode.Metadata, // with converters, generated writers are never called
    PropertyNameCaseInsensitive = true,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    RespectNullableAnnotations = true,
    AllowDuplicateProperties = false,
    Converters =
    [
        typeof(Rfc3339Converter), typeof(LenientUlongConverter), typeof(LenientLongConverter),
        typeof(LenientUintConverter), typeof(LenientIntConverter), typeof(LenientDoubleConverter),
        typeof(LenientBoolConverter),
    ])]
[JsonSerializable(typeof(ErrorDto))]
[JsonSerializable(typeof(IReadOnlyList<ServiceDto>))]
[JsonSerializable(typeof(ServiceSpecDto))]
[JsonSerializable(typeof(ServiceCreateResponseDto))]
[JsonSerializable(typeof(ServiceUpdateResponseDto))]
[JsonSerializable(typeof(IReadOnlyList<TaskDto>))]
[JsonSerializable(typeof(IReadOnlyList<NodeDto>))]
[JsonSerializable(typeof(NodeSpecDto))]
[JsonSerializable(typeof(SwarmDto))]
[JsonSerializable(typeof(SwarmSpecDto))]
[JsonSerializable(typeof(SwarmInitDto))]
[JsonSerializable(typeof(SwarmJoinDto))]
[JsonSerializable(typeof(UnlockKeyDto))]
[JsonSerializable(typeof(BackupRequestDto))]
[JsonSerializable(typeof(RestoreRequestDto))]
[JsonSerializable(typeof(RestoreResponseDto))]
[JsonSerializable(typeof(RebalanceRequestDto))]
[JsonSerializable(typeof(RebalanceDto))]
[JsonSerializable(typeof(UsageDto))]
[JsonSerializable(typeof(IReadOnlyList<FindingDto>))]
[JsonSerializable(typeof(IReadOnlyList<ProblemDto>))]
[JsonSerializable(typeof(ServiceExplanationDto))]
[JsonSerializable(typeof(TaskExplanationDto))]
[JsonSerializable(typeof(NodeExplanationDto))]
[JsonSerializable(typeof(PlacementPlanDto))]
[JsonSerializable(typeof(IReadOnlyList<RevisionDto>))]
[JsonSerializable(typeof(ServiceChangeDto))]
[JsonSerializable(typeof(InfoDto))]
[JsonSerializable(typeof(EngineVersionDto))]
[JsonSerializable(typeof(IReadOnlyList<NetworkDto>))]
[JsonSerializable(typeof(NetworkCreateDto))]
[JsonSerializable(typeof(NetworkCreateResponseDto))]
[JsonSerializable(typeof(NetworkPruneResponseDto))]
[JsonSerializable(typeof(IReadOnlyList<TaskFileDto>))]
[JsonSerializable(typeof(TaskFileSpecDto))]
[JsonSerializable(typeof(TaskFileCreateResponseDto))]
[JsonSerializable(typeof(IReadOnlyList<FileVersionDto>))]
[JsonSerializable(typeof(EventDto))]
[JsonSerializable(typeof(WatchDto))]
[JsonSerializable(typeof(LogLevelDto))]
[JsonSerializable(typeof(PageTokenRequestDto))]
[JsonSerializable(typeof(IReadOnlyList<PageTokenDto>))]
[JsonSerializable(typeof(PageSessionDto))]
[JsonSerializable(typeof(CommandRequestDto))]
[JsonSerializable(typeof(CommandOutputDto))]
[JsonSerializable(typeof(IReadOnlyList<HookDto>))]
[JsonSerializable(typeof(HookSpecDto))]
[JsonSerializable(typeof(HookCreateResponseDto))]
[JsonSerializable(typeof(IReadOnlyList<HookDeliveryDto>))]
[JsonSerializable(typeof(HookTestDto))]
[JsonSerializable(typeof(CloudEventDto))]
[JsonSerializable(typeof(IReadOnlyList<ServiceHookDto>))]
[JsonSerializable(typeof(ServiceHookAnswerDto))]
[JsonSerializable(typeof(DistributionDto))]
[JsonSerializable(typeof(LoginResponseDto))]
[JsonSerializable(typeof(string))]
public sealed partial class WireJson : JsonSerializerContext
{
    /// <summary>The same settings for a resource's own context, such as <see cref="VolumeJson"/>.</summary>
    internal static JsonSerializerOptions CopyOptions() => new(Default.Options);
}
