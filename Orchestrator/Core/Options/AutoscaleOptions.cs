using Orchestrator.Core.Model;

namespace Orchestrator.Core.Options;

public static class AutoscaleOptions
{
    private const int MaxQueryLength = 4096;

    public static readonly ServiceOption<AutoscalePolicy?> Policy = new(
        "swarmnet.autoscale", new OptionType<AutoscalePolicy?>("policy", AutoscaleSyntax.Parse)
        {
            Normalize = text => text is "" or "off" ? "" : OptionTypes.Validated(text, AutoscaleSyntax.Parse),
        })
    {
        Flag = "--autoscale",
        Help = "Scale by usage: min=2,max=20 with targets such as cpu=70%, memory=300M or rps=50; off removes it",
        Conflict = ConflictOf,
    };

    public static readonly ServiceOption<string> Query = new(
        "swarmnet.autoscale.query", new OptionType<string>("promql", ParseQuery) { Empty = "" })
    {
        Flag = "--autoscale-query",
        Help = "PromQL query for the autoscaling target query=N or query-value=N; an empty value removes it",
        Conflict = spec => Policy.Of(spec) is { HasQuery: true } ? null
            : $"{Query!.DisplayName} has no effect without a target: add query=N or query-value=N to {Policy.Flag}",
    };

    internal static ServiceOption[] All => [Policy, Query];

    /// <summary>Null unless the service is autoscaled. In older records, any service may have the label.</summary>
    public static AutoscalePolicy? Of(ServiceSpec spec) =>
        spec.Mode.Kind == ModeKind.Replicated ? Policy.Of(spec) : null;

    public static ulong MaxConcurrency(ServiceSpec spec) => (ulong?)Of(spec)?.Max ?? spec.Mode.Concurrency;

    /// <summary>What a percentage refers to: a task's reservation, else its limit, else one core.</summary>
    /// <returns>cores or bytes; 0 for memory with neither a reservation nor a limit</returns>
    public static double BaseOf(AutoscaleMetric metric, ServiceSpec spec)
    {
        var (main, total) = (spec.Template.Resources?.Reservations, spec.Template.TotalReservations());
        var limits = spec.Template.TotalLimits();
        if (metric == AutoscaleMetric.Memory)
            return main?.MemoryBytes > 0 ? total!.MemoryBytes : limits?.MemoryBytes ?? 0;
        if (main?.NanoCpus > 0)
            return total!.NanoCpus / 1e9;
        return limits?.NanoCpus > 0 ? limits.NanoCpus / 1e9 : 1;
    }

    private static string? ConflictOf(ServiceSpec spec)
    {
        var (policy, name) = (Policy.Of(spec)!, Policy.DisplayName);
        if (spec.Mode.Kind != ModeKind.Replicated)
            return $"{name} applies only to replicated services";
        if (policy.Min == 0 && ActivationOptions.ConflictOf(spec) is { } conflict)
            return $"{name}: {conflict}";
        if (policy.HasQuery && !Query.IsSet(spec))
            return $"{name}: the target needs a PromQL query: add {Query.DisplayName}";
        foreach (var target in policy.Targets)
        {
            if (target.PerTask(spec) == 0)
                return $"{name}: a percentage of memory needs --reserve-memory or --limit-memory: set one, or give "
                    + "a size such as memory=300M";
            if (target.Metric == AutoscaleMetric.Requests && !GatewayRules.UsesProxy(spec))
                return $"{name}: rps counts the requests through the proxy: add --domain or --http-port";
        }
        return null;
    }

    private static ParsedValue<string> ParseQuery(string text) =>
        text.Trim() is { Length: > 0 and <= MaxQueryLength } query
            ? new(query)
            : new("", $"a PromQL query of 1 to {MaxQueryLength} characters");
}
