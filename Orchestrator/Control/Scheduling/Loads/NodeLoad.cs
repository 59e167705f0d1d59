using Orchestrator.Core.Options;

namespace Orchestrator.Control.Scheduling.Loads;

/// <summary>A node's predicted usage, and its score for the usage (load-aware) strategy. Lower is better.</summary>
internal sealed class NodeLoad
{
    /// <summary>The score of a node that uses all of one resource.</summary>
    public const long Full = 1_000_000;

    public const long OnePercent = Full / 100;

    /// <summary>Nodes do not report the speed of their links. This is 1 Gbit/s.</summary>
    private const long LinkSpeed = 125_000_000;

    /// <summary>How much the resources other than the busiest one add to the score.</summary>
    private const double OthersWeight = 0.1;

    private readonly double _perCpu;
    private readonly double _perByte;
    private readonly double _cpuWeight;
    private readonly double _memoryWeight;
    private readonly double _networkWeight;

    public NodeLoad(Node node, ResourceWeights weights)
    {
        // The whole host, without reserve and overcommit: the samples include processes that are not tasks.
        var resources = node.Description.Resources;
        Capacity = new(
            resources.NanoCpus > 0 ? resources.NanoCpus : LoadVector.Core,
            resources.MemoryBytes > 0 ? resources.MemoryBytes : 1L << 30, LinkSpeed, LinkSpeed);
        Weight = UsageOptions.WeightOf(node);
        var scale = Weight * Math.Max(weights.Cpu, Math.Max(weights.Memory, weights.Network));
        (_cpuWeight, _memoryWeight) = (weights.Cpu / scale, weights.Memory / scale);
        _networkWeight = weights.Network / scale / LinkSpeed;
        (_perCpu, _perByte) = (1.0 / Capacity.Cpu, 1.0 / Capacity.Memory);
    }

    public LoadVector Capacity { get; }

    /// <summary>Set by the operator. It divides the score, so a node with a higher weight gets more load.</summary>
    public double Weight { get; }

    public LoadPredictor Predictor { get; } = new();

    /// <summary>The usage before the placements of the current scheduling run.</summary>
    public LoadVector Baseline { get; set; }

    /// <summary>The usage including those placements.</summary>
    public LoadVector Used { get; set; }

    public long ScoreWith(LoadVector added) => ScoreOf(Used + added);

    /// <summary>Uses the lower of the prediction and the latest sample, so that neither a spike nor an estimate causes
    /// a task to be moved.</summary>
    public long LowScoreWith(LoadVector added) => ScoreOf(Used + added - Predictor.LowMargin - Predictor.Estimated);

    /// <inheritdoc cref="LowScoreWith"/>
    public long LowScoreWithout(LoadVector removed) => ScoreOf(Used - removed - Predictor.LowMargin - Predictor.Estimated);

    /// <summary>Uses the higher of the prediction and the latest sample.</summary>
    public long HighScoreWith(LoadVector added) => ScoreOf(Used + added + Predictor.HighMargin);

    private long ScoreOf(LoadVector used)
    {
        var cpu = Weighted(used.Cpu * _perCpu, _cpuWeight);
        var memory = Weighted(used.Memory * _perByte, _memoryWeight);
        var network = _networkWeight * used.Network;
        var busiest = Math.Max(cpu, Math.Max(memory, network));
        return (long)((Full * Math.Min(1e9, busiest + (OthersWeight * (cpu + memory + network - busiest)))) + 0.5);
    }

    /// <summary>
    /// Usage cannot be measured above 100%, so a saturated node whose usage is scaled down would attract tasks forever.
    /// The result is therefore at least 4 * share - 3, which rises from 0 at 75% usage to 1 at 100%.
    /// </summary>
    private static double Weighted(double share, double weight) =>
        weight == 0 ? 0 : Math.Max(share * weight, Math.Min(share, (4 * share) - 3));
}
