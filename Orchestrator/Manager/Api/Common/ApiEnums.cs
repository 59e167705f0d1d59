namespace Orchestrator.Manager.Api.Common;

/// <summary>The names of enum values in the API. An omitted value parses as null or as the default.</summary>
internal static class ApiEnums
{
    public static NodeRole Role(string? value) =>
        Find<NodeRole>(value, StateNames.Name) ?? throw ApiException.Bad($"invalid Role: \"{value}\"");

    public static Availability AvailabilityOf(string? value) =>
        Find<Availability>(value, StateNames.Name) ?? throw ApiException.Bad($"invalid Availability: \"{value}\"");

    public static string Of(JobOutcome outcome) => outcome switch
    {
        JobOutcome.Active => "open",
        JobOutcome.Complete => "complete",
        JobOutcome.Failed => "failed",
        JobOutcome.Stopped => "stopped",
    };

    public static string Of(UpdateOrder order) => order switch
    {
        UpdateOrder.StopFirst => "stop-first",
        UpdateOrder.StartFirst => "start-first",
    };

    public static string Of(RestartCondition condition) => condition switch
    {
        RestartCondition.Any => "any",
        RestartCondition.OnFailure => "on-failure",
        RestartCondition.None => "none",
    };

    public static string Of(EndpointMode mode) => mode switch
    {
        EndpointMode.VirtualIp => "vip",
        EndpointMode.DnsRoundRobin => "dnsrr",
    };

    public static string Of(PortProtocol protocol) => Wire.Name(protocol);

    public static PortProtocol ProtocolOf(string? value, string field) =>
        Parse<PortProtocol>(value, field, Wire.Name) ?? PortProtocol.Tcp;

    /// <summary>Many stack files use "overlay", which Docker treats as the default mode.</summary>
    public static PublishMode PublishModeOf(string? value, string field) =>
        value == "overlay" ? PublishMode.Ingress : Parse<PublishMode>(value, field, Wire.Name) ?? PublishMode.Ingress;

    public static MountType MountTypeOf(string? value, string field) => value is "npipe" or "cluster" or "image"
        ? throw ApiException.NotImplemented(
            $"{field}: mounts of type {value} are not available: use bind, volume or tmpfs")
        : Require<MountType>(value, field, Wire.Name);

    public static T? Parse<T>(string? value, string field, Func<T, string> nameOf) where T : struct, Enum =>
        string.IsNullOrEmpty(value) ? null : Require(value, field, nameOf);

    private static T Require<T>(string? value, string field, Func<T, string> nameOf) where T : struct, Enum =>
        Find(value, nameOf) ?? throw ApiException.Bad($"{field}: unknown value '{value}', expected one of "
            + string.Join(", ", Enum.GetValues<T>().Select(nameOf)));

    public static T? Find<T>(string? value, Func<T, string> nameOf) where T : struct, Enum =>
        Enum.GetValues<T>().Where(member => nameOf(member) == value).Cast<T?>().FirstOrDefault();
}
