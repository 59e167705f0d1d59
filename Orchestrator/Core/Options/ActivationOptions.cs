using Orchestrator.Core.Model;
using Orchestrator.Core.Names;
using static Orchestrator.Core.Options.OptionTypes;

namespace Orchestrator.Core.Options;

/// <summary>Options for scaling to zero. As with Knative's activator, a proxy holds requests for a task.</summary>
public static class ActivationOptions
{
    public static readonly ServiceOption<TimeSpan> Idle = new(
        "swarmnet.autoscale.idle",
        Duration("a duration from 5s to 168h,", time => time >= HoldPolicy.QuietTime && time.TotalDays <= 7), "5m")
    {
        Flag = "--autoscale-idle",
        Help = "Time without requests after which a service with --autoscale min=0 is scaled to zero",
        RequiredFormat = Formats.Usage,
        RequiredNetworkCapability = AgentCapabilities.Activation,
        Conflict = spec => RequireMinZero(Idle!, spec),
    };

    public static readonly ServiceOption<TimeSpan> HoldTimeout = new(
        "swarmnet.autoscale.hold-timeout",
        Duration("a duration from 1s to 15m,", time => time.TotalSeconds is >= 1 and <= 900), "1m")
    {
        Flag = "--autoscale-hold-timeout",
        Help = "Time that a request waits for a task of a service with --autoscale min=0",
        RequiredFormat = Formats.Usage,
        RequiredNetworkCapability = AgentCapabilities.Activation,
        Conflict = spec => RequireMinZero(HoldTimeout!, spec),
    };

    public static readonly ServiceOption<int> HoldLimit = new("swarmnet.autoscale.hold-limit", Count(1, 5000), "1000")
    {
        Flag = "--autoscale-hold-limit",
        Help = "Requests that may wait for a task of a service with --autoscale min=0, per node",
        RequiredFormat = Formats.Usage,
        RequiredNetworkCapability = AgentCapabilities.Activation,
        Conflict = spec => RequireMinZero(HoldLimit!, spec),
    };

    public static ServiceOption[] All => [Idle, HoldTimeout, HoldLimit];

    /// <summary>Version 0.2 stored the label unchecked, so it counts only if the proxy can wake the service.</summary>
    public static bool ScalesToZero(ServiceSpec spec) =>
        AutoscaleOptions.Of(spec) is { Min: 0 } && ConflictOf(spec) is null;

    /// <summary>For agents, which have only the labels.</summary>
    public static bool ScalesToZero(IReadOnlyDictionary<string, string> labels) =>
        AutoscaleOptions.Policy.Read(labels) is { Min: 0 };

    /// <param name="isInterrupted">a task is being replaced or suspended, so requests wait for it too</param>
    /// <returns>null if requests for the service are not held</returns>
    public static HoldPolicy? HoldPolicyOf(ServiceSpec spec, bool isInterrupted) => isInterrupted || ScalesToZero(spec)
        ? new() { Timeout = HoldTimeout.Of(spec), MaxRequests = HoldLimit.Of(spec), IsInterrupted = isInterrupted }
        : null;

    /// <summary>Whether the node's proxy would refuse the requests for a service without tasks.</summary>
    public static bool CannotHold(Node? node) => node is { IsDown: false, Description.Networking: not null }
        && !node.Description.Capabilities.HasFlag(AgentCapabilities.Activation);

    /// <returns>why the spec cannot have a minimum of 0, or null</returns>
    public static string? ConflictOf(ServiceSpec spec)
    {
        if (!GatewayRules.UsesProxy(spec))
            return "min=0 needs the proxy to hold the first request: add --domain or --http-port, or set min=1";
        if (spec.Endpoint is { Ports.IsEmpty: false })
            return "min=0 cannot be used with published ports, whose connections bypass the proxy and would neither "
                + "wake the service nor keep it running: remove the ports, or set min=1";
        return null;
    }

    private static string? RequireMinZero(ServiceOption option, ServiceSpec spec) =>
        AutoscaleOptions.Of(spec) is { Min: 0 } ? null
            : $"{option.Flag} (label {option.Label}) requires --autoscale with min=0: set it, or remove the option "
                + $"(--label-rm {option.Label})";
}
