namespace Orchestrator.Manager.Api.Common;

internal static class ApiEnums
{
    public static NodeRole Role(string? value) => value switch
    {
        "worker" => NodeRole.Worker,
        "manager" => NodeRole.Manager,
        _ => throw ApiException.Bad($"invalid Role: \"{value}\""),
    };

    public static Availability AvailabilityOf(string? value) => value switch
    {
        "active" => Availability.Active,
        "pause" => Availability.Pause,
        "drain" => Availability.Drain,
        _ => throw ApiException.Bad($"invalid Availability: \"{value}\""),
    };

    public static string Of(SchedulingStrategy strategy) => strategy switch
    {
        SchedulingStrategy.Spread => "spread",
        SchedulingStrategy.Binpack => "binpack",
        SchedulingStrategy.Random => "random",
        SchedulingStrategy.Usage => "usage",
    };

    public static string Of(JobOutcome outcome) => outcome switch
    {
        JobOutcome.Active => "open",
        JobOutcome.Complete => "complete",
        JobOutcome.Failed => "failed",
        JobOutcome.Stopped => "stopped",
    };

    public static string Of(FailureAction action) => action switch
    {
        FailureAction.Pause => "pause",
        FailureAction.Continue => "continue",
        FailureAction.Rollback => "rollback",
    };

    public static FailureAction? FailureActionOf(string? value, string field) => value switch
    {
        null or "" => null,
        "pause" => FailureAction.Pause,
        "continue" => FailureAction.Continue,
        "rollback" => FailureAction.Rollback,
        _ => throw Unknown(field, value, "pause, continue, rollback"),
    };

    public static string Of(UpdateOrder order) => order switch
    {
        UpdateOrder.StopFirst => "stop-first",
        UpdateOrder.StartFirst => "start-first",
    };

    public static UpdateOrder? OrderOf(string? value, string field) => value switch
    {
        null or "" => null,
        "stop-first" => UpdateOrder.StopFirst,
        "start-first" => UpdateOrder.StartFirst,
        _ => throw Unknown(field, value, "stop-first, start-first"),
    };

    public static string Of(RestartCondition condition) => condition switch
    {
        RestartCondition.Any => "any",
        RestartCondition.OnFailure => "on-failure",
        RestartCondition.None => "none",
    };

    public static RestartCondition? ConditionOf(string? value, string field) => value switch
    {
        null or "" => null,
        "any" => RestartCondition.Any,
        "on-failure" => RestartCondition.OnFailure,
        "none" => RestartCondition.None,
        _ => throw Unknown(field, value, "any, on-failure, none"),
    };

    public static string Of(EndpointMode mode) => mode switch
    {
        EndpointMode.VirtualIp => "vip",
        EndpointMode.DnsRoundRobin => "dnsrr",
    };

    public static EndpointMode? EndpointModeOf(string? value, string field) => value switch
    {
        null or "" => null,
        "vip" => EndpointMode.VirtualIp,
        "dnsrr" => EndpointMode.DnsRoundRobin,
        _ => throw Unknown(field, value, "vip, dnsrr"),
    };

    public static string Of(PortProtocol protocol) => protocol switch
    {
        PortProtocol.Tcp => "tcp",
        PortProtocol.Udp => "udp",
        PortProtocol.Sctp => "sctp",
    };

    public static PortProtocol ProtocolOf(string? value, string field) => value switch
    {
        null or "" or "tcp" => PortProtocol.Tcp,
        "udp" => PortProtocol.Udp,
        "sctp" => PortProtocol.Sctp,
        _ => throw Unknown(field, value, "tcp, udp, sctp"),
    };

    public static string Of(PublishMode mode) => mode switch
    {
        PublishMode.Ingress => "ingress",
        PublishMode.Host => "host",
    };

    public static PublishMode PublishModeOf(string? value, string field) => value switch
    {
        // Many stack files use "overlay", which Docker treats as the default mode.
        null or "" or "ingress" or "overlay" => PublishMode.Ingress,
        "host" => PublishMode.Host,
        _ => throw Unknown(field, value, "ingress, host"),
    };

    public static string Of(MountType type) => type switch
    {
        MountType.Bind => "bind",
        MountType.Volume => "volume",
        MountType.Tmpfs => "tmpfs",
    };

    public static MountType MountTypeOf(string? value, string field) => value switch
    {
        "bind" => MountType.Bind,
        "volume" => MountType.Volume,
        "tmpfs" => MountType.Tmpfs,
        "npipe" or "cluster" or "image" => throw ApiException.NotImplemented(
            $"{field}: mounts of type {value} are not available: use bind, volume or tmpfs"),
        _ => throw Unknown(field, value, "bind, volume, tmpfs"),
    };

    private static ApiException Unknown(string field, string? value, string known) =>
        ApiException.Bad($"{field}: unknown value '{value}', expected one of {known}");
}
