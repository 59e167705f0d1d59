using Orchestrator.Core.Model;
using static Orchestrator.Core.Options.OptionTypes;

namespace Orchestrator.Core.Options;

/// <summary>The <see cref="ServiceOptions"/> for the requests that canary tasks receive, and their analysis.</summary>
public static class CanaryOptions
{
    private const int MaxTolerance = 50;

    public static readonly ServiceOption<int?> Traffic = new("swarmnet.update-canary.traffic", Optional(Count(0, 100)))
    {
        Flag = "--update-canary-traffic",
        Help = "Percentage of HTTP requests that canary tasks receive; by their number if not set",
        Conflict = spec => NeedsCanary(Traffic!, spec),
    };

    public static readonly ServiceOption<TimeSpan> Analysis = new(
        "swarmnet.update-canary.analysis", Duration("a duration up to 24h,", time => time.TotalHours is >= 0 and <= 24),
        "0s")
    {
        Flag = "--update-canary-analysis",
        Help = "Time to compare the canary's error rate with the old revision's, before it is promoted automatically; "
            + "a failing canary is rolled back; 0 disables the analysis",
        ActiveWhen = duration => duration > TimeSpan.Zero,
        Conflict = spec => NeedsCanary(Analysis!, spec) ?? (Traffic.Of(spec) == 0
            ? $"{Analysis!.Flag} needs requests to the canary tasks: set {Traffic.Flag} to at least 1"
            : null),
    };

    /// <summary>In percentage points.</summary>
    public static readonly ServiceOption<double> Tolerance = new(
        "swarmnet.update-canary.tolerance", new OptionType<double>("percent", ParseTolerance), "1")
    {
        Flag = "--update-canary-tolerance",
        Help = "Percentage points by which the canary's error rate may exceed the old revision's",
        Conflict = spec => NeedsAnalysis(Tolerance!, spec),
    };

    public static readonly ServiceOption<int> MinRequests = new("swarmnet.update-canary.min-requests", Count(), "100")
    {
        Flag = "--update-canary-min-requests",
        Help = "Requests that canary tasks must receive before the analysis promotes them; 0 promotes without traffic",
        Conflict = spec => NeedsAnalysis(MinRequests!, spec),
    };

    internal static ServiceOption[] All => [Traffic, Analysis, Tolerance, MinRequests];

    public static bool HasAnalysis(ServiceSpec spec) => Analysis.Of(spec) > TimeSpan.Zero;

    private static string? NeedsCanary(ServiceOption option, ServiceSpec spec)
    {
        if (spec.Mode.IsJob)
            return $"{option.DisplayName} does not apply to jobs";
        if (ServiceOptions.UpdateCanary.Of(spec) == 0)
            return $"{option.DisplayName} needs canary tasks: add --update-canary 1, or remove the label";
        return GatewayRules.UsesProxy(spec)
            ? null
            : $"{option.DisplayName} needs requests through the proxy: add --domain or --http-port, "
                + "or remove the label";
    }

    /// <summary>A duration of 0 is enough, so that one flag turns the analysis off.</summary>
    private static string? NeedsAnalysis(ServiceOption option, ServiceSpec spec) =>
        Analysis.IsSet(spec) ? null : $"{option.DisplayName} has no effect without {Analysis.Flag}";

    private static ParsedValue<double> ParseTolerance(string text)
    {
        var points = ParseDecimal(text);
        return points is >= 0 and <= MaxTolerance
            ? new(points)
            : new(0, $"a number from 0 to {MaxTolerance}, such as 0.5");
    }
}
