using static Orchestrator.Model.Options.OptionTypes;

namespace Orchestrator.Model.Options;

/// <summary>The <see cref="ServiceOptions"/> for the requests that canary tasks receive.</summary>
public static class CanaryOptions
{
    public static readonly ServiceOption<int?> Traffic = new("swarmnet.update-canary.traffic", Optional(Count(0, 100)))
    {
        Flag = "--update-canary-traffic",
        Help = "Percentage of HTTP requests that canary tasks receive; by their number if not set",
        RequiredFormat = 13,
    };

    internal static ServiceOption[] All => [Traffic];
}
