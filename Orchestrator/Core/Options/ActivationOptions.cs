using Orchestrator.Core.Model;
using static Orchestrator.Core.Options.OptionTypes;

namespace Orchestrator.Core.Options;

/// <summary>Options for scaling to zero. As with Knative's activator, a proxy holds requests for a task.</summary>
public static class ActivationOptions
{
    public static readonly ServiceOption<TimeSpan> Idle = Declare(
        "swarmnet.autoscale.idle", "--autoscale-idle",
        Duration("a duration from 5s to 168h,", time => time >= HoldPolicy.QuietTime && time.TotalDays <= 7), "5m",
        help: "Time without requests after which a service with --autoscale min=0 is scaled to zero");

    public static readonly ServiceOption<TimeSpan> HoldTimeout = Declare(
        "swarmnet.autoscale.hold-timeout", "--autoscale-hold-timeout",
        Duration("a duration from 1s to 15m,", time => time.TotalSeconds is >= 1 and <= 900), "1m",
        help: "Time that a request waits for a task of a service with --autoscale min=0");

    public static readonly ServiceOption<int> HoldLimit = Declare(
        "swarmnet.autoscale.hold-limit", "--autoscale-hold-limit", Count(1, 5000), "1000",
        help: "Requests that may wait for a task of a service with --autoscale min=0, per node");

    public static ServiceOption[] All => [Idle, HoldTimeout, HoldLimit];

    /// <summary>The label counts only if the proxy can wake the service: older records were not checked.</summary>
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

    /// <summary>Declares an option that requires <c>min=0</c>.</summary>
    private static ServiceOption<T> Declare<T>(
        string label, string flag, OptionType<T> type, string defaultText, string help) => new(label, type, defaultText)
    {
        Flag = flag,
        Help = help,
        Conflict = spec => AutoscaleOptions.Of(spec) is { Min: 0 }
            ? null
            : $"{flag} (label {label}) requires --autoscale with min=0: set it, or remove the option "
                + $"(--label-rm {label})",
    };
}
