using Orchestrator.Core.Model;
using Orchestrator.Core.Names;

namespace Orchestrator.Core.Options;

/// <summary>How much each resource counts in a node's load. Only the ratios matter.</summary>
public sealed record ResourceWeights(double Cpu = 1, double Memory = 1, double Network = 1);

/// <summary>The labels of the cluster and its nodes that configure the usage strategy.</summary>
public static class UsageOptions
{
    private const double MinWeight = 0.01;
    private const double MaxWeight = 100;
    private const string Range = "from 0.01 to 100";

    private static readonly ResourceWeights Equal = new();

    /// <summary>An invalid label, which is possible in older records, counts as absent.</summary>
    public static ResourceWeights WeightsOf(ClusterSpec? cluster) =>
        cluster?.Labels.GetValueOrDefault(LabelNames.UsageWeights) is { } text ? ParseWeights(text).Value : Equal;

    /// <inheritdoc cref="WeightsOf"/>
    public static double WeightOf(Node node) =>
        node.Spec.Labels.GetValueOrDefault(LabelNames.NodeWeight) is { } text ? ParseNodeWeight(text).Value : 1;

    /// <summary>Parses <c>cpu=2,network=0</c>. An omitted resource has the weight 1.</summary>
    public static ParsedValue<ResourceWeights> ParseWeights(string text)
    {
        var (weights, seen) = (Equal, new HashSet<string>(StringComparer.Ordinal));
        foreach (var item in text.Split(','))
        {
            if (item.Split('=', StringSplitOptions.TrimEntries) is not [var resource, var number]
                || resource is not ("cpu" or "memory" or "network") || !seen.Add(resource))
                return new(Equal, "each of cpu, memory and network at most once, such as cpu=2,memory=1,network=0");
            var weight = OptionTypes.ParseDecimal(number);
            if (weight is not (0 or (>= MinWeight and <= MaxWeight)))
                return new(Equal, $"0 or a number {Range} for {resource}");
            weights = resource switch
            {
                "cpu" => weights with { Cpu = weight },
                "memory" => weights with { Memory = weight },
                _ => weights with { Network = weight },
            };
        }
        return weights is { Cpu: 0, Memory: 0, Network: 0 } ? new(Equal, "at least one weight above 0") : new(weights);
    }

    public static ParsedValue<double> ParseNodeWeight(string text)
    {
        var weight = OptionTypes.ParseDecimal(text);
        return weight is >= MinWeight and <= MaxWeight
            ? new(weight)
            : new(1, $"a number {Range}, such as 0.5 for half the usual load");
    }
}
